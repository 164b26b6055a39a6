"""The simulation's cluster: time, Galera, and each member's server with its life cycle.

A member commits only while it is in the Primary component, has processed its views, and is not read-only.
Views reach a member in order, behind its backlog. Flow control is left out, so a backlog can be long.
"""

import heapq
import itertools
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

from galera_swarm.services.supervisor.member import Member, View
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume

#: How long a notification waits for the role, and `catch_up` for the server.
_FENCE_SECONDS, _ANSWER_SECONDS = 10, 5


class ViolationError(AssertionError):
    """A history has broken a guarantee."""


class FakeTime:
    """A clock, and the events that are due."""

    def __init__(self) -> None:
        self.now = 0.0
        self._events: list[tuple[float, int, Callable[[], object]]] = []
        self._order = itertools.count()

    def __call__(self) -> float:
        return self.now

    def after(self, seconds: float, event: Callable[[], object]) -> None:
        heapq.heappush(self._events, (self.now + seconds, next(self._order), event))

    def step(self) -> None:
        self.now, _, event = heapq.heappop(self._events)
        event()


class FakeVolume(Volume):
    def read_only_table(self) -> int | None:
        return None


class FakeState(State):
    """`member` is what the threads other than the role's have found."""

    def __init__(self, name: str) -> None:
        super().__init__(name, FakeVolume(Path()), Path())
        self.member, self.run = Member(), "first"

    def observe(self) -> Member:
        return replace(self.member, has_lost_quorum=True) if self.has_lost_quorum else self.member

    def running_server(self) -> str:
        return self.run


class FakeNode(Session):
    """One member's server, which is also its supervisor's session.

    lag: the seconds that it takes to apply a write. applied_at: when it has applied all so far.
    wake: gives the role a turn. on_statement: is called before a statement that changes `read_only`.
    """

    def __init__(self, galera: FakeGalera, name: str) -> None:
        self.galera, self.time, self.name, self.state = galera, galera.time, name, FakeState(name)
        self.joined_at = self.lag = self.applied_at = self.frozen_until = self.cut_until = 0.0
        self.is_read_only = self.was_primary = self.is_supervised = True
        self.views: deque[tuple[float, View | None]] = deque()
        self.wake: Callable[[], object] = lambda: None
        self.on_statement: Callable[[], object] = lambda: None
        self._fence_ends: float | None = None

    def write(self, **changes: Any) -> None:
        self.state.member = replace(self.state.member, **changes)
        self.wake()

    def is_working(self) -> bool:
        return bool(self.state.run) and self.time.now >= self.frozen_until

    def can_commit(self) -> bool:
        return not self.is_read_only and not self.views and self in self.galera.primary and self.is_working()

    # ---- lifecycle/launch.py ----

    def crash(self, seconds: float) -> None:
        if self.state.run:
            self.state.run, self.was_primary, self._fence_ends = "", False, None
            self.views.clear()
            self.write(phase="recovering", has_quorum=False)
            self.galera.regroup()
            self.time.after(seconds, self._start)

    def _start(self) -> None:
        if not self.is_supervised:
            self.time.after(0.1, self._start)
            return
        self.state.run, self.is_read_only, self.joined_at = str(self.time.now), True, self.time.now
        self.tell_of_restart()
        self.write(phase="joining", view=View())
        self.galera.regroup()

    def tell_of_restart(self) -> None:
        if self.state.has_reserved:
            self.state.has_lost_quorum = True

    # ---- views, and lifecycle/notifications.py ----

    def receive(self, view: View | None, seconds: float) -> None:
        """Queue a view, which is None without quorum."""
        due = max(self.time.now + seconds, self.applied_at)
        self.views.append((due, view))
        self.time.after(due - self.time.now, self._process_due_views)

    def _process_due_views(self) -> None:
        if not self._process_views(until=self.time.now + 1e-6):
            self.time.after(0.2, self._process_due_views)

    def _process_views(self, until: float) -> bool:
        while self.views and self.views[0][0] <= until:
            view = self.views[0][1]
            if not self.is_working() or not self.passes_fence(is_primary=view is not None):
                return False
            self.views.popleft()
            if view is None:
                self.write(phase="nonprimary" if self.was_primary else "joining", has_quorum=False)
            else:
                self.was_primary = True
                self.write(phase="primary", has_quorum=True, view=view)
        return True

    def passes_fence(self, *, is_primary: bool) -> bool:
        """Do what _fence_former_writer does, and return False while it would wait."""
        if not is_primary and self.state.has_reserved:
            self.state.has_lost_quorum = True
        elif is_primary and self.was_primary and self.state.has_lost_quorum:
            self._fence_ends = self._fence_ends or self.time.now + _FENCE_SECONDS
            if self.time.now >= self._fence_ends:
                self.crash(1)
            return False
        self._fence_ends = None
        return True

    # ---- SQL ----

    def open(self) -> Any:
        if not self.is_working():
            raise SqlError(2013, "Lost connection")
        return self.state.run

    def rows(self, statement: str) -> Sequence[tuple[Any, ...]]:
        self.open()
        if statement == "SELECT 1":
            self._catch_up()
        elif statement.startswith("SET GLOBAL read_only"):
            self._set_read_only(is_on=statement.endswith("ON"))
        return [(0,)] if "UNIX_TIMESTAMP" in statement else [("", 0)] if statement.startswith("SHOW") else []

    def _catch_up(self) -> None:
        """Takes no simulated time: the member applies its queue sooner than it would have."""
        limit = self.time.now + self.galera.random.uniform(0, _ANSWER_SECONDS)
        if self not in self.galera.primary or self.applied_at > limit:
            raise SqlError(1205, "Lock wait timeout exceeded")
        self.applied_at = self.time.now
        if not self._process_views(until=limit) or self.views:
            raise SqlError(1205, "Lock wait timeout exceeded")

    def _set_read_only(self, *, is_on: bool) -> None:
        if is_on != self.is_read_only:
            self.on_statement()
            self.open()
            self.is_read_only = is_on
            self.galera.check()
            self.on_statement()
            self.open()  # The statement has taken effect, but its answer may be lost.


