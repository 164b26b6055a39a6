"""Takes, lists, copies and restores the backups of a stack's database."""
