"""SSH errors. Each message names the server, the cause and the remedy."""


class SshError(Exception):
    """Base of everything that this package raises."""


class UnreachableError(SshError):
    """No SSH session could be opened before the deadline."""


class HostKeyChangedError(SshError):
    """The server's host key differs from the one recorded at first contact.

    presented: the server's current key, as "<type> <base64>".
    """

    def __init__(self, message: str, presented: str = "") -> None:
        super().__init__(message)
        self.presented = presented


class AccessDeniedError(SshError):
    """The server refuses the key, or the key cannot be read."""


class ConnectionLostError(SshError):
    """The session was interrupted during a command."""


class LoginError(SshError):
    """The login was accepted, but ended without running the command.

    reason: its exit status and what it printed.
    """

    def __init__(self, message: str, reason: str = "") -> None:
        super().__init__(message)
        self.reason = reason


class CommandFailedError(SshError):
    """A command that had to succeed did not."""


class CommandTimedOutError(SshError):
    """A command exceeded its timeout."""
