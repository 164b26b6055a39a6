"""Compares the members of a cluster, and repairs one that differs."""