class FakeGalera:
    """Keeps the Primary component, and checks the guarantees whenever a client could write."""

    def __init__(self, size: int, time: FakeTime, random: Random) -> None:
        self.time, self.random = time, random
        self.nodes = [FakeNode(self, f"m{number}") for number in range(1, size + 1)]
        self.primary = self._last_primary = list(self.nodes)
        self._last_writer: FakeNode | None = None
        for node in self.nodes:
            node.write(view=self._view_of(node))

    def _view_of(self, node: FakeNode) -> View:
        names = tuple(other.name for other in sorted(self.primary, key=lambda other: other.joined_at))
        own = names.index(node.name)
        return View(names[:own], names[own + 1 :])

    def cut_off(self, node: FakeNode, seconds: float) -> None:
        """A member that returns without a restart keeps its age."""
        node.cut_until = max(node.cut_until, self.time.now + seconds)
        self.regroup()
        self.time.after(seconds + 1e-6, self.regroup)

    def regroup(self) -> None:
        """A component needs a majority of the last one, or else all members."""
        connected = [node for node in self.nodes if node.state.run and node.cut_until <= self.time.now]
        survivors = [node for node in connected if node in self._last_primary and node.was_primary]
        has_quorum = 2 * len(survivors) > len(self._last_primary) or connected == self.nodes
        before, self.primary = self.primary, connected if has_quorum else []
        if before == self.primary:
            return
        self._last_primary = self.primary or self._last_primary
        for node in self.nodes:
            delay = self.random.uniform(0, self.random.choice((0.05, 0.5, 3)))
            if node in self.primary:
                node.receive(self._view_of(node), delay)
            elif node in before and node.state.run:
                node.receive(None, delay)

    def check(self) -> FakeNode | None:
        """Let a client write on every member that would commit, and return that member."""
        writers = [node for node in self.nodes if not node.is_read_only and node.can_commit()]
        if not writers:
            return None
        writer, now = writers[0], self.time.now
        if len(writers) > 1:
            message = f"two writers: {writer.name} and {writers[1].name}"
            raise ViolationError(message)
        if writer is not self._last_writer and writer.applied_at > now:
            message = f"a missed write: {writer.name} has not applied all acknowledged ones"
            raise ViolationError(message)
        self._last_writer = writer
        for node in self.primary:
            if node.lag and node is not writer:
                node.applied_at = max(node.applied_at, now + node.lag)
        return writer
