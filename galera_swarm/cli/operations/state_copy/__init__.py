"""The copy of a stack's state on its servers and in its backup repository."""
