"""`doctor`: the read-only checks of a stack's servers."""
