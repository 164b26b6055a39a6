"""The error of our substitute for Pulumi's plugin `command`. Its text is redacted before users see it."""


class CommandError(Exception):
    """A command, a connection or a copy failed; the message says where, why and what to look at."""
