"""Row counts and checksums of all tables at one transaction, which a restore test has to reproduce.

`record` runs on the member after a backup, and `compare` on the restored data. The JSON file between them has
the lists `tables` (the fields of Table), `changed` (names that DDL touched meanwhile) and `sizes`.
"""

import re
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import chain, groupby
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from galera_swarm.services.agent_common.gtid import Position, parse_position
from galera_swarm.services.agent_common.quoting import identifier, literal

from .errors import BackupError, BrokenError
from .long_lists import read_list, write_lists
from .sql import Client, Rows
from .system import log_line

_SYSTEM = "('mysql', 'sys', 'information_schema', 'performance_schema')"
_OWN = f"FROM information_schema.tables WHERE BINARY table_schema NOT IN {_SYSTEM}"
_TABLES = f"""SELECT table_schema, table_name, table_type, IFNULL(engine, ''), IFNULL(create_time, ''),
    IFNULL(data_length, 0) {_OWN}"""
#: Each table, followed by its columns. The hash shuffles the tables, and distinguishes names by their case.
_WITH_COLUMNS = f"""SELECT * FROM (SELECT t.*, 0 AS place FROM ({_TABLES}) t UNION ALL
    SELECT table_schema, table_name, column_name, is_generated, data_type,
        generation_expression <=> 'ROW START', ordinal_position
    FROM information_schema.columns WHERE BINARY table_schema NOT IN {_SYSTEM}) u
    ORDER BY UNHEX(MD5(CONCAT(CONNECTION_ID(), QUOTE(table_schema), table_name))), place"""
#: A larger table is counted, which reads an index, and not checksummed, which reads all of it.
_CHECKSUMMED_BYTES = 4 << 30
_TABLE_SECONDS, _ALL_SECONDS, _LIST_SECONDS = 300, 1800, 600
_ATTEMPTS = 3
#: In the file of 0.2.0, which is the output of the `mariadb` client.
_ESCAPES = {"n": "\n", "t": "\t", "0": "\0"}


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

    @cached_property
    def omission(self) -> str:
        """Return what was not compared; empty if everything was."""
        parts = {
            "unreadable, too slow or changed by DDL": self.skipped,
            "over 4 GiB or backed up by 0.2.0, counted": self.counted,
        }
        if not (details := "; ".join(f"{why}: {_some(names)}" for why, names in parts.items() if names)):
            return ""
        return (
            f"only {self.compared - len(self.counted)} of {self.compared + len(self.skipped)} tables were"
            f" compared by checksum ({details})"
        )


def _described(member: Client) -> Iterator[tuple[list[str], dict[str, Any]]]:
    """Yield each table's row of `_TABLES`, and the fields of its Table."""
    for _, rows in groupby(member.stream(_WITH_COLUMNS, _LIST_SECONDS), key=lambda row: row[:2]):
        (*listed, place), *columns = rows
        if place != "0":  # created between the two lists
            continue
        schema, name, kind, engine, _, size = listed
        stored = {column: type_ for _, _, column, generated, type_, *_ in columns if generated == "NEVER"}
        by_transaction = any(row[4:6] == ["bigint", "1"] for row in columns)  # each server has its own IDs
        table = Table(
            schema=schema,
            name=name,
            has_rows=engine == "InnoDB" and kind in ("BASE TABLE", "SYSTEM VERSIONED"),
            has_history=kind == "SYSTEM VERSIONED" and not by_transaction,
            columns=list(stored) if int(size) <= _CHECKSUMMED_BYTES else [],
            floats=[column for column, type_ in stored.items() if type_ == "float"],
        )
        yield listed, vars(table)


def _summing(index: int, table: Table) -> tuple[str, str]:
    """Return the statements that count and checksum one table, in a row that starts with `index`."""
    exact = {column: f"CAST({identifier(column)} AS DOUBLE)" for column in table.floats}
    values = ", ".join(
        f"IFNULL(CRC32({exact.get(column, identifier(column))}), '')" for column in table.columns
    )
    checksum = f"IFNULL(SUM(CRC32(CONCAT_WS(',', {values}))), 0)" if values else "0"
    history = " FOR SYSTEM_TIME ALL" if table.has_history else ""
    # A replicated DDL statement aborts a transaction that blocks it. The rollback releases the table's lock.
    return (
        f"SELECT {index}, @@in_transaction, COUNT(*), {checksum} FROM {table}{history}"
        " WHERE @@in_transaction",
        "ROLLBACK TO SAVEPOINT unlocked",
    )


