"""Unit tests of providers/wordpress."""
