"""Tests of the polls."""
