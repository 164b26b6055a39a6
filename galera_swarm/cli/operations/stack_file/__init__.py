"""Validates and edits `Pulumi.<stack>.yaml`."""
