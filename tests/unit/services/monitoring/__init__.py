"""Tests the files that monitoring puts into its containers."""
