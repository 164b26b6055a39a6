"""Polls with a timeout that restarts at every sign of progress. Readiness checks and commands use it."""

import sys
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

#: Seconds without progress allowed for a service that has to transfer or recover data.
DATA_SECONDS = 900
#: For a service that only has to start and find its peers.
START_SECONDS = 300
#: For a service that is already running and only has to answer.
ANSWER_SECONDS = 180
#: The pause between polls starts short, because the condition often holds already.
FIRST_PAUSE_SECONDS = 0.3
LONGEST_PAUSE_SECONDS = 2.0
#: Seconds between two lines of progress.
REPORT_SECONDS = 10.0


@dataclass(frozen=True)
class NotYet:
    """The result of a poll that has to be repeated, with a reason for the user."""

    reason: str


class Patience:
    """A wait that times out `seconds` after the last sign of progress."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self._began = self._progress_at = self._reported = time.monotonic()
        self._seen: dict[str, object] = {}

    @classmethod
    def of(cls, props: Mapping[str, Any]) -> Patience:
        """Takes the timeout from a resource's input `timeout_seconds`."""
        return cls(float(props.get("timeout_seconds", DATA_SECONDS)))

    def until[Found](
        self,
        poll: Callable[[], Found | NotYet],
        *,
        who: str,
        gives_up: Callable[[str], Found],
        passing: tuple[type[Exception], ...] = (),
        let_go: Callable[[], object] = lambda: None,
        describe: Callable[[str], str] = str,
        by_reason: bool = False,
    ) -> Found:
        """Poll `poll` until it returns something other than NotYet, and print progress meanwhile.

        who, describe: the prefix of a progress line, and a function that turns a reason into the rest.
        gives_up: called with the last reason on timeout. It raises, or returns the result.
        passing: transient errors, treated as NotYet. let_go: called after each, to drop a broken session.
        by_reason: count each new reason as progress; otherwise `poll` reports progress through `track`.
        """
        reason, reasons = "", set[str]()
        for _ in self.pauses():
            try:
                found = poll()
            except passing as exc:
                found = NotYet(str(exc))
                let_go()
            if not isinstance(found, NotYet):
                return found
            reason = found.reason
            if by_reason:
                reasons.add(reason)
                self.track("reasons", len(reasons))
            if self.is_time_to_report():
                try:
                    message = describe(reason)
                except passing as exc:
                    message = str(exc)
                    let_go()
                self.report(who, message)
        return gives_up(reason)

    @property
    def elapsed(self) -> float:
        """Return the seconds since the wait began."""
        return time.monotonic() - self._began

    @property
    def is_over(self) -> bool:
        """Return whether the wait has timed out."""
        return time.monotonic() - self._progress_at > self.seconds

    def pauses(self) -> Iterator[None]:
        """Yields once per poll, and sleeps in between, until the timeout."""
        pause = FIRST_PAUSE_SECONDS
        while True:
            yield
            if self.is_over:
                return
            time.sleep(pause)
            pause = min(LONGEST_PAUSE_SECONDS, pause * 1.15)

    def track(self, what: str, value: object) -> bool:
        """Record a value. A change since the last call counts as progress."""
        moved = what in self._seen and self._seen[what] != value
        self._seen[what] = value
        if moved:
            self._progress_at = time.monotonic()
        return moved

    def is_time_to_report(self) -> bool:
        """Return True once every REPORT_SECONDS."""
        if time.monotonic() - self._reported < REPORT_SECONDS:
            return False
        self._reported = time.monotonic()
        return True

    def report(self, who: str, what: str) -> None:
        """Print a progress line, which Pulumi shows beside the resource."""
        print(f"{who}: {what} ({self.elapsed:.0f} s)", file=sys.stderr, flush=True)

    def stuck(self, reason: str) -> str:
        """Return the part of an error message that describes the timeout."""
        return f"there was no progress for {self.seconds:.0f} s (last seen: {reason})"


def size_text(kilobytes: int) -> str:
    """Return a readable size: "12 MiB", "1.4 GiB"."""
    if kilobytes < 1024 * 1024:
        return f"{kilobytes // 1024} MiB"
    return f"{kilobytes / 1024 / 1024:.1f} GiB"
