"""What the supervisor's threads know of their member. It is in memory, and ends with the supervisor."""

import os
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields
from pathlib import Path
from signal import SIGKILL
from typing import Any

from galera_swarm.services.supervisor.member import (
    NO_ANSWER,
    Answer,
    Drain,
    Health,
    Mark,
    Member,
    Notified,
    Peer,
    Phase,
    Result,
    members_by_age,
    parse_view,
    refine_phase,
)
from galera_swarm.services.supervisor.volume import Volume

_NOT_POLLED = Result(Health.NO, f"{NO_ANSWER} yet")


def _flag(is_set: object) -> str | None:
    return "yes" if is_set else None


def _without_server() -> threading.Event:
    (has_exited := threading.Event()).set()
    return has_exited


def _poll_line(result: Result) -> str | None:
    return None if result is _NOT_POLLED else f"{time.time_ns() // 1000} {result.health} {result.reason}"


#: The attributes for programs that cannot send a request: each one's file and its text, or None for no file.
_PUBLISHED: Mapping[str, tuple[str, Callable[[Any], str | None]]] = {
    "activity": ("phase", str),
    "worked": ("worked", str),
    "was_primary": ("was_primary", _flag),
    "was_synced": ("once_synced", _flag),
    # An empty file needs no space.
    "steps_down": ("step_down", lambda is_set: "" if is_set else None),
    "last_poll": ("serves", _poll_line),
    "is_memory_short": ("memory_short", lambda is_short: "yes" * is_short),
}


@dataclass(eq=False, kw_only=True)
class OfRun:
    """The attributes that each start of the server resets."""

    notified: Notified = field(default_factory=Notified)
    was_primary: bool = False
    #: The cluster's UUID and the members of the last Primary view, as UUID/NAME/ADDRESS:PORT,...
    view_now: str = ""
    #: The members of the last ten views, Primary or not, newest first.
    recent_views: Sequence[str] = ()
    #: The seqno of the view after which the server last lost quorum.
    lost_after_view: int = -1
    #: The system tables: "fit", "behind" (an upgrade is due or running) or "failed TRIES REASON".
    tables: str = ""
    last_poll: Result = _NOT_POLLED
    #: The position of the last poll, if the server has crashed or was killed since.
    died_at: int | None = None
    lacked_descriptors: bool = False
    #: The data is inconsistent, and the disk had no room for the mark.
    owes_mark: bool = False
    drain: Drain = Drain.NONE
    #: The address of the joiner whose donor this member is.
    joiner: str = ""
    #: The server is stopped on purpose, so the member then decides again. A cancelled join is no failure.
    steps_down: bool = False
    is_join_cancelled: bool = False
    #: It is set from when the cluster is a standby until the member has been opened again.
    mark: Mark | None = None
    #: This member's event scheduler is on; it is being switched; the server is about to stop.
    runs_events: bool = False
    switches_events: bool = False
    leaves_events: bool = False


