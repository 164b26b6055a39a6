"""Reads the checksums of one member: of every object's definition, and of every table's rows.

The service `cluster-checks` and `galera-swarm check-consistency` compare them between the members.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from pymysql import MySQLError

from galera_swarm.services.agent_common.quoting import identifier, literal
from galera_swarm.services.agent_common.row_hash import hashed_value, sum_of_rows

from .sql import Connection, PackedRows, rows

#: A checksum for each schema object and account. It leaves out what differs between healthy members:
#: AUTO_INCREMENT counters, statistics, creation times, the status of events, grantors and salted hashes.
#: Of our own accounts only privileges and passwords count, since `up` repairs them member by member.
_CATALOG = Path(__file__).with_name("catalog.sql")
#: Settings under which equal rows give equal text and no limit ends a read, whatever the user's options.
SESSION = """SET SESSION autocommit = 1, wsrep_sync_wait = 0, sql_mode = '', time_zone = '+00:00',
    sql_select_limit = 18446744073709551615, sql_big_selects = 1, max_statement_time = 0,
    lock_wait_timeout = 10, wait_timeout = 86400, idle_transaction_timeout = 0, max_sort_length = 1024,
    idle_readonly_transaction_timeout = 0, query_cache_type = OFF, system_versioning_asof = DEFAULT;
    SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"""
#: Reading a table of another engine than InnoDB blocks its writers.
LOCKING_READ_SECONDS = 0.8
_TIMED_OUT = 1969
#: Galera aborts a statement that has a table open when DDL wants it.
_ABORTED, _TRIES = (1213, 1317), 20
_USER_DATABASES = "BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
_TABLES = """SELECT table_schema, table_name, table_type, engine,
    engine = 'InnoDB' OR FIND_IN_SET(CONCAT('REPLICATE_', engine), @@global.wsrep_mode)
    FROM information_schema.tables WHERE table_type <> 'VIEW'"""
#: Columns of a sequence that each member advances independently.
_SEQUENCE_COUNTERS = ("next_not_cached_value", "cycle_count")


class Item(NamedTuple):
    """What is compared. `kind` is one of catalog.sql, or `rows`; `name` is quoted for SQL."""

    kind: str
    name: str


@dataclass(frozen=True, kw_only=True)
class Reading:
    """One member's value of an item. Without a checksum, `failure` says why."""

    checksum: str | None = None
    rows: int | None = None
    failure: str = ""


ABSENT = Reading(checksum="absent")


@dataclass(frozen=True, kw_only=True)
class Table:
    """A table whose rows can be compared. query: selects their count and checksum.

    has_snapshot: its rows can be read as of a position. is_replicated: Galera replicates its rows.
    has_history: it is system-versioned.
    """

    name: str
    query: str
    columns: Sequence["Column"] = ()
    has_snapshot: bool
    has_history: bool = False
    is_replicated: bool


class Column(NamedTuple):
    """A row of information_schema.columns."""

    name: str
    type: str
    extra: str
    expression: str | None


def _despite_ddl(connection: Connection, statement: str) -> PackedRows:
    for _ in range(_TRIES - 1):
        try:
            return PackedRows(connection, statement)
        except MySQLError as exc:
            if exc.args[0] not in _ABORTED:
                raise
    return PackedRows(connection, statement)


def catalog(connection: Connection) -> PackedRows:
    """Return the kind, the name in bytes and the checksum of every schema object and account, sorted."""
    return _despite_ddl(connection, _CATALOG.read_text())


def definitions(connection: Connection) -> dict[Item, Reading]:
    """Return the catalog by item."""
    return {
        Item(kind, name.decode(errors="replace")): Reading(checksum=str(checksum))
        for kind, name, checksum in catalog(connection)
    }


