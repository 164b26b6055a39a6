"""Decides what to do about a server that has done no work since the last sample.

A member is stalled when its position does not advance, a peer is ahead of it, and nothing works on the next
transaction. DDL that waits for a lock while commits wait for it is a stall by itself.

A client may keep a read lock, as dumps do. The member then queues transactions without pausing the cluster,
takes no new readers, and remains the writer if it is.
"""

from dataclasses import dataclass, replace
from enum import Enum, auto

from galera_swarm.services.supervisor.polling.answers import Flow
from galera_swarm.services.supervisor.stalls.activity import Cause, Sessions
from galera_swarm.services.supervisor.stalls.survey import Survey, pauses_all_others

SAMPLE_SECONDS = 0.6
#: These thresholds are in consecutive idle samples. They are counted, not timed, so that a busy or frozen
#: machine stretches them. The steps follow this many samples after the member has left the pool.
_TO_CLOSE_SESSIONS, _TO_RESTART = 3, 5
#: A member that delays neither a peer nor a client's write gets a grace period. It is longer if its applier
#: waits for a lock, which may soon be released.
_WHILE_HARMLESS, _BEHIND_LOCK = 25, 90
#: Galera sizes its queue at the start, from the free memory without the page cache (gcs_create in gcs.cpp). A
#: full queue blocks the thread that receives, so this limit must fit into a small one.
_MAX_QUEUE = 250_000
LOW_KIB = 64 * 1024


@dataclass(frozen=True, kw_only=True)
class Sample:
    """cause: None if the server has worked. queue: the length of the receive queue.

    is_paused_by_client: by FLUSH TABLES WITH READ LOCK or BACKUP STAGE, and not for our backup or an SST.
    """

    cause: Cause | None
    sessions: Sessions
    flow: Flow
    queue: int
    free_kib: int
    is_paused_by_client: bool

    @property
    def is_deadlocked(self) -> bool:
        return self.sessions.ddl_waits and self.sessions.has_commits

    @property
    def has_waiting_writes(self) -> bool:
        return self.sessions.ddl_waits or self.sessions.has_commits


@dataclass(frozen=True, kw_only=True)
class Stall:
    """What the samples at one position have shown.

    patience: the idle samples after which the member leaves the pool.
    was_writer: when it stalled. A member that is locked must not become the writer.
    idle: the consecutive samples without work. since_dump: the samples since a dump's query was seen.
    lock_samples: those for which a lock has been tolerated.
    lonely_surveys: the consecutive ones during that lock in which no peer applied transactions.
    has_closed_sessions: a lock has exceeded a limit. is_behind: at the last survey.
    """

    patience: int = 2
    was_writer: bool = False
    idle: int = 0
    since_dump: int = _BEHIND_LOCK
    lock_samples: int = 0
    lonely_surveys: int = 0
    has_closed_sessions: bool = False
    is_behind: bool = False


class Step(Enum):
    WATCH = auto()
    CLEAR = auto()  # Withdraw the report of a stall, and go on watching.
    END = auto()
    END_IN_STEP = auto()  # Nothing waits to be applied, here or on any peer.
    CLOSE_SESSIONS = auto()
    RESTART = auto()


@dataclass(frozen=True, kw_only=True)
class Action:
    """status: the best that the health checks may answer from now on, or None to leave it as it is.

    is_tolerated: the writer may keep its role. limit: the one that a client's lock has exceeded.
    """

    step: Step = Step.WATCH
    cause: Cause = Cause.UNKNOWN
    status: int | None = None
    is_tolerated: bool = False
    limit: str = ""


def count(stall: Stall, sample: Sample) -> Stall:
    """A sample of a mute server counts twice, since its timeout has already taken seconds."""
    idle = 0 if sample.cause is None else stall.idle + (2 if sample.flow is Flow.MUTE else 1)
    return replace(stall, idle=idle, since_dump=0 if sample.sessions.has_dump else stall.since_dump + 1)


def needs_survey(stall: Stall, sample: Sample) -> bool:
    """A query takes time, so during a lock there is one only every few seconds.

    The writer can keep its role without the peers.
    """
    if sample.cause is None:
        return False
    is_due = stall.idle >= stall.patience and not stall.was_writer and stall.lock_samples % 5 == 0
    return sample.flow is Flow.MUTE or not stall.is_behind or (is_due and _is_clients_lock(stall, sample))


