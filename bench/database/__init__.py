"""Benchmarks of the database itself, including against the same image in its stock configuration."""
