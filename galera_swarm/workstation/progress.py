"""Shows the progress of long steps: the step, the time so far, and the time left if a usual time is known."""

import textwrap
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from galera_swarm.workstation.terminal.device import device_of
from galera_swarm.workstation.terminal.layout import show

_TERMINAL_EVERY_SECONDS = 0.5
_LOG_EVERY_SECONDS = 15.0


def print_message(text: str) -> None:
    """Print a message, unbuffered. In a terminal, its lines break between words."""
    show(text)


def print_step(text: str) -> None:
    """Print a line about a step. The bootstrap does so before rich is installed."""
    print(
        textwrap.fill(text, device_of().columns, break_long_words=False, break_on_hyphens=False), flush=True
    )


def live_line(text: str) -> str:
    """Return the words of a line of progress that fit into one row, since only that can be erased again."""
    return "".join(textwrap.wrap(text, max(device_of().columns - 1, 1), break_on_hyphens=False)[:1])


def duration(seconds: float) -> str:
    """Format seconds as people read them: `0.4 s`, `12 s`, `3 min 05 s`."""
    if seconds < 10:
        return f"{seconds:.1f} s"
    if seconds < 100:
        return f"{seconds:.0f} s"
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes} min {rest:02d} s"


def expectation(elapsed: float, usual_seconds: float | None) -> str:
    """Return the time so far and, where a usual time is known, about how much is left."""
    if not usual_seconds:
        return duration(elapsed)
    left = usual_seconds - elapsed
    if left > 0:
        return f"{duration(elapsed)}, about {duration(left)} left"
    return f"{duration(elapsed)}, usually {duration(usual_seconds)}"


@contextmanager
def step(what: str, usual_seconds: float | None = None) -> Iterator[None]:
    """Show that `what` is under way until the block ends: a live line on a terminal, or else a line at the
    start, every 15 seconds, and at the end. A failure is marked and re-raised."""
    begun = time.monotonic()
    ended = threading.Event()
    terminal = device_of().can_redraw
    if not terminal:
        print_step(f"{what} …" + (f" (usually {duration(usual_seconds)})" if usual_seconds else ""))

    def report() -> None:
        every = _TERMINAL_EVERY_SECONDS if terminal else _LOG_EVERY_SECONDS
        while not ended.wait(every):
            line = f"{what}: {expectation(time.monotonic() - begun, usual_seconds)}"
            if terminal:
                print(f"\r\033[K{live_line(line)}", end="", flush=True)
            else:
                print_step(f"  {line}")

    reporter = threading.Thread(target=report, daemon=True)
    reporter.start()
    outcome = "failed"
    try:
        yield
        outcome = "done"
    finally:
        ended.set()
        reporter.join()
        print("\r\033[K" * terminal, end="")
        print_step(f"{what}: {outcome} in {duration(time.monotonic() - begun)}")
