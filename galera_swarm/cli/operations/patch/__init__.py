"""`patch`: OS updates and reboots, one server at a time."""
