"""Copies databases from a live replication source into the cluster, before replication starts.

One session reads a snapshot of the source, and several load its rows, which is the slower half. More reading
sessions would need a lock to share one position.

No stock tool fits. mariadb-dump and mydumper round FLOAT values to six digits, and write a row as one
statement, which can exceed max_allowed_packet. mariadb-dump loads in a single session, and mydumper goes
through files and is in none of the images that a stack uses.
"""

import queue
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from galera_swarm.services.agent_common.quoting import identifier

from .catalog import Catalog, Name, Table, narrowed, read_catalog
from .copying_rows import Batch, Loader, batches, check_table, needs_order, select_rows
from .copying_schema import Builder, read_definitions
from .errors import ReplicationError, SqlError, excerpt
from .frozen import Frozen
from .position import Position
from .schema_changes import Changes, Statement, changed_before, changes_between
from .server import Connect, Server
from .snapshot import Coordinates, allow_releasing, log_end, release_tables
from .wire import interrupt, keep_alive, raw_rows
from .zones import read_zones

#: As many as a member has applier threads by default.
LOADERS = 4
#: Unknown database, column or table; a definition newer than the snapshot; aborted by Galera's DDL.
_AFTER_DDL = (1049, 1054, 1146, 1412, 1213)
_WAITING = (
    "SELECT db, info FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'"
)
_POLL_SECONDS, _STOP_SECONDS, _LOG_SECONDS = 0.1, 10, 10
#: InnoDB's size of an empty table.
_ONE_PAGE = 16384


@dataclass(frozen=True)
class Progress:
    """The progress of a copy. total_bytes: an estimate, which improves. table: the one being read, if any."""

    done_bytes: int
    total_bytes: int
    table: str


@dataclass(frozen=True)
class Selection:
    """The objects to copy. The triggers of selected tables are included.

    make_room: called with the snapshot's position. Afterwards the cluster must not have the objects.
    """

    names: frozenset[Name]
    make_room: Callable[[Position], None]


def copy_databases(
    connect_source: Connect,
    connect_member: Connect,
    databases: Sequence[str],
    progress: Callable[[Progress], None],
    selection: Selection | None = None,
) -> Position:
    """Replaces these databases in the cluster, or a selection, and returns the position to replicate from.

    Events arrive disabled. `progress` is called every second in the calling thread, and stops the copy by
    raising. DDL on a table that is still to be read raises ReplicationError; later DDL is replicated.
    """
    workers = _Workers()
    copy = _Copy(workers, partial(workers.open, connect_source), partial(workers.open, connect_member))
    try:
        workers.start(partial(copy.run, databases, selection))
        while not workers.stopped.wait(1):
            progress(copy.progress)
    finally:
        workers.stop()
    if copy.position is None:
        raise workers.failures[0]
    progress(copy.progress)
    return copy.position


class _StoppedError(Exception):
    """Another thread has ended the copy."""


class _Workers:
    """Threads and their sessions. All of them stop when the first thread returns or fails."""

    def __init__(self) -> None:
        self.stopped = threading.Event()
        self.failures: list[Exception] = []
        self._threads: list[threading.Thread] = []
        self._sessions: list[Server] = []

    def open(self, connect: Connect) -> Server:
        self._sessions.append(session := connect())
        self.check()
        keep_alive(session)
        return session

    def check(self) -> None:
        if self.stopped.is_set():
            raise _StoppedError

    def start(self, work: Callable[[], None]) -> None:
        def run() -> None:
            try:
                work()
            except Exception as exc:  # noqa: BLE001 -- raised again in the calling thread
                self.failures.append(exc)
            finally:
                self.stopped.set()

        thread = threading.Thread(target=run, name="copy", daemon=True)
        thread.start()
        self._threads.append(thread)

    def stop(self) -> None:
        """Stop the threads and close their sessions.

        A thread that is still logging in cannot be interrupted; it ends by itself once it has.
        """
        self.stopped.set()
        deadline = time.monotonic() + _STOP_SECONDS
        for thread in self._threads:  # the first one may still add to them
            while thread.is_alive() and time.monotonic() < deadline:
                for session in self._sessions:
                    interrupt(session)
                thread.join(_POLL_SECONDS)
        for session in self._sessions:
            session.close()


