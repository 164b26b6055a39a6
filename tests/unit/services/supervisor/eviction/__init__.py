"""Tests of lifelines and evictions."""
