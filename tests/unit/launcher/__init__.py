"""The installed command, on projects in temporary directories."""
