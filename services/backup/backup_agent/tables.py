"""Row counts and checksums of all tables at one transaction, which a restore test has to reproduce."""

import json
import secrets
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from services.agent_common.gtid import Position, parse_position
from services.agent_common.quoting import identifier, literal

from .errors import BackupError, BrokenError
from .sql import Client, Rows, read_rows

_SYSTEM = "('mysql', 'sys', 'information_schema', 'performance_schema')"
_OWN = f"FROM information_schema.tables WHERE BINARY table_schema NOT IN {_SYSTEM}"
_TABLES = f"""SELECT table_schema, table_name, table_type, IFNULL(engine, ''), IFNULL(create_time, ''),
    IFNULL(data_length, 0) {_OWN}"""
_COLUMNS = f"""SELECT table_schema, table_name, column_name, is_generated, data_type,
    IFNULL(generation_expression, '') FROM information_schema.columns
    WHERE BINARY table_schema NOT IN {_SYSTEM} ORDER BY ordinal_position"""
#: A larger table is counted, which reads an index, and not checksummed, which reads all of it.
_CHECKSUMMED_BYTES = 4 << 30
_TABLE_SECONDS, _ALL_SECONDS, _LIST_SECONDS = 300, 1800, 600
_ATTEMPTS = 3


@dataclass(frozen=True, kw_only=True)
class Table:
    """A table to compare. columns: the checksummed ones. has_history: system-versioned, by time.

    has_rows: its rows are replicated and can be read in a snapshot, as InnoDB's are. For others, including
    views and sequences, only existence is compared. found: its count and checksum; empty if unknown.
    floats: the columns that are checksummed as DOUBLE, since a FLOAT's text has only six digits.
    """

    schema: str
    name: str
    has_rows: bool = True
    has_history: bool = False
    columns: Sequence[str] = ()
    floats: Sequence[str] = ()
    found: str = ""

    def __str__(self) -> str:
        return f"{identifier(self.schema)}.{identifier(self.name)}"


@dataclass(frozen=True, kw_only=True)
class Comparison:
    """A passed comparison. compared: how many tables match. skipped: tables that the cluster could not read.
    counted: compared tables that were too large for a checksum."""

    compared: int
    skipped: Sequence[str]
    counted: Sequence[str] = ()

    @property
    def omission(self) -> str:
        """What was not compared; empty if everything was."""
        parts = {"could not be read in the cluster": self.skipped, "only counted": self.counted}
        if not (details := "; ".join(f"{why}: {_some(one)}" for why, one in parts.items() if one)):
            return ""
        return (
            f"only {self.compared - len(self.counted)} of {self.compared + len(self.skipped)} tables were"
            f" compared by checksum ({details})"
        )


def _listed(server: Client) -> Rows:
    return sorted(server.query(_TABLES, _LIST_SECONDS))


def _described(listed: Rows, columns: Rows) -> list[Table]:
    """Joins tables and columns in Python, since information_schema ignores the case of names."""
    stored: dict[tuple[str, str], list[str]] = {}
    floats: dict[tuple[str, str], list[str]] = {}
    by_transaction = set()
    for schema, table, column, generated, kind, expression in columns:
        if generated == "NEVER":
            stored.setdefault((schema, table), []).append(column)
            if kind == "float":
                floats.setdefault((schema, table), []).append(column)
        elif expression == "ROW START" and kind == "bigint":  # each server has transaction IDs of its own
            by_transaction.add((schema, table))
    return [
        Table(
            schema=schema,
            name=name,
            has_rows=engine == "InnoDB" and kind in ("BASE TABLE", "SYSTEM VERSIONED"),
            has_history=kind == "SYSTEM VERSIONED" and (schema, name) not in by_transaction,
            columns=stored.get((schema, name), []) if int(size) <= _CHECKSUMMED_BYTES else [],
            floats=floats.get((schema, name), []),
        )
        for schema, name, kind, engine, _, size in listed
    ]


