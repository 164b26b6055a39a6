"""Backups and restores on whole stacks."""
