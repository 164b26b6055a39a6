"""Checks a running cluster: that writes commit, and that the members are equal."""
