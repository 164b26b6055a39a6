"""One stack of one server, on which a run of Pulumi takes the least time."""

STACK = "test-single"