class _Copy:
    """One run of a copy. position: set once it is complete."""

    def __init__(self, workers: _Workers, open_source: Connect, open_member: Connect) -> None:
        self._workers, self._open_source, self._open_member = workers, open_source, open_member
        self._batches = queue.Queue[Batch](LOADERS)
        self._loaded = threading.Semaphore(0)
        self._locked: list[Name] = []
        """The source's tables on which the snapshot holds a metadata lock."""
        self._unread: frozenset[Name] = frozenset()
        self._frozen: Frozen[list[bytes]]
        self.progress = Progress(0, 0, "")
        self.position: Position | None = None

    def run(self, databases: Sequence[str], selection: Selection | None) -> None:
        """Open a snapshot, create the definitions, copy the rows, and check that no DDL came between.

        `read_at` has the end of the source's binary log at the time when each object was read.
        """
        source, member = self._open_source(), self._open_member()
        can_release = allow_releasing(source)
        self._frozen = Frozen(partial(_all_rows, member))
        position, start = self._frozen.locate_snapshot(
            source, databases, lambda name: not selection or name in selection.names
        )
        self._workers.start(partial(self._watch, start))
        catalog = read_catalog(source, databases)
        for absent in set(databases) - set(catalog.databases):
            message = (
                f"the source has no database {identifier(absent)}; check database.replicateFrom.databases"
            )
            raise ReplicationError(message)
        catalog = narrowed(source, catalog, selection.names) if selection else catalog
        for table in catalog.tables.values():
            check_table(table, member, is_frozen=self._frozen.get(table) is not None)
        zones = read_zones(source, member)
        definitions = read_definitions(source, catalog, zones)
        builder = Builder(
            member, [definition for definition in definitions if not selection or definition.item.name.name]
        )
        empty = _empty_tables(source, catalog) if can_release else []
        defined = selection.names if selection else (Name(database, "") for database in databases)
        read_at = dict.fromkeys([*defined, *empty], log_end(source))
        release_tables(source)
        self._unread = frozenset(catalog.tables) - {*empty}
        self._locked = (
            []
            if can_release
            else [definition.item.name for definition in definitions if definition.afterwards]
        )
        self.progress = Progress(0, sum(table.size for table in catalog.tables.values()), "")
        if selection:
            self._workers.check()
            selection.make_room(position)
        builder.before_rows()
        read_at |= self._copy_rows(source, member, catalog, can_release=can_release)
        _require_unchanged(changes_between(source, start, max(read_at.values(), default=start)), read_at)
        builder.after_rows(catalog)
        self.position = position

    def _copy_rows(
        self, source: Server, member: Server, catalog: Catalog, *, can_release: bool
    ) -> dict[Name, Coordinates]:
        """Copy small tables first, so that few are exposed to DDL for long.

        Returns the log's end after each.
        """
        own = Loader(self._open_member())
        for _ in range(LOADERS):
            self._workers.start(self._load)
        read_at, queued = {}, 0
        for table in sorted(
            map(catalog.tables.__getitem__, self._unread), key=lambda table: (table.size, table.name)
        ):
            self._locked = [table.name] if can_release else [*self._locked, table.name]
            try:
                queued += self._read(source, select_rows(table, member), table, own)
                read_at[table.name] = log_end(source)
                self._unread -= {table.name}
                release_tables(source)
            except SqlError as exc:
                if exc.code in _AFTER_DDL and exc.server == source.name:
                    raise _changed(table.name) from exc
                message = f"the copy of {table.name} failed: {exc}"
                raise SqlError(message, exc.code) from exc
        source.rows("ROLLBACK")
        self._locked = []
        for _ in range(queued):
            while not self._loaded.acquire(timeout=_POLL_SECONDS):
                self._workers.check()
        self.progress = Progress(self.progress.done_bytes, self.progress.done_bytes, "")
        return read_at

    def _read(self, source: Server, select: str, table: Table, own: Loader) -> int:
        """Reads a table into the queue, and returns the number of batches."""
        queued, done, before = 0, 0, self.progress
        label = ".".join(table.name)
        self.progress = Progress(before.done_bytes, before.total_bytes, label)
        frozen = self._frozen.get(table)
        for batch in batches(table, raw_rows(source, select) if frozen is None else frozen, own.packet):
            if batch.large or needs_order(table):
                own.load(batch)
            else:
                self._queue(batch)
                queued += 1
            done += batch.size
            total = before.total_bytes + max(0, done - table.size)
            self.progress = Progress(before.done_bytes + done, total, label)
        self.progress = Progress(before.done_bytes + done, before.total_bytes + done - table.size, label)
        return queued

    def _queue(self, batch: Batch) -> None:
        while True:
            self._workers.check()
            with suppress(queue.Full):
                return self._batches.put(batch, timeout=_POLL_SECONDS)

    def _load(self) -> None:
        loader = Loader(self._open_member())
        while not self._workers.stopped.is_set():
            with suppress(queue.Empty):
                loader.load(self._batches.get(timeout=_POLL_SECONDS))
                self._loaded.release()

    def _watch(self, start: Coordinates) -> None:
        """Ends the copy when DDL has spoiled it, or waits for it: the source's writes queue behind that."""
        source, suspects, due = self._open_source(), set[Name](), time.monotonic() + _LOG_SECONDS
        while not self._workers.stopped.wait(1):
            waiting = [Statement(db or "", _as_bytes(text)) for db, text in source.rows(_WAITING)]
            wanted = {
                name: statement
                for statement in waiting
                if statement.is_ddl
                for name in self._locked
                if statement.may_change(*name)
            }
            for name in sorted(suspects.intersection(wanted)):
                raise _changed(name, wanted[name])
            suspects = set(wanted)
            # Through a load balancer, this session may have reached another node, with another log.
            if time.monotonic() > due and source.variables.get("wsrep_on") != "ON":
                end = log_end(source)
                _require_unchanged(changes_between(source, start, end), dict.fromkeys(self._unread, end))
                start, due = end, time.monotonic() + _LOG_SECONDS


