"""Tests of what a member knows and keeps of its data."""