def decide(before: Stall, sample: Sample, found: Survey | None) -> tuple[Stall, Action]:
    """before: with this sample counted. found: the survey after the sample, if one was needed."""
    if (cause := sample.cause) is None:
        # Only DDL that has begun clears a report. Other work may come from any session, and this member would
        # take the writer role back too soon. Without a position, nothing else would end the examination.
        step = (
            Step.END if sample.flow is Flow.MUTE else Step.CLEAR if sample.sessions.runs_ddl else Step.WATCH
        )
        return before, Action(step=step)
    stall = replace(before, is_behind=found.is_behind) if found else before
    if found and sample.flow is Flow.MUTE:
        return stall, _unblock(stall, sample, cause) if pauses_all_others(found) else Action(step=Step.END)
    # Only a peer that was ahead before this sample counts. A peer queried later may just be faster.
    was_behind = before.is_behind or sample.is_deadlocked
    is_harmless = sample.flow is not Flow.PAUSING and cause is not Cause.DISK_FULL
    if found and is_harmless and not was_behind and not found.is_behind:
        is_in_step = found.responding >= found.peers and not sample.sessions.ddl_waits
        return stall, Action(step=Step.END_IN_STEP if is_in_step else Step.END)
    if stall.idle < stall.patience:
        return stall, Action()
    if not was_behind:  # Its rows are as recent as any peer's.
        return stall, Action(cause=cause, status=200 if cause is Cause.DISK_FULL else None)
    if _is_clients_lock(stall, sample):
        return _tolerate(stall, sample, found)
    if sample.sessions.is_desynced and sample.flow is not Flow.PAUSING:
        # This is a backup or an SST. It pauses no peer, so the sessions stay.
        return stall, Action(cause=cause if cause is Cause.DISK_FULL else Cause.PAUSED, status=404)
    return stall, _unblock(stall, sample, cause)


def _is_clients_lock(stall: Stall, sample: Sample) -> bool:
    """Return whether the stall looks like a client's lock that may stay."""
    is_pausing = sample.flow is Flow.PAUSING
    if stall.has_closed_sessions:
        return False
    if sample.cause is not Cause.LOCK:
        return sample.is_paused_by_client and not is_pausing and sample.cause is not Cause.DISK_FULL
    # The poll needs a moment to see that flow control has ended. If it does not end, the lock cannot stay.
    if is_pausing and stall.idle >= stall.patience + _TO_CLOSE_SESSIONS:
        return False
    # A holder of a write lock that commits waits for the applier, which waits for the lock. The server does
    # not show who holds a lock, so any waiting commit may be that deadlock, unless a dump explains the lock.
    # DDL that waits keeps every commit waiting.
    return not sample.has_waiting_writes or stall.since_dump < _BEHIND_LOCK


def _tolerate(stall: Stall, sample: Sample, found: Survey | None) -> tuple[Stall, Action]:
    cause = Cause.LOCK if sample.cause is Cause.LOCK else Cause.PAUSED
    if found and not stall.was_writer and stall.lock_samples % 5 == 0:
        stall = replace(stall, lonely_surveys=0 if found.applying else stall.lonely_surveys + 1)
    if limit := _exceeded_limit(stall, sample):
        return replace(stall, has_closed_sessions=True), Action(
            step=Step.CLOSE_SESSIONS, cause=cause, limit=limit
        )
    # If the lock turns out to be something else, the usual steps start from the first.
    idle = stall.idle if sample.flow is Flow.PAUSING else stall.patience
    stall = replace(stall, idle=idle, lock_samples=stall.lock_samples + 1)
    return stall, Action(cause=cause, status=404, is_tolerated=True)


def _exceeded_limit(stall: Stall, sample: Sample) -> str:
    """The queue is kept on the data disk, and a member must be left that can take the writes."""
    if sample.queue > _MAX_QUEUE:
        return f"over {_MAX_QUEUE} transactions were queued"
    if sample.free_kib < LOW_KIB:
        return "less than 64 MiB were free on its disk"
    return "no other member applied transactions" if stall.lonely_surveys >= 4 else ""


def _unblock(stall: Stall, sample: Sample, cause: Cause) -> Action:
    """Escalate step by step, and only as far as the writes need. Only a full disk is certain at once."""
    if cause is Cause.DISK_FULL:
        return Action(step=Step.RESTART, cause=cause, status=503)
    is_harmful = sample.flow in (Flow.PAUSING, Flow.MUTE) or sample.has_waiting_writes
    grace = 0 if is_harmful else _BEHIND_LOCK if cause is Cause.LOCK else _WHILE_HARMLESS
    overdue, step = stall.idle - stall.patience, Step.WATCH
    if overdue >= grace + _TO_RESTART:
        step = Step.RESTART
    elif overdue >= grace + _TO_CLOSE_SESSIONS and cause is Cause.LOCK:
        step = Step.CLOSE_SESSIONS  # That costs less than the restart which would follow.
    if overdue >= _TO_RESTART:
        return Action(step=step, cause=cause, status=503)
    # No member could become the writer before the end of the DDL that waits.
    return Action(step=step, cause=cause, status=404, is_tolerated=sample.sessions.ddl_waits)
