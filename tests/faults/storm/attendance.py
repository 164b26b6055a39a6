"""Tracks whether a majority of the members is up, with a clock that stops while it is not."""

import contextlib
import threading
import time
from collections.abc import Iterator, Mapping
from pathlib import Path


class Attendance:
    """A member is up while its container runs, and is neither frozen nor cut off from the others.

    `clock` counts the seconds in which a majority was up, which is the recovery time beyond the fault itself.
    """

    def __init__(self, numbers: tuple[int, ...], processes: Mapping[int, int]) -> None:
        """Start watching.

        `processes` has the first process of each member's container, by number, and is read repeatedly.
        """
        self._numbers, self._processes = numbers, processes
        self._apart: list[int] = []
        self._seconds = 0.0
        self._over = threading.Event()
        self._watcher = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self) -> Attendance:
        self._watcher.start()
        return self

    def __exit__(self, *exc: object) -> None:
        self._over.set()
        self._watcher.join()

    def clock(self) -> float:
        return self._seconds

    @contextlib.contextmanager
    def without(self, *numbers: int) -> Iterator[None]:
        """Counts these members as frozen or cut off during the block."""
        self._apart += numbers
        try:
            yield
        finally:
            for n in numbers:
                self._apart.remove(n)

    def has_majority(self) -> bool:
        there = [n for n in self._numbers if n not in self._apart and self._runs(n)]
        return 2 * len(there) > len(self._numbers)

    def _runs(self, n: int) -> bool:
        process = self._processes.get(n, 0)
        return process > 0 and Path(f"/proc/{process}").exists()

    def _watch(self) -> None:
        before = time.monotonic()
        while not self._over.wait(0.05):
            now = time.monotonic()
            if self.has_majority():
                self._seconds += now - before
            before = now