def _all_rows(member: Server, source: Server, table: Table) -> list[bytes]:
    source.rows("SET SESSION character_set_results = binary")
    rows = list(map(bytes, raw_rows(source, select_rows(table, member))))
    source.rows("SET SESSION character_set_results = utf8mb4")
    return rows


def _empty_tables(source: Server, catalog: Catalog) -> list[Name]:
    """Return the tables without rows. They are read first, since jobs often recreate scratch tables."""
    found = []
    for table in catalog.tables.values():
        is_small = table.engine == "InnoDB" and table.size <= _ONE_PAGE
        if is_small and not source.rows(f"SELECT 1 FROM {table.every_row} LIMIT 1"):
            found.append(table.name)
    return found


def _as_bytes(text: str | bytes | None) -> bytes:
    return text.encode() if isinstance(text, str) else text or b""


def _require_unchanged(changes: Changes, read_at: Mapping[Name, Coordinates]) -> None:
    for name, statement in changed_before(changes, read_at).items():
        raise _changed(name, statement)


def _changed(name: Name, statement: Statement | None = None) -> ReplicationError:
    what = f"table {name}" if name.name else f"database {identifier(name.database)}"
    quoted = f" ({excerpt(statement.text.decode(errors='replace'))})" if statement else ""
    return ReplicationError(
        f"{what} was changed by DDL on the source during the copy{quoted}; pause schema changes and TRUNCATE"
        " there until the copy is complete"
    )
