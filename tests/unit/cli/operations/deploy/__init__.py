"""Unit tests of operations/deploy."""
