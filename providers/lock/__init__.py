"""A stack's lock on its servers. Standard library only, since `operations.deploy` uses it too."""
