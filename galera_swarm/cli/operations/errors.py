"""The base error of operations. Each message names its subject, the cause and the remedy."""


class OperationError(Exception):
    """An operation was refused or has failed; the message says how far it got."""
