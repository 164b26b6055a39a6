"""Helpers for the replication agent's container: its log, its lock, and timers."""

import fcntl
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from .config import Config


def log_line(text: str) -> None:
    """Write one line of the log, or of a command's output.

    A command goes on when its operator has disconnected.
    """
    with suppress(OSError):
        print(text, flush=True)


@contextmanager
def in_control(config: Config) -> Iterator[None]:
    """Hold the lock by which the daemon and the commands take turns with the replica threads.

    It ends with its process.
    """
    with (config.run_dir / "lock").open("a") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


class Timer:
    """A period after which something is due again. It is due at first."""

    def __init__(self, seconds: float) -> None:
        self._seconds, self._next = seconds, 0.0

    def is_due(self) -> bool:
        """Return True once in each period."""
        if time.monotonic() < self._next:
            return False
        self.restart()
        return True

    def back_off(self) -> None:
        """Start a period now, and double the following one, up to an hour."""
        self.restart()
        self._seconds = min(2 * self._seconds, 3600)

    def restart(self) -> None:
        """Start a period now."""
        self._next = time.monotonic() + self._seconds