def _summing(index: int, table: Table) -> str:
    exact = {column: f"CAST({identifier(column)} AS DOUBLE)" for column in table.floats}
    values = ", ".join(f"IFNULL(CRC32({exact.get(one, identifier(one))}), '')" for one in table.columns)
    checksum = f"IFNULL(SUM(CRC32(CONCAT_WS(',', {values}))), 0)" if values else "0"
    history = " FOR SYSTEM_TIME ALL" if table.has_history else ""
    # A replicated DDL statement aborts a transaction that blocks it. The rollback releases the table's lock.
    return (
        f"SELECT {index}, @@in_transaction, COUNT(*), {checksum} FROM {table}{history}"
        " WHERE @@in_transaction; ROLLBACK TO SAVEPOINT unlocked;\n"
    )


def _summed(
    server: Client, tables: Sequence[Table], seconds: float | None = None
) -> tuple[list[Table], dict[str, str]]:
    """The tables with their checksums from one snapshot, and that snapshot's binary log position."""
    statements = [
        f"SET SESSION max_statement_time = {_TABLE_SECONDS if seconds else 0}, wsrep_retry_autocommit = 0;",
        "SET SESSION sql_log_bin = 0;",  # else a rollback to a savepoint keeps the metadata locks
        "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION WITH"
        " CONSISTENT SNAPSHOT;",
        # All sessions share the variables behind these, so another SHOW STATUS can replace an answer.
        *["SHOW STATUS LIKE 'binlog_snapshot_%';"] * 7,
        "SAVEPOINT unlocked;\n",
        *(_summing(index, table) for index, table in enumerate(tables) if table.has_rows),
        "SELECT 'intact', @@in_transaction;\n",
    ]
    rows = server.query("".join(statements), seconds, force=True)
    found = {
        int(row[0]): f"{row[2]} rows, checksum {row[3]}" for row in rows if len(row) == 4 and row[1] == "1"
    }
    answers = Counter((row[0].lower(), row[1]) for row in rows if len(row) == 2)
    place = dict(sorted(answers, key=answers.__getitem__))  # the most frequent value of each name
    return [replace(table, found=found.get(index, "")) for index, table in enumerate(tables)], place


def record(member: Client, domain: int) -> tuple[str, Position]:
    """A member's checksums as JSON, and the position at which they were taken.

    The first table is random, so that the time limit does not always leave out the same ones.
    """
    deadline, attempts = time.monotonic() + _ALL_SECONDS, []
    for _ in range(_ATTEMPTS):
        before = _listed(member)
        first = secrets.randbelow(len(before) or 1)
        before = before[first:] + before[:first]
        described = _described(before, member.query(_COLUMNS, _LIST_SECONDS))
        tables, place = _summed(member, described, max(deadline - time.monotonic(), 1))
        attempts.append((before, tables, place))
        if place.get("intact") != "0":  # else a DDL statement has ended the transaction
            break
    before, tables, place = max(attempts, key=lambda one: sum(bool(table.found) for table in one[1]))
    after = {tuple(row[:-1]) for row in _listed(member)}
    unchanged = [table for table, row in zip(tables, before, strict=True) if tuple(row[:-1]) in after]
    changed = {str(Table(schema=row[0], name=row[1])) for row in [*before, *after] if row[3] == "InnoDB"}
    file, offset = place.get("binlog_snapshot_file", ""), int(place.get("binlog_snapshot_position", 0))
    position = parse_position(member.value(f"SELECT BINLOG_GTID_POS({literal(file)}, {offset})", 60))
    if domain not in position:
        message = f"{member.name} does not tell the GTID at which its rows were counted"
        raise BackupError(message)
    document = {
        "format": 1,
        "tables": [asdict(table) for table in unchanged],
        "changed": sorted(changed - set(map(str, unchanged))),
        "sizes": [[row[0], row[1], int(row[-1])] for row in before],
    }
    return json.dumps(document), position


