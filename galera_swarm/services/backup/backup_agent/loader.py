"""Copies the rows of a partial restore into the running cluster, without holding up its clients.

Transactions are small, and after every few of them the loader waits until all members have applied them. So
no member falls far enough behind for flow control to pause the others for long. mariadb-dump is no use here:
it rounds FLOAT values, and a row that doubles in size as text exceeds max_allowed_packet.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from galera_swarm.services.agent_common.exact import in_cluster_zone, row_order
from galera_swarm.services.agent_common.quoting import identifier, literal
from galera_swarm.services.agent_common.tokens import tokens

from .definitions import Definition, Table, table_definitions
from .errors import BackupError
from .relocation import Name
from .schedule import candidates
from .sql import Client, Cluster, SqlError

#: Limits of one transaction, and of what is sent before waiting for the other members.
_ROWS, _BYTES = 500, 128 << 10
_ROUND_STATEMENTS, _ROUND_BYTES = 16, 2 << 20
#: The limit for waiting on a member, which a backup may have paused.
_CATCH_UP_SECONDS = 10
_LONG_SECONDS = 86400
_INTEGERS = ("tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year")
_AS_TEXT = ("date", "time", "datetime", "timestamp", "inet4", "inet6", "uuid")
#: The rows were valid once, under whatever settings their session had.
_LOADING = (
    "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', foreign_key_checks = 0,"
    " check_constraint_checks = 0"
)


class DifferenceError(BackupError):
    """The copy differs from the backup."""


def assignments(settings: Mapping[str, str]) -> list[str]:
    """Return the statements that give a session these settings."""
    return [f"SET SESSION {name} = {literal(value)}" for name, value in settings.items()]


def _lines(definition: str) -> dict[tuple[str, ...], str]:
    """Return a definition's lines by their tokens, ignoring order, commas, comments and AUTO_INCREMENT."""
    lines = re.sub(r" AUTO_INCREMENT=\d+", "", definition).split("\n")
    return {
        tuple(token.value for token in tokens(line) if token.value != ","): line.strip() for line in lines
    }


@dataclass(frozen=True)
class Column:
    """A column whose values are copied. kind: its data type."""

    name: str
    kind: str

    @property
    def exact(self) -> str:
        """Return an expression for the exact value. As text, a FLOAT has only six digits."""
        name = identifier(self.name)
        return f"CAST({name} AS DOUBLE)" if self.kind in ("float", "double") else name

    @property
    def as_literal(self) -> str:
        """Return an expression for the SQL literal of its value, in ASCII."""
        if self.kind in ("enum", "set", "bit"):
            return f"CAST({self.exact} AS UNSIGNED)"
        if self.kind in (*_INTEGERS, "float", "double"):
            return self.exact
        if self.kind in _AS_TEXT:
            return f"CONCAT('''', {self.exact}, '''')"
        return f"CONCAT('X''', HEX({self.exact}), '''')"


def inserts(head: str, rows: Iterable[Sequence[str]], packet: int) -> Iterator[tuple[list[str], int]]:
    """Yield each INSERT for rows of literals, after the statements that it needs, and its number of rows.

    `packet` is max_allowed_packet.
    """
    batch: list[str] = []
    size = 0
    for row in rows:
        length = sum(map(len, row))
        if batch and (len(batch) == _ROWS or size + length > _BYTES):
            yield [head + ",".join(batch)], len(batch)
            batch, size = [], 0
        if length > packet // 2:
            yield _large_insert(head, row, packet), 1
        else:
            batch.append(f"({','.join(row)})")
            size += length
    if batch:
        yield [head + ",".join(batch)], len(batch)


