"""A stack's lock on its servers."""