def _document(text: str) -> dict[str, Any]:
    """Parses the JSON of `record`; empty for the format of 0.2.0."""
    return dict(json.loads(text)) if text.startswith('{"format"') else {}


def sizes(text: str) -> dict[tuple[str, str], int]:
    """The bytes of each table in what `record` has written; nothing if an earlier release wrote it."""
    return {(schema, name): size for schema, name, size in _document(text).get("sizes", ())}


def _recorded(text: str, there: Sequence[Table]) -> list[Table]:
    """The recorded tables. Earlier releases wrote a line with SCHEMA.TABLE and the row count for each."""
    if document := _document(text):
        return [Table(**one) for one in document["tables"]]
    by_name = {f"{table.schema}.{table.name}": table for table in there}
    return [
        replace(by_name.get(row[0], Table(schema="", name=row[0])), found=f"{row[1]} rows, checksum 0")
        for row in read_rows(text.encode())
        if len(row) == 2
    ]


def compare(server: Client, text: str) -> Comparison:
    """Raises BackupError unless a server on restored data has what `record` has written."""
    there = [Table(schema=row[0], name=row[1]) for row in _listed(server)]
    wanted, names = _recorded(text, there), {str(table) for table in there}
    if lacking := [str(table) for table in wanted if str(table) not in names]:
        message = f"the restored data lacks tables that the cluster had: {_some(lacking)}"
        raise BrokenError(message)
    known = [table for table in wanted if table.found]
    differing = [
        f"{ours} has {ours.found or 'no readable rows'}, and had {theirs.found}"
        for ours, theirs in zip(_summed(server, known)[0], known, strict=True)
        if ours.found != theirs.found
    ]
    if differing:
        message = f"restored tables differ from the cluster's: {_some(differing)}"
        raise BrokenError(message)
    skipped = [str(one) for one in wanted if one.has_rows and not one.found]
    return Comparison(
        compared=len(known),
        skipped=[*skipped, *_document(text).get("changed", ())],
        counted=[str(one) for one in known if not one.columns],
    )


def check_all(server: Client) -> int:
    """CHECK TABLE on every table. Returns how many there are outside the system's schemas."""
    listing = "SELECT table_schema, table_name FROM information_schema.tables WHERE table_type <> 'VIEW' AND "
    system = server.query(listing + "table_schema = 'mysql'", _LIST_SECONDS)
    own = [row[:2] for row in _listed(server) if row[2] != "VIEW"]
    statements = "".join(
        f"CHECK TABLE {Table(schema=schema, name=name)};\n" for schema, name in [*system, *own]
    )
    if damaged := damage(server.query(statements, None)):
        message = f"restored tables are damaged: {_some(damaged)}"
        raise BrokenError(message)
    return len(own)


def damage(checked: Rows) -> list[str]:
    """The errors among the rows of CHECK TABLE. An engine that cannot check only returns a note."""
    return [
        f"{table}: {text}"
        for table, _, kind, text in checked
        if kind.lower() == "error" or (kind == "status" and text not in ("OK", "Table is already up to date"))
    ]


def unreplicated(member: Client) -> Rows:
    """Schema, name and engine of the tables whose rows are neither replicated nor backed up."""
    mode = member.value("SELECT @@wsrep_mode").upper()
    # Any further column would make the server open every table.
    others = member.query(
        f"SELECT table_schema, table_name, engine {_OWN} AND engine <> 'InnoDB'", _LIST_SECONDS
    )
    return sorted(row for row in others if f"REPLICATE_{row[2].upper()}" not in mode)


def has_any(member: Client) -> bool:
    """Whether there is a table outside the system's schemas."""
    return bool(member.query(f"SELECT table_name {_OWN} LIMIT 1", _LIST_SECONDS))


def _some(items: Sequence[str]) -> str:
    return "; ".join(items[:3]) + (f"; and {len(items) - 3} more" if len(items) > 3 else "")
