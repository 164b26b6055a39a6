"""Gives one member the writer's rows of a table while clients keep writing. Nothing of it is replicated.

The writer locks one range at a time. Once the other member has applied all earlier commits, it replaces its
own rows of that range, and later commits apply to those. It commits only if the checksum is the writer's. So
the writer's data never changes, and a failure leaves the other member no more different than it was.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass

from pymysql import MySQLError

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.agent_common.row_hash import LONG_TYPES

from . import checksums
from .checksums import Column, Table
from .ranges import next_range
from .sql import Connection, rows

#: Writes to a range wait for about this long.
_RANGE_SECONDS = 0.2
_FIRST_ROWS, _MOST_ROWS = 100, 5000
_STATEMENT_BYTES = 1 << 20
_ATTEMPTS = 20
#: A client may hold a row for this long, as in a migration's backfill, before the copy gives up.
_LOCKED_SECONDS, _LOCKED = 100, 1205
#: The copy never waits for a lock on the writer, so it is never part of a client's deadlock.
_LOCKING = "SET STATEMENT max_statement_time = 1 FOR {} LOCK IN SHARE MODE NOWAIT"
#: The server ends the locks of an agent that hangs.
_SESSION = "SET SESSION idle_readonly_transaction_timeout = 3, idle_write_transaction_timeout = 3"
_LOCALLY = """SET SESSION wsrep_on = OFF, sql_log_bin = OFF, foreign_key_checks = 0, sql_safe_updates = 0,
    check_constraint_checks = 0, innodb_lock_wait_timeout = 2, lock_wait_timeout = 2,
    sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'"""
#: The old rows must fit on a disk that does not alert yet, which has a tenth free.
_HAS_ROOM = f"""SELECT data_length <= GREATEST({1 << 30},
    (SELECT SUM(file_size) / 20 FROM information_schema.innodb_sys_tablespaces))
    FROM information_schema.tables WHERE table_schema = {{}} AND table_name = {{}}"""
_TRIGGERS = """SELECT 1 FROM information_schema.triggers
    WHERE event_object_schema = {} AND event_object_table = {} AND event_manipulation <> 'UPDATE'"""

#: Opens a session with `checksums.SESSION`, which ends with the stack.
Connect = Callable[[ExitStack], Connection]


class CopyError(MySQLError):
    """Trying again cannot help."""


def can_copy(writer: Connection, name: str) -> bool:
    """Return whether a copy is safe: triggers would run again, and a history cannot be written."""
    table, parts = checksums.tables(writer, name).get(name), checksums.name_literals(name)
    return bool(
        table
        and table.has_snapshot
        and not table.has_history
        and not rows(writer, _TRIGGERS.format(*parts))
        and rows(writer, _HAS_ROOM.format(*parts)) == [(1,)]
    )


