"""What one poll finds, and what consecutive polls say about the server's progress."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, IntEnum, StrEnum, auto


class State(IntEnum):
    """Values of wsrep_local_state. A desynced member has that of a donor."""

    DONOR = 2
    JOINED = 3
    SYNCED = 4


class Flow(StrEnum):
    """The server's part in flow control. Peers get these words."""

    FREE = "free"
    PAUSED = "paused"  # by another member
    PAUSING = "pausing"  # the other members
    MUTE = "mute"  # It is unknown, since the server does not answer.


class Failure(Enum):
    """Why a poll has no status."""

    LATE = auto()
    FULL = auto()
    REFUSED = auto()  # The server listens, and our logins get any other error.


@dataclass(frozen=True)
class Down:
    """The poll failed, and the server does not listen."""

    error: str


@dataclass(frozen=True, kw_only=True)
class Status:
    """The server's answer. The defaults are those of an idle, healthy one.

    position: the seqno of the last commit.
    backlog: it grows with each transaction that is not applied, but also with a few other messages.
    has_evicted: Galera's list of evicted members is not empty.
    weight: that of the Primary component, or 0 without one. It changes at once, before the view is applied.
    """

    cluster_status: str = "Primary"
    state: int = State.SYNCED
    is_ready: bool = True
    rejects_queries: bool = False
    is_read_only: bool = False
    is_desynced_by_hand: bool = False
    position: int | None = 0
    backlog: int = 0
    queue: int = 0
    flow: Flow = Flow.FREE
    connections: int = 0
    max_connections: int = 1
    has_evicted: bool = False
    weight: int = 0


Poll = Status | Failure | Down
STATEMENTS = (
    "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state', 'wsrep_ready',"
    " 'wsrep_last_committed', 'wsrep_received', 'wsrep_replicated', 'wsrep_local_recv_queue',"
    " 'wsrep_flow_control_active', 'wsrep_flow_control_requested', 'Threads_connected',"
    " 'wsrep_evs_evict_list', 'wsrep_cluster_weight')",
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
    " ('wsrep_desync', 'wsrep_reject_queries', 'read_only', 'max_connections')",
)


def parse_status(values: Mapping[str, str]) -> Status:
    """values: the rows of STATEMENTS. Most of Galera's are missing while it has no provider."""

    def number(name: str) -> int:
        return int(values.get(name) or 0)

    position = values.get("wsrep_last_committed", "")
    seen = number("wsrep_received") + number("wsrep_replicated") + number("wsrep_local_recv_queue")
    is_paused, pauses = (values.get(f"wsrep_flow_control_{how}") == "true" for how in ("active", "requested"))
    return Status(
        cluster_status=values.get("wsrep_cluster_status", "unknown"),
        state=number("wsrep_local_state"),
        is_ready=values.get("wsrep_ready") == "ON",
        rejects_queries=values.get("wsrep_reject_queries", "NONE") != "NONE",
        is_read_only=values.get("read_only", "OFF") != "OFF",
        is_desynced_by_hand=values.get("wsrep_desync") == "ON",
        position=int(position) if position.isdigit() else None,
        backlog=seen - number("wsrep_last_committed"),
        queue=number("wsrep_local_recv_queue"),
        flow=Flow.PAUSING if pauses else Flow.PAUSED if is_paused else Flow.FREE,
        connections=number("Threads_connected"),
        max_connections=number("max_connections"),
        has_evicted=bool(values.get("wsrep_evs_evict_list")),
        weight=number("wsrep_cluster_weight"),
    )


@dataclass(frozen=True, kw_only=True)
class Progress:
    """The latest position, which a server that does not answer keeps.

    is_suspect: transactions seem to wait, or the server does not answer.
    is_stuck: that was so at the previous poll too, and nothing was committed in between.
    has_caught_up: the queue is short, and nothing keeps the server from applying it.
    """

    position: int | None = None
    flow: Flow = Flow.FREE
    backlog: int | None = None
    is_suspect: bool = False
    is_stuck: bool = False
    has_caught_up: bool = False


def next_progress(before: Progress, poll: Poll, idle_backlog: int | None) -> Progress | None:
    """Return None if the poll says nothing about it. idle_backlog: the backlog at which nothing waited."""
    if poll in (Failure.LATE, Failure.FULL):
        return Progress(position=before.position, flow=Flow.MUTE, is_suspect=True, is_stuck=True)
    if not isinstance(poll, Status) or poll.position is None:
        return None
    is_suspect = poll.backlog != idle_backlog or poll.flow is Flow.PAUSING
    has_waited = before.is_suspect and poll.position == before.position
    return Progress(
        position=poll.position,
        flow=poll.flow,
        backlog=poll.backlog,
        is_suspect=is_suspect,
        is_stuck=is_suspect and has_waited,
        has_caught_up=poll.queue < 10 and not has_waited,
    )