def _summed(
    server: Client, tables: Iterable[Table], seconds: float | None = None
) -> tuple[dict[int, str], dict[str, str]]:
    """Return the checksums by table index, from one snapshot, and that snapshot's status.

    The status has `binlog_snapshot_file`, `binlog_snapshot_position`, and `intact`, which is "0" if the
    transaction was aborted.
    """
    statements = [
        f"SET SESSION max_statement_time = {_TABLE_SECONDS if seconds else 0}, wsrep_retry_autocommit = 0",
        "SET SESSION sql_log_bin = 0",  # else a rollback to a savepoint keeps the metadata locks
        "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
        "START TRANSACTION WITH CONSISTENT SNAPSHOT",
        # All sessions share the variables behind these, so another SHOW STATUS can replace an answer.
        *["SHOW STATUS LIKE 'binlog_snapshot_%'"] * 7,
        "SAVEPOINT unlocked",
    ]
    sums = (_summing(index, table) for index, table in enumerate(tables) if table.has_rows)
    found, answers, last = {}, Counter[tuple[str, str]](), "SELECT 'intact', @@in_transaction"
    for row in server.stream(chain(statements, chain.from_iterable(sums), [last]), seconds, force=True):
        if len(row) == 2:
            answers[row[0].lower(), row[1]] += 1
        elif len(row) == 4 and row[1] == "1":
            found[int(row[0])] = f"{row[2]} rows, checksum {row[3]}"
    return found, dict(sorted(answers, key=answers.__getitem__))  # the most frequent value of each name


def record(member: Client, domain: int, path: Path) -> Position:
    """Writes a member's checksums to a JSON file, and returns the position at which they were taken.

    The order is random, so that the time limit does not always leave out the same tables.
    """
    deadline, attempts = time.monotonic() + _ALL_SECONDS, []
    with TemporaryDirectory(dir=path.parent) as scratch:
        for listing in (Path(scratch, str(number)) for number in range(_ATTEMPTS)):
            write_lists(listing, tables=_described(member))
            tables = (Table(**fields) for _, fields in read_list(listing, "tables"))
            found, place = _summed(member, tables, max(deadline - time.monotonic(), 1))
            attempts.append((listing, found, place))
            if place.get("intact") != "0":  # else a DDL statement has ended the transaction
                break
        listing, found, place = max(attempts, key=lambda attempt: len(attempt[1]))
        _write_unchanged(member, listing, found, path)
    file, offset = place.get("binlog_snapshot_file", ""), int(place.get("binlog_snapshot_position", 0))
    position = parse_position(member.value(f"SELECT BINLOG_GTID_POS({literal(file)}, {offset})", 60))
    if domain not in position:
        message = f"{member.name} does not tell the GTID at which its rows were counted"
        raise BackupError(message)
    return position


def _write_unchanged(member: Client, listing: Path, found: dict[int, str], path: Path) -> None:
    """Writes the checksums of the tables that no DDL has changed since the listing, and names the others."""
    gone, changed = {_identity(row) for row, _ in read_list(listing, "tables")}, []
    for row in member.stream(_TABLES, _LIST_SECONDS):
        changed += [] if (key := _identity(row)) in gone else [row]
        gone.discard(key)
    changed += [row for row, _ in read_list(listing, "tables") if _identity(row) in gone]
    write_lists(
        path,
        tables=(
            fields | {"found": found.get(index, "")}
            for index, (row, fields) in enumerate(read_list(listing, "tables"))
            if _identity(row) not in gone
        ),
        changed=sorted({_name(row) for row in changed if row[3] == "InnoDB"}),
        sizes=([row[0], row[1], int(row[-1])] for row, _ in read_list(listing, "tables")),
    )


def _identity(row: Sequence[str]) -> int:
    """Return a number that identifies a row of `_TABLES` without the size, which changes without DDL."""
    return hash(tuple(row[:-1]))


def _name(row: Sequence[str]) -> str:
    return str(Table(schema=row[0], name=row[1]))


