"""Decides how a member follows a cluster that is read-only as a whole, which is called a standby here.

A cluster is one while the table mysql.galera_swarm_read_only exists: it replicates from another server, or
has handed over to its own standby. Galera does not replicate read_only, so each member follows the table.
"""

from dataclasses import dataclass
from enum import Enum, auto

from galera_swarm.services.supervisor.member import Mark

#: How often a standby looks for new accounts and a manual change, and a failed check of the data is repeated.
REPEAT_SECONDS = 15


@dataclass(frozen=True, kw_only=True)
class Observation:
    """run: names this run of the server. table: when it was created, if it exists. mark: if there is one."""

    phase: str = "primary"
    run: str
    table: int | None = None
    mark: Mark | None = None


@dataclass(frozen=True, kw_only=True)
class Progress:
    """What this supervisor has done. All of it is safe to repeat.

    confirmed_table: the table that has this member's row. checked_run: the run whose data was checked.
    due: the time at which a step is repeated.
    """

    confirmed_table: int | None = None
    checked_run: str | None = None
    due: float = 0
    has_stopped_replica: bool = False


class Step(Enum):
    NONE = auto()
    REFUSE_WRITES = auto()
    ACCEPT_WRITES = auto()
    CHECK_DATA = auto()
    STOP_REPLICA = auto()


def choose_step(seen: Observation, done: Progress, now: float) -> Step:
    if seen.phase == "nonprimary" and seen.table is not None and not done.has_stopped_replica:
        # Another member takes over the replication, so this one must not resume it when it returns.
        return Step.STOP_REPLICA
    if seen.phase != "primary":  # A joiner gets the table only with its IST or SST.
        return Step.NONE
    if seen.table is not None:
        is_confirmed = seen.mark is Mark.CLOSED and seen.table == done.confirmed_table
        return Step.NONE if is_confirmed and now < done.due else Step.REFUSE_WRITES
    if seen.mark is not None:
        return Step.ACCEPT_WRITES
    # The data may be restored from a read-only time, or have the role of an earlier release.
    return Step.CHECK_DATA if seen.run != done.checked_run and now >= done.due else Step.NONE


def closes_sessions(mark: Mark | None, *, is_writable: bool) -> bool:
    """Sessions keep their initial privileges, so they are closed even if the member was read-only before."""
    return is_writable or mark not in (Mark.STARTED, Mark.CLOSED)
