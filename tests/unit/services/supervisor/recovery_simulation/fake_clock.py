"""Simulated time, and a scheduler that steps coroutines in a repeatable order."""

import heapq
import itertools
from collections.abc import Callable, Coroutine, Generator
from functools import partial
from types import coroutine
from typing import Any


class Killed(BaseException):
    """Ends the step in which a member has crashed. The supervisor's own handlers do not catch it."""


class Signal:
    """count: how often it has been raised."""

    def __init__(self) -> None:
        self.count = 0
        self.waiters: list[Callable[[], None]] = []

    def __call__(self) -> None:
        self.count += 1
        while self.waiters:
            self.waiters.pop()()


@coroutine
def sleep(seconds: float, until: Signal | None = None) -> Generator[tuple[float, Signal | None]]:
    yield seconds, until


class Task:
    def __init__(self, clock: FakeClock, steps: Coroutine[Any, None, None]) -> None:
        self._clock, self.steps = clock, steps
        self._step, self._is_cancelled = 0, False
        self._wake(0)

    def cancel(self) -> None:
        """It gets no further step, and so no chance to clean up."""
        self._is_cancelled = True

    def _wake(self, step: int) -> None:
        if step == self._step:
            self._clock.after(0, partial(self._resume, step))

    def _resume(self, step: int) -> None:
        if step != self._step or self._is_cancelled:
            return
        self._step = step = step + 1
        try:
            seconds, signal = self.steps.send(None)
        except StopIteration:
            return
        self._clock.after(seconds, partial(self._resume, step))
        if signal:
            signal.waiters.append(partial(self._wake, step))


class FakeClock:
    def __init__(self) -> None:
        self.now = 0.0
        self._events: list[tuple[float, int, Callable[[], object]]] = []
        self._order = itertools.count()
        self._tasks: list[Task] = []

    def __call__(self) -> float:
        return self.now

    def after(self, seconds: float, event: Callable[[], object]) -> None:
        heapq.heappush(self._events, (self.now + seconds, next(self._order), event))

    def start(self, steps: Coroutine[Any, None, None]) -> Task:
        self._tasks.append(task := Task(self, steps))
        return task

    def advance(self, seconds: float) -> None:
        end, events = self.now + seconds, self._events
        while events and events[0][0] <= end:
            self.now, _, event = heapq.heappop(events)
            try:  # noqa: SIM105 -- `suppress` takes longer than most events
                event()
            except Killed:
                pass
        self.now = end

    def close(self) -> None:
        for task in self._tasks:
            task.steps.close()
