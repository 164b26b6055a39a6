"""Tests of state transfers that fail."""