def sizes(path: Path) -> dict[tuple[str, str], int]:
    """Return the bytes of each table in what `record` has written; nothing if an earlier release wrote it."""
    return {(schema, name): size for schema, name, size in read_list(path, "sizes")}


def _recorded(server: Client, path: Path) -> Iterator[Table]:
    """Return the recorded tables. 0.2.0 wrote a line with SCHEMA.TABLE and the row count for each."""
    with path.open("rb") as file:
        if file.peek().startswith(b'{"format"'):
            return (Table(**entry) for entry in read_list(path, "tables"))
    by_name = {f"{row[0]}.{row[1]}": Table(schema=row[0], name=row[1]) for row in server.stream(_TABLES)}
    lines = path.read_bytes().decode(errors="replace").split("\n")[:-1]
    counts = (
        (re.sub(r"\\(.)", lambda match: _ESCAPES.get(match[1], match[1]), row[0]), row[1])
        for row in (line.split("\t") for line in lines)
        if len(row) == 2
    )
    return (
        replace(by_name.get(name, Table(schema="", name=name)), found=f"{count} rows, checksum 0")
        for name, count in counts
    )


def compare(server: Client, path: Path) -> Comparison:
    """Raises BackupError unless a server on restored data has what `record` has written."""
    wanted, names = partial(_recorded, server, path), {hash(_name(row)) for row in server.stream(_TABLES)}
    if lacking := [str(table) for table in wanted() if hash(str(table)) not in names]:
        message = f"the restored data lacks tables that the cluster had: {_some(lacking)}"
        raise BrokenError(message)
    found = _summed(server, (table for table in wanted() if table.found))[0]
    differing = [
        f"{theirs} has {found.get(index, 'no readable rows')}, and had {theirs.found}"
        for index, theirs in enumerate(table for table in wanted() if table.found)
        if found.get(index) != theirs.found
    ]
    if differing:
        message = f"restored tables differ from the cluster's: {_some(differing)}"
        raise BrokenError(message)
    skipped = [str(table) for table in wanted() if table.has_rows and not table.found]
    counted = [str(table) for table in wanted() if table.found and not table.columns]
    return Comparison(compared=len(found), skipped=[*skipped, *read_list(path, "changed")], counted=counted)


def check_all(server: Client) -> int:
    """Run CHECK TABLE on every table. Returns how many there are outside the system's schemas."""
    listing = "SELECT table_schema, table_name FROM information_schema.tables WHERE table_type <> 'VIEW' AND "
    system = map(_name, server.query(listing + "table_schema = 'mysql'", None))
    own = [_name(row) for row in server.stream(_TABLES) if row[2] != "VIEW"]
    if damaged := damage(server.stream(f"CHECK TABLE {name}" for name in chain(system, own))):
        message = f"restored tables are damaged: {_some(damaged)}"
        raise BrokenError(message)
    return len(own)


def damage(checked: Iterable[list[str]]) -> list[str]:
    """Return the errors among the rows of CHECK TABLE. An engine that cannot check only returns a note."""
    return [
        f"{table}: {text}"
        for table, _, kind, text in checked
        if kind.lower() == "error" or (kind == "status" and text not in ("OK", "Table is already up to date"))
    ]


def unreplicated(member: Client) -> Rows:
    """Return the schema, name and engine of the tables whose rows are neither replicated nor backed up."""
    mode = member.value("SELECT @@wsrep_mode").upper()
    # Any further column would make the server open every table.
    others = member.query(
        f"SELECT table_schema, table_name, engine {_OWN} AND engine <> 'InnoDB'", _LIST_SECONDS
    )
    return sorted(row for row in others if f"REPLICATE_{row[2].upper()}" not in mode)


def has_any(member: Client) -> bool:
    """Return whether there is a table outside the system's schemas."""
    return bool(member.query(f"SELECT table_name {_OWN} LIMIT 1", _LIST_SECONDS))


def _some(items: Sequence[str]) -> str:
    """Return the first few, for a message that is stored.

    If there are more, the job's output gets them all.
    """
    if len(items) <= 3:
        return "; ".join(items)
    log_line(f"the complete list: {'; '.join(items)}")
    return f"{'; '.join(items[:3])}; and {len(items) - 3} more, which `galera-swarm verify-backup` lists"
