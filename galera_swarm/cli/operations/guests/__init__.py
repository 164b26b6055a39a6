"""Finds a stack's servers in the cloud account, regardless of what its state records."""
