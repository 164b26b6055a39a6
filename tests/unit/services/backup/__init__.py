"""Tests of the backup agent."""
