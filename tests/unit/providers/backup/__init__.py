"""Unit tests of providers/backup."""
