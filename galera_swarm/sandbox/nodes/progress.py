"""The progress lines of the sandbox's commands, each with the seconds since the command began."""

import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TextIO

#: Seconds between two lines about a step that is still under way.
EVERY_SECONDS = 15.0


class Progress:
    """Prints one line for each step to standard error."""

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = stream if stream is not None else sys.stderr
        self._began = time.monotonic()

    @property
    def seconds(self) -> float:
        """Return the time since the command began."""
        return time.monotonic() - self._began

    def show(self, text: str) -> None:
        """Show one step."""
        print(f"[{self.seconds:6.1f}s] {text}", file=self._stream, flush=True)

    @contextmanager
    def during(self, text: str, usual_seconds: float | None = None) -> Iterator[None]:
        """Show a long step when it starts, and its elapsed time every EVERY_SECONDS until the block ends."""
        began, ended = time.monotonic(), threading.Event()
        self.show(text + (f" (usually {usual_seconds:.0f} s)" if usual_seconds else ""))

        def report() -> None:
            while not ended.wait(EVERY_SECONDS):
                taken = time.monotonic() - began
                rest = (usual_seconds or 0.0) - taken
                self.show(f"  {text}: {taken:.0f} s" + (f", about {rest:.0f} s left" if rest > 0 else ""))

        reporter = threading.Thread(target=report, daemon=True)
        reporter.start()
        try:
            yield
        finally:
            ended.set()
            reporter.join()