@dataclass(eq=False)
class State(OfRun):
    """Each attribute has a single writer at a time, and its value is never changed in place.

    publish: as in `RunFiles`. wake_role: makes the writer role take a turn, which clients may be waiting for.
    is_in_group: whether Galera listens for its peers. It stops that when it leaves.
    """

    name: str
    volume: Volume
    log: Path
    publish: Callable[[str, str | None], None] = lambda _name, _text: None
    wake_role: Callable[[], object] = lambda: None
    kill: Callable[[int, int], None] = os.kill
    is_in_group: Callable[[], bool] = lambda: False

    #: What the member does; `phase` refines it.
    activity: Phase = "recovering"
    #: A random id, which is new each time the member recovers its position.
    epoch: str = field(default_factory=lambda: os.urandom(16).hex())
    #: Why the member does not serve clients, and its last remedy (reports.py).
    reason: str = ""
    incident: str = ""
    #: The time of the last progress of a recovery, rollback, SST or shutdown.
    worked: int = 0
    server_pid: int = 0
    was_synced: bool = False
    #: The unused permit for the initial bootstrap.
    permit: str = ""
    #: The peers' answers on which the server was started.
    first_answers: Sequence[Answer] = ()
    #: Each run of the server has its own, which is set when it has exited or was killed.
    has_exited: threading.Event = field(default_factory=_without_server)
    #: The configured event_scheduler, and whether it has yet to be considered.
    scheduler: str = "OFF"
    is_scheduler_new: bool = False

    #: The reservation lasts from before the role until its handover has ended.
    is_writer: bool = False
    has_reserved: bool = False
    #: The others may have another writer by now. The server waits until it has been made read-only.
    has_lost_quorum: bool = False
    is_different: bool = False

    #: The monotonic time, the position and the flow of the last poll.
    progress: tuple[float, int | None, str] | None = None
    is_crowded: bool = False
    #: While the server applies nothing: the best status that health checks may answer, and the cause.
    stall: tuple[int, str] | None = None
    #: While a client's lock is tolerated: whether the writer may keep its role.
    lock_spares_writer: bool | None = None
    #: While flow control is relaxed for such a lock: the limit and the number of appliers to restore.
    relaxed: tuple[int, int] | None = None
    leaves_stalled: bool = False
    is_memory_short: bool = False
    #: When sessions were last ended for memory, and whose.
    ended_for_memory: tuple[int, str] | None = None
    #: Galera's UUIDs of the peers that are Primary on their lifelines.
    lifelines: frozenset[str] = frozenset()

    def __post_init__(self) -> None:
        #: A thread holds this while it writes a running server's state to the volume, after checking
        #: that the server still runs.
        self.recording = threading.RLock()
        self._publishing = threading.Lock()

    def __setattr__(self, name: str, value: object) -> None:
        if "_publishing" not in self.__dict__ or (name not in _PUBLISHED and name != "notified"):
            return super().__setattr__(name, value)
        with self._publishing:
            super().__setattr__(name, value)
            if name in _PUBLISHED:
                file, text_of = _PUBLISHED[name]
                self.publish(file, text_of(value))
            if name in ("activity", "notified", "was_primary"):
                self.publish("health", self.phase())
                self.wake_role()
        return None

    def begin_run(self) -> None:
        fresh = OfRun()
        for each in fields(fresh):
            setattr(self, each.name, getattr(fresh, each.name))

    def end_run(self) -> None:
        self.progress = self.stall = self.lock_spares_writer = self.relaxed = None
        self.leaves_stalled = False

    def record_if_synced(self) -> None:
        """The container's health check then passes, and Swarm continues with the next member."""
        if not self.was_synced and self.tables == "fit" and self.notified.status == "synced":
            self.was_synced = self.notified.is_primary is True

    @property
    def is_standby(self) -> bool:
        return self.mark is not None

    @property
    def is_relaxed(self) -> bool:
        return self.relaxed is not None

    def phase(self) -> Phase:
        return refine_phase(self.activity, self.notified, was_primary=self.was_primary)

    def has_quorum(self) -> bool:
        """Return whether the server is in a Primary component, where it may still be catching up."""
        phase = self.phase()
        return phase == "primary" or (phase == "joining" and self.was_primary)

    def view(self) -> tuple[Peer, ...]:
        """Return the members of the last Primary view, oldest first."""
        return members_by_age(self.view_now.partition(" ")[2])

    def member_names(self) -> list[str]:
        return [peer.name for peer in self.view()]

    def observe(self) -> Member:
        """The last poll counts however old it is, since overload delays the polls too."""
        poll, (stall_status, stall_cause) = self.last_poll, self.stall or (200, "")
        return Member(
            phase=self.phase(),
            has_quorum=self.has_quorum(),
            has_lost_quorum=self.has_lost_quorum,
            view=parse_view(self.view_now.partition(" ")[2], self.name),
            health=poll.health,
            reason=poll.reason,
            stall_status=stall_status,
            stall_cause=stall_cause,
            is_locked=bool(self.lock_spares_writer),
            drain=self.drain,
            is_different=self.is_different,
        )

    def running_server(self) -> str:
        """Return a name for this run of the server, or nothing if none is running."""
        pid = self.server_pid
        return f"{self.epoch}/{pid}" if pid else ""

    def signal_server(self, signal: int) -> None:
        has_exited = self.has_exited
        if pid := self.server_pid:
            with suppress(ProcessLookupError):
                self.kill(pid, signal)
            if signal == SIGKILL:  # It never acts again, even if a hung disk keeps it from exiting.
                has_exited.set()

    def step_down(self) -> None:
        """Announce a stop on purpose, and turn clients away at once."""
        self.steps_down, self.activity = True, "stopping"
