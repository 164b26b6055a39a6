"""Decides whether a server whose position does not advance works on a transaction, or else what it waits for.

In doubt, it is working. That spares a long ALTER, a large transaction, a starved CPU and a slow disk, however
long they take.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.supervisor import counters
from galera_swarm.services.supervisor.counters import Disk, Thread

#: A full btrfs searches for space before it writes each page, even of an allocated file such as the gcache.
#: Threads and disk look busy, but a transaction of a few megabytes takes minutes, and then usually fails.
LEAST_KIB = 1024
_APPLIER = "system user"
_START = r"(?is)(?:[\s(]|/\*(?:(?!\*/).)*\*/|(?:--|#)[^\n]*\n|SET STATEMENT .* FOR )*"
#: A transaction's start counts as a read, since it waits for the appliers as reads do.
_READ = re.compile(_START + r"(?:SELECT|SHOW|WITH|CHECKSUM|START TRANSACTION|BEGIN(?: WORK)? *$)")
#: Nothing commits from the start of DDL to its end, however long it waits for a lock.
_DDL = re.compile(_START + r"(?:ALTER|CREATE|DROP|OPTIMIZE|REPAIR|TRUNCATE|RENAME|ANALYZE TABLE)")
#: CREATE TABLE ... SELECT is a transaction. If the process list cuts its text, its states give it away.
_NO_DDL = re.compile(r"(?is) TEMPORARY | TABLE .*[ (]SELECT ")
_NO_DDL_STATE = re.compile(r"Waiting.*|Sending data|Commit|Query end|Freeing items")
_WAITS = re.compile(r"Waiting for .*(?:lock|flush)")
_APPLIER_WAITS = re.compile(r"Waiting for .*lock|Waiting .*(?:isolation|flush)")
#: The second state is Percona's.
_AWAITS_TURN = re.compile("isolation$|initiating TOI")


class Cause(StrEnum):
    """What the server seems to wait for. These are reason codes."""

    UNKNOWN = "stalled"
    DISK_FULL = "disk-full"
    DISK = "stalled-disk"
    LOCK = "stalled-lock"
    PAUSED = "paused"


@dataclass(frozen=True, kw_only=True)
class Process:
    """A row of the process list. thread: the kernel's id, if the server reports it."""

    id: int
    user: str
    command: str
    seconds: int | None
    state: str
    statement: str
    thread: int | None = None


@dataclass(frozen=True, kw_only=True)
class Sessions:
    """What the process list shows.

    threads: those that may work on a transaction. If there are none, all of the server's count.
    has_commits: a client's write is under way, and does not wait for a table's lock.
    ddl_waits: a client's DDL waits for a lock, and no other DDL is running.
    has_dump: a query of mariadb-dump or mydumper is running.
    is_desynced: as during a backup or an SST.
    """

    cause: Cause = Cause.UNKNOWN
    threads: tuple[int, ...] = ()
    has_commits: bool = False
    runs_ddl: bool = False
    ddl_waits: bool = False
    has_dump: bool = False
    is_desynced: bool = False


def read_sessions(processes: Sequence[Process], *, is_desynced: bool) -> Sessions:
    """Clients count too, since DDL and large commits run in their threads."""
    writers = [process for process in processes if _may_write(process)]
    is_full = any(map(_waits_for_space, writers))
    is_locked = any(each.user == _APPLIER and _APPLIER_WAITS.fullmatch(each.state) for each in writers)
    runs_ddl = any(_is_ddl(each) and not _NO_DDL_STATE.fullmatch(each.state) for each in writers)
    clients = [each for each in writers if each.user != _APPLIER]
    # A desynced member's DDL waits for a backup or a global read lock.
    ddl_waits = not (runs_ddl or is_desynced) and any(
        _WAITS.fullmatch(each.state) and _is_ddl(each) for each in clients
    )
    has_lock = (is_locked or ddl_waits) and not runs_ddl
    return Sessions(
        cause=Cause.DISK_FULL if is_full else Cause.LOCK if has_lock else Cause.UNKNOWN,
        # DDL uses helper threads, as for a full-text index.
        threads=() if runs_ddl else tuple(each.thread for each in writers if each.thread is not None),
        has_commits=any(map(_commits, clients)),
        runs_ddl=runs_ddl,
        ddl_waits=ddl_waits,
        has_dump=any(each.statement.startswith("SELECT /*!40001 SQL_NO_CACHE */") for each in processes),
        is_desynced=is_desynced,
    )


def _may_write(process: Process) -> bool:
    """Readers and sleepers would hide a stall, as would the account mysql, which closes sessions in one."""
    if process.user == _APPLIER or process.command == "Killed" or process.state.startswith("Roll"):
        return True
    is_idle = process.command == "Sleep" or process.seconds == 0 or process.state.startswith("User ")
    return not (is_idle or process.user == "mysql" or _READ.match(process.statement))


def _commits(client: Process) -> bool:
    is_running = client.command in ("Query", "Execute", "Killed")
    waits = _WAITS.fullmatch(client.state) or _waits_for_space(client)
    return is_running and client.user != AGENT_USER and not waits


def _waits_for_space(process: Process) -> bool:
    return "free space" in process.state or "disk space" in process.state


def _is_ddl(process: Process) -> bool:
    return bool(_DDL.match(process.statement)) and not _NO_DDL.search(process.statement)


def closable(processes: Sequence[Process]) -> list[int]:
    """DDL that waits for its turn is already replicated: KILL would cancel it on this member alone."""
    spared = (_APPLIER, "event_scheduler", "galera_swarm_monitor")
    return [each.id for each in processes if each.user not in spared and not _AWAITS_TURN.search(each.state)]


@dataclass(frozen=True, kw_only=True)
class Readings:
    """The kernel's counters at one sample."""

    threads: Mapping[int, Thread] = field(default_factory=dict)
    disk: Disk = field(default_factory=Disk)
    free_kib: int = 1 << 30


def find_cause(sessions: Sessions, before: Readings, now: Readings, *, is_behind: bool) -> Cause | None:
    """Return what the server has waited for between two samples, or None if it has worked.

    is_behind: a peer is known to be ahead. Until then, there may be nothing to apply.
    """
    if sessions.cause is Cause.DISK_FULL:
        return Cause.DISK_FULL
    if sessions.cause is Cause.UNKNOWN and not sessions.runs_ddl and now.free_kib < LEAST_KIB:
        return Cause.DISK_FULL if is_behind else Cause.UNKNOWN
    if any(counters.is_thread_active(before.threads.get(tid), each) for tid, each in now.threads.items()):
        return None
    waits_for_disk = bool(counters.waiting_for_disk(now.threads))
    # Behind a lock or while desynced, a busy disk only means that a dump or backup is reading.
    is_read = sessions.cause is Cause.LOCK or sessions.is_desynced
    if not is_read and counters.is_disk_active(before.disk, now.disk, is_awaited=waits_for_disk):
        return None
    return Cause.DISK if waits_for_disk else sessions.cause