def copy_table(name: str, writer: Connect, target: Connect, kept: str) -> None:
    """Replace the target's rows, and leave the old ones in its new table `kept`. Raises MySQLError."""
    with ExitStack() as sessions:
        table = checksums.tables(writer(sessions), name).get(name)
        if table is None:
            return
        empty = f"SELECT {_names(table)} FROM {name} LIMIT 0"
        rows(local := target(sessions), _LOCALLY)
        rows(local, f"CREATE TABLE {kept} ENGINE = InnoDB {empty}")
    rest, failures, progressed = ("", _FIRST_ROWS), 0, time.monotonic()
    while True:
        try:
            with ExitStack() as sessions:
                copy = _Copy(table, kept, writer(sessions), target(sessions), target(sessions))
                for reached in copy.ranges(*rest):
                    rest, failures, progressed = reached, 0, time.monotonic()
        except MySQLError as exc:
            is_locked = exc.args[0] == _LOCKED and time.monotonic() - progressed < _LOCKED_SECONDS
            rest, failures = (rest[0], rest[1] // 2 + 1), failures + (not is_locked)
            if failures == _ATTEMPTS or isinstance(exc, CopyError):
                raise
            time.sleep(_RANGE_SECONDS)
        else:
            return


@dataclass(frozen=True)
class _Copy:
    """local, waiter: sessions on the target. The first one is outside Galera, so it cannot wait for it."""

    table: Table
    kept: str
    writer: Connection
    local: Connection
    waiter: Connection

    def ranges(self, after: str, size: int) -> Iterator[tuple[str, int]]:
        """Copy the rest of the table, and yield the start and size of each further range.

        This ends early once DDL has changed the table. The next comparison shows what remains.
        """
        rows(self.writer, _SESSION)
        rows(self.local, _SESSION)
        rows(self.local, _LOCALLY)
        while checksums.tables(self.writer, self.table.name).get(self.table.name) == self.table:
            condition, after = next_range(self.writer, self.table, after, size)
            self._catch_up()  # so that little is left to wait for under the lock
            begun = time.monotonic()
            self._replace(condition)
            if not after:
                return
            is_quick = time.monotonic() - begun < _RANGE_SECONDS / 2
            size = min(size * 2, _MOST_ROWS) if is_quick else size * 2 // 3 + 1
            yield after, size

    def _catch_up(self) -> None:
        rows(self.waiter, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1")

    def _replace(self, condition: str) -> None:
        table, names = self.table, _names(self.table)
        source, checksum = f"FROM {table.name} WHERE {condition}", f"{table.query} WHERE {condition}"
        values = ", ".join(map(_literal, _stored(table)))
        if rows(self.writer, f"SELECT 1 {source} LIMIT 1 OFFSET {2 * _MOST_ROWS}"):
            raise CopyError(0, "no key splits the table, and locking it would stop its writes")
        rows(self.writer, "BEGIN")
        wanted = rows(self.writer, _LOCKING.format(checksum))
        # A row beyond max_allowed_packet is NULL here, so its INSERT fails.
        found = rows(self.writer, _LOCKING.format(f"SELECT CONCAT_WS(',', {values}) {source}"))
        self._catch_up()
        rows(self.local, "BEGIN")
        rows(self.local, f"INSERT INTO {self.kept} SELECT {names} {source}")
        rows(self.local, f"DELETE {source}")
        # From here, the target's own locks hold later commits back. Before, DDL may have ended the writer's
        # locks, or another member may have become the writer, whose commits they do not stop.
        is_locked = rows(self.writer, "SELECT @@in_transaction AND @@read_only IN ('0', 'OFF')") == [(1,)]
        rows(self.writer, "ROLLBACK")
        for batch in _batches(f"({row or ''})" for (row,) in found):
            rows(self.local, f"INSERT INTO {table.name} ({names}) VALUES {batch}")
        if not is_locked or rows(self.local, checksum) != wanted:
            raise MySQLError(0, "the copied rows are not the writer's")
        rows(self.local, "COMMIT")


def _stored(table: Table) -> list[Column]:
    return [column for column in table.columns if "GENERATED" not in column.extra]


def _names(table: Table) -> str:
    return ", ".join(identifier(column.name) for column in _stored(table))


def _literal(column: Column) -> str:
    """Return an expression for the exact SQL literal of a column's value, in ASCII."""
    name = identifier(column.name)
    if column.type.endswith(("char", "binary", "vector", *LONG_TYPES)):
        value = f"CONCAT('x''', HEX({name}), '''')"
    elif column.type in ("enum", "set", "bit"):
        value = f"CAST({name} + 0 AS UNSIGNED)"
    elif column.type in ("float", "double"):
        value = f"{name} + 0e0"
    else:
        value = f"QUOTE({name})"
    return f"CAST(IF({name} IS NULL, 'NULL', {value}) AS CHAR CHARACTER SET ascii)"


def _batches(values: Iterator[str]) -> Iterator[str]:
    batch: list[str] = []
    size = 0
    for row in values:
        batch.append(row)
        size += len(row)
        if size > _STATEMENT_BYTES:
            yield ",".join(batch)
            batch, size = [], 0
    if batch:
        yield ",".join(batch)
