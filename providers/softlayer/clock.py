"""An injectable clock and retry pauses for SoftLayer's waits, so that tests need not really wait."""

import random
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Protocol


class Clock(Protocol):
    def monotonic(self) -> float:
        """Return the seconds of a clock that never goes back, for deadlines."""

    def utc_now(self) -> datetime:
        """Return the wall clock's time in UTC, to compare with the API's createDate."""

    def sleep(self, seconds: float) -> None:
        """Wait that many seconds."""


class SystemClock:
    def monotonic(self) -> float:
        return time.monotonic()

    def utc_now(self) -> datetime:
        return datetime.now(UTC)

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


def backoff_pauses(first: float, factor: float, largest: float) -> Iterator[float]:
    """Yields pauses in seconds, endlessly, growing from `first` by `factor` up to `largest`."""
    current = first
    while True:
        yield current
        current = min(current * factor, largest)


def jittered(seconds: float) -> float:
    """Return a random pause between half and all of `seconds`, so that parallel retries do not collide."""
    return seconds * random.uniform(0.5, 1.0)  # noqa: S311 (spreads load, keeps no secret)
