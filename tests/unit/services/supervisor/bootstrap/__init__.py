"""Tests of the initial bootstrap."""
