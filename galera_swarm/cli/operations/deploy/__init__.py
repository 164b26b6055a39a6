"""Runs Pulumi on a stack: its configuration, progress, previews, and recovery from a killed run."""