def replicated_tables(connection: Connection) -> list[str]:
    """Return the quoted names of the tables whose rows Galera replicates, sorted."""
    listed = _despite_ddl(connection, f"{_TABLES} AND {_USER_DATABASES}")
    return sorted(f"{identifier(db)}.{identifier(table)}" for db, table, *_, is_so in listed if is_so)


def name_literals(name: str) -> list[str]:
    """Return the database and the table of a quoted name, as SQL strings."""
    return [literal(part.replace("``", "`")) for part in re.findall("`((?:[^`]|``)+)`", name)]


def tables(connection: Connection, only: str = "") -> dict[str, Table]:
    """Return every table and sequence, or only one, by its quoted name."""
    named = "table_schema = {} AND table_name = {}"
    condition = named.format(*name_literals(only)) if only else _USER_DATABASES
    listed = _despite_ddl(connection, f"{_TABLES} AND {condition}")
    columns: dict[tuple[str, str], list[Column]] = defaultdict(list)
    for database, table, *column in _despite_ddl(
        connection,
        "SELECT table_schema, table_name, column_name, data_type, extra, generation_expression"
        f" FROM information_schema.columns WHERE {condition}",
    ):
        columns[database, table].append(Column(*column))
    found = {}
    for database, table, kind, engine, is_replicated in listed:
        name = f"{identifier(database)}.{identifier(table)}"
        found[name] = Table(
            name=name,
            query=checksum_query(name, kind, columns[database, table]),
            columns=columns[database, table],
            has_snapshot=engine == "InnoDB" and kind != "SEQUENCE",
            has_history=kind == "SYSTEM VERSIONED",
            is_replicated=bool(is_replicated),
        )
    return found


def checksum_query(name: str, kind: str, columns: Sequence[Column]) -> str:
    """Counts the rows and adds up their hashes."""
    source = f"{name} FOR SYSTEM_TIME ALL" if kind == "SYSTEM VERSIONED" else name
    return f"SELECT COUNT(*), {sum_of_rows(_values(kind, columns))} FROM {source}"


def _values(kind: str, columns: Sequence[Column]) -> Iterator[str]:
    for column in columns:
        is_transaction_id = column.expression in ("ROW START", "ROW END") and column.type == "bigint"
        is_counter = kind == "SEQUENCE" and column.name in _SEQUENCE_COUNTERS
        if is_transaction_id or is_counter or "VIRTUAL" in column.extra:
            continue
        yield hashed_value(column.name, column.type)
    if kind == "SYSTEM VERSIONED" and all(column.expression != "ROW START" for column in columns):
        yield from ("ROW_START", "ROW_END")


def read_rows(reader: Connection, wanted: Sequence[Table]) -> Iterator[Reading]:
    """Yield a reading of each table, from the reader's snapshot.

    This ends early if the snapshot is lost, as when DDL aborts the transaction.
    """
    try:
        rows(reader, "SAVEPOINT unlocked")
        for table in wanted:
            reading = _read(reader, table)
            try:
                # Releases the table for DDL, and fails if the rows were read outside the snapshot.
                rows(reader, "ROLLBACK TO SAVEPOINT unlocked")
            except MySQLError as exc:
                yield Reading(failure=reading.failure or str(exc.args[-1]))
                return
            yield reading
    except MySQLError:
        return


def _read(reader: Connection, table: Table) -> Reading:
    limit = "" if table.has_snapshot else f"SET STATEMENT max_statement_time = {LOCKING_READ_SECONDS} FOR "
    try:
        try:
            ((count, checksum),) = rows(reader, limit + table.query)
        except MySQLError as exc:
            if exc.args[0] != _TIMED_OUT:
                raise
            ((count,),) = rows(reader, f"{limit}SELECT COUNT(*) FROM {table.name}")
            return Reading(
                rows=count, failure="it is not InnoDB, and too large to read without blocking writes"
            )
    except MySQLError as exc:
        return Reading(failure=str(exc.args[-1]))
    return Reading(checksum=str(checksum), rows=count)
