"""Entries of a view, as Galera passes them to wsrep_notify_cmd."""

# Version 1 UUIDs like Galera's: FIRST is the oldest, although its first characters sort highest.
FIRST = "fffffff0-e5b0-11f1-8e0a-3f2f5b1c7d10/m3/172.16.100.9:3306"
SECOND = "0000000a-e5b1-11f1-8e0a-3f2f5b1c7d11/m1/172.16.100.4:3306"
THIRD = "6a8eae43-e5b1-11f1-a31f-ba66fdf77324/m2/172.16.100.7:3306"
