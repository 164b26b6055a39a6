"""Prints progress while providers wait for SoftLayer. It goes to stderr, which Pulumi shows."""

import sys

from providers.softlayer.clock import Clock

INTERVAL_SECONDS = 15.0


class Progress:
    """Prints what is being waited for, and for how long; at most one line per interval."""

    def __init__(self, clock: Clock, subject: str) -> None:
        self._clock = clock
        self._subject = subject
        self._begun = clock.monotonic()
        self._next = self._begun + INTERVAL_SECONDS

    @property
    def elapsed_seconds(self) -> float:
        """Return the seconds since the wait began."""
        return self._clock.monotonic() - self._begun

    def report(self, what: str) -> None:
        """Print `what` with the elapsed time, unless the last line is too recent."""
        now = self._clock.monotonic()
        if now < self._next:
            return
        self._next = now + INTERVAL_SECONDS
        sys.stderr.write(f"{self._subject}: {what} ({now - self._begun:.0f} s)\n")
        sys.stderr.flush()
