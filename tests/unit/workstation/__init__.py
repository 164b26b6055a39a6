"""Tests of the workstation's setup."""