def _large_insert(head: str, row: Sequence[str], packet: int) -> list[str]:
    """Sends a large row's values in pieces, so that only each value has to fit into a packet."""
    statements, values, piece = [], [], packet // 4 * 2
    for index, value in enumerate(row):
        if not value.startswith("X'"):
            values.append(value)
            continue
        if (size := (len(value) - 3) // 2) > packet:
            message = f"a value has {size} bytes: raise max_allowed_packet ({packet}) in database.myCnf"
            raise BackupError(message)
        values.append(variable := f"@v{index}")
        statements.append(f"SET {variable} = X''")
        for at in range(2, len(value) - 1, piece):
            digits = value[at : min(at + piece, len(value) - 1)]
            statements.append(f"SET {variable} = CONCAT({variable}, X'{digits}')")
    return [*statements, f"{head}({','.join(values)})"]


class Loader:
    """Writes into one database through the writer, whose sessions no backup closes."""

    def __init__(self, cluster: Cluster, database: str) -> None:
        self._cluster, self._database = cluster, database
        standings, members = cluster.standings(), cluster.everybody()
        # The writer is the oldest Synced member, which is a candidate for backups only if it is alone.
        younger = candidates(standings)
        oldest = {
            member.name for member in standings if member.state == 4 and member.name not in younger
        } or set(younger)
        writer = next((member for member in members if _name_of(member) in oldest), None)
        if writer is None:
            message = "no member is Synced; `galera-swarm status` shows why"
            raise BackupError(message)
        self.writer = writer
        self._others = [member for member in members if member is not writer]
        self.variables = {row[0]: row[1] for row in writer.query("SHOW GLOBAL VARIABLES")}

    @property
    def takes_history(self) -> bool:
        """Return whether the history of a system-versioned table can be inserted (MariaDB 10.11)."""
        is_allowed = self.variables["secure_timestamp"] in ("NO", "SUPER")
        return is_allowed and "system_versioning_insert_history" in self.variables

    def run(self, *statements: str) -> None:
        """Runs single statements in the database, and waits until the other members have applied them."""
        self.writer.query([f"USE {identifier(self._database)}", _LOADING, *statements], None)
        for member in self._others:
            with suppress(SqlError):
                member.query("SET SESSION wsrep_sync_wait = 1; SELECT 1", _CATCH_UP_SECONDS)

    def create(self, program: Definition) -> None:
        """Creates a view, routine, trigger or event. Raises SqlError with the server's reason."""
        self.run(*assignments(program.settings), program.text)

    def create_table(self, table: Table) -> None:
        """Creates a table. Raises BackupError unless every Synced member then has the same definition."""

        def query(statement: str) -> list[str]:
            return [self.writer.value(statement)]

        copy = Name(self._database, table.name.name)
        self.run(in_cluster_zone(table.text, query, "explicit_defaults_for_timestamp = 1"))
        for member in () if table.is_sequence else (self.writer, *self._others):
            if member is self.writer or member.is_synced():
                found = table_definitions(member, [copy])[copy]
                if lines := _lines(table.text).keys() ^ _lines(found).keys():
                    shown = " / ".join((_lines(table.text) | _lines(found))[key] for key in sorted(lines)[:2])
                    message = (
                        f"{copy} has another definition on {_name_of(member)} than in the backup: {shown}"
                    )
                    raise DifferenceError(message)

    def copy_sequence(self, source: Client, sequence: Name) -> None:
        """Makes the copy continue after the last value that the sequence can have handed out."""
        ((value, cycles),) = source.query(f"SELECT next_not_cached_value, cycle_count FROM {sequence}")
        self.run(f"DO SETVAL({identifier(sequence.name)}, {int(value)}, 0, {int(cycles)})")

    def copy_rows(self, source: Client, table: Table, progress: Callable[[int], None]) -> str:
        """Copies and verifies a table's rows. Returns the outcome as text, or raises BackupError."""
        columns, period, generated = _columns(source, table)
        has_history = bool(period) and self.takes_history
        columns += period if has_history else []
        every = " FOR SYSTEM_TIME ALL" if has_history else ""
        before = ["SET SESSION system_versioning_insert_history = 1"] if has_history else []
        names = ",".join(identifier(column.name) for column in columns)
        # Generated columns may depend on the zone. One with daylight saving time would confuse two hours.
        is_fixed = generated and self.variables["time_zone"][0] in "+-"
        zone = assignments({"time_zone": self.variables["time_zone"]}) if is_fixed else []
        before += zone
        values = ", ".join(column.as_literal for column in columns) or "''"
        select = f"SELECT {values} FROM {table.name}{every}{row_order(column.name for column in columns)}"
        rows = source.stream([*zone, f"SET SESSION net_write_timeout = {_LONG_SECONDS}", select])
        head = f"INSERT INTO {identifier(table.name.name)} ({names}) VALUES "
        pending, done = list[str](), 0
        for statements, count in inserts(head, rows, int(self.variables["max_allowed_packet"])):
            pending += statements
            done += count
            if len(pending) >= _ROUND_STATEMENTS or sum(map(len, pending)) > _ROUND_BYTES:
                self.run(*before, *pending)
                pending = []
                progress(done)
        if pending:
            self.run(*before, *pending)
        outcome = f"{done} rows restored and verified"
        if table.is_versioned:
            outcome += ", with history" if has_history else ", WITHOUT history, which cannot be inserted"
        if not self._compare(source, table.name, (columns, generated), every):
            outcome += "; stored generated columns were computed again, and have OTHER VALUES"
        return outcome

    def _compare(self, source: Client, table: Name, groups: Sequence[Sequence[Column]], every: str) -> bool:
        """Compare the copy with its source, by one checksum for each of the two groups of columns.

        Raise DifferenceError if the copied columns differ, and return whether the generated columns match.
        `every` is the clause that includes the history, or empty.
        """
        values = (
            "".join(f", IFNULL(CRC32({column.exact}), '')" for column in group) or ", ''" for group in groups
        )
        select = (
            "SELECT COUNT(*)"
            + "".join(f", SUM(CRC32(CONCAT_WS(','{expression})))" for expression in values)
            + " FROM"
        )
        copy = Name(self._database, table.name)
        ((rows, checksum, generated),) = source.query(f"{select} {table}{every}", None)
        (found,) = self._cluster.anywhere(
            f"SET SESSION wsrep_sync_wait = 1; {select} {copy}{every}", _LONG_SECONDS
        )
        if found[:2] != [rows, checksum]:
            message = (
                f"{copy} differs from the backup: it has {found[0]} rows with checksum {found[1]} instead of"
                f" {rows} with {checksum}; did a client write to it?"
            )
            raise DifferenceError(message)
        return found[2] == generated


def _name_of(member: Client) -> str:
    with suppress(SqlError):
        return member.value("SELECT @@wsrep_node_name")
    return "-"


def _columns(source: Client, table: Table) -> tuple[list[Column], list[Column], list[Column]]:
    """Return the plain, history and stored generated columns.

    Transaction IDs are left out: they are per server.
    """
    found = source.query(
        "SELECT table_schema, table_name, column_name, data_type, is_generated, generation_expression, extra"
        f" FROM information_schema.columns WHERE table_schema = {literal(table.name.database)}"
        f" AND table_name = {literal(table.name.name)} ORDER BY ordinal_position",
        None,
    )
    own = [row[2:] for row in found if Name(*row[:2]) == table.name]
    period = [Column(*row[:2]) for row in own if row[3] in ("ROW START", "ROW END")]
    if table.is_versioned and not period:
        period = [Column("row_start", "timestamp"), Column("row_end", "timestamp")]
    stored = [Column(*row[:2]) for row in own if row[2] == "NEVER"]
    generated = [Column(*row[:2]) for row in own if "STORED" in row[4] and Column(*row[:2]) not in period]
    return stored, [column for column in period if column.kind == "timestamp"], generated
