"""Writes to the container's log."""

import os
from contextlib import suppress


def say(text: str) -> None:
    """Log one line. A single write keeps it whole among the lines of the member's other processes."""
    show(f"galera-swarm: {text}\n".encode())


def show(output: bytes) -> None:
    """Log what another program has printed."""
    with suppress(OSError):
        while output:
            output = output[os.write(1, output) :]


class ErrorLog:
    """Logs the failures of a step that is repeated, without repeating itself."""

    def __init__(self, doing: str) -> None:
        self._doing, self._last = doing, ""

    def failed(self, error: BaseException) -> None:
        if repr(error) != self._last:
            self._last = repr(error)
            say(f"Cannot {self._doing}: {self._last}")

    def succeeded(self) -> None:
        self._last = ""
