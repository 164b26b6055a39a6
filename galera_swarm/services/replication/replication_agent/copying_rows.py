"""Turns a source table's rows into INSERT statements and runs them on a member, for the copy (copying.py).

Both sessions use the character set `binary`, so no value is converted on its way. A column's `role` is
empty, VIRTUAL or STORED (generated), or ROW START or ROW END (system versioning). It `is_long` if its values
may be too long for the server's string functions, and `is_numbered` if it is an ENUM or SET that is copied by
number.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from pymysql.constants import ER

from galera_swarm.services.agent_common.exact import row_order
from galera_swarm.services.agent_common.masking import presentable
from galera_swarm.services.agent_common.quoting import identifier

from .catalog import END_OF_TIME, Column, Table
from .errors import ReplicationError, SqlError
from .server import Server
from .wire import fields, warning_count

#: Limits of one transaction. Flow control counts transactions, so they also bound a member's lag.
_BATCH_BYTES, _BATCH_ROWS = 1 << 20, 5000
#: A larger row is sent in pieces, while no further row is read.
_LARGE_BYTES = 4 << 20
_ATTEMPTS = 20
#: The rows were accepted once, whatever their session had set for that. unique_checks stays on: with both
#: checks off, InnoDB locks an empty table for a bulk insert. Annotations would log every row twice.
_LOADING = (
    "SET NAMES binary, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', foreign_key_checks = 0,"
    " unique_checks = 1, check_constraint_checks = 0, binlog_annotate_row_events = 0, max_statement_time = 0,"
    " sql_notes = 0, max_error_count = 65535, lc_messages = 'en_US', character_set_results = utf8mb4,"
    " wait_timeout = 31536000"
)
_HISTORY = "system_versioning_insert_history"
_OF_A_COLUMN = re.compile(r"[Cc]olumn (?:'(.*)'|`.*`\.`(.*)`) (?:at row|cannot be null)", re.DOTALL)

#: The literals of the short columns, then the bytes of each long one.
Row = Sequence[memoryview | None]


@dataclass(frozen=True)
class Batch:
    """Either rows as SQL, or one large row. size: of what the source sent."""

    table: Table
    size: int
    values: bytes = b""
    large: Row = ()


def copied_columns(table: Table) -> tuple[list[Column], list[Column]]:
    """Return the short columns, which the source formats, and the long ones, which it sends as they are."""
    columns = [column for column in table.columns if column.role not in ("VIRTUAL", "STORED")]
    return [column for column in columns if not column.is_long], [
        column for column in columns if column.is_long
    ]


def select_rows(table: Table, member: Server) -> str:
    """Return the query for `batches`."""
    short, long = copied_columns(table)
    end, is_local = END_OF_TIME[member.version >= (11, 5)], computes_local_times(table)
    literals = ", ',', ".join(
        _instant(column) if is_local and column.kind == "timestamp" else column.as_literal(end)
        for column in short
    )
    values = [f"CONCAT({literals})" if short else "''", *(identifier(column.name) for column in long)]
    order = row_order(column.name for column in table.columns)
    return f"SELECT {', '.join(values)} FROM {table.every_row}{order}"


def computes_local_times(table: Table) -> bool:
    """Return whether a generated column may depend on the time zone.

    Such rows are loaded in the cluster's zone.
    """
    has_instants = any(column.kind == "timestamp" for column in table.columns)
    return (
        has_instants and not table.is_versioned and any(column.role == "STORED" for column in table.columns)
    )


def _instant(column: Column) -> str:
    """Return an expression like `as_literal`, but with the same meaning in every time zone."""
    seconds = f"UNIX_TIMESTAMP({identifier(column.name)})"
    return f"IF({seconds} > 0, CONCAT('FROM_UNIXTIME(', {seconds}, ')'), {column.as_literal('')})"


def needs_order(table: Table) -> bool:
    """Return whether its rows have to be loaded one after the other."""
    return bool(row_order(column.name for column in table.columns))


def check_table(table: Table, member: Server, *, is_frozen: bool = False) -> None:
    """Raises ReplicationError if its rows cannot be copied exactly. is_frozen: they have been read."""
    if table.engine != "InnoDB" and not is_frozen:
        problem = f"has no consistent snapshot (engine {table.engine or 'unknown'}); convert it to InnoDB"
    elif any(column.role == "ROW END" and column.kind != "timestamp" for column in table.columns):
        problem = "is versioned by transaction IDs, which mean nothing on another server; use timestamps"
    elif table.is_versioned and not _takes_history(member):
        problem = "has a history, which needs MariaDB 10.11 and secure_timestamp=NO in the cluster"
    else:
        return
    message = f"table {table.name} {problem}"
    raise ReplicationError(message)


def _takes_history(member: Server) -> bool:
    return _HISTORY in member.variables and member.variables["secure_timestamp"] in ("NO", "SUPER")


def batches(table: Table, rows: Iterable[bytes], packet: int) -> Iterator[Batch]:
    """Split `rows`, the raw packets of the result of `select_rows`, into batches.

    `packet` is the member's max_allowed_packet. In a row, each value begins with its length: one byte below
    0xFB, or 0xFC and two bytes, or a longer form. 0xFB stands for NULL.
    """
    limit, large = min(_BATCH_BYTES, packet // 4), min(_LARGE_BYTES, packet // 4)
    is_formatted = not copied_columns(table)[1]
    pending: list[bytes] = []
    size = 0
    for row in rows:
        if is_formatted and (first := row[0]) != 0xFB and first <= 0xFC:
            pending.append(row[3:] if first == 0xFC else row[1:])  # as `fields`, in a fraction of its time
        elif (values := fields(row))[0] is None:
            message = f"a row of {table.name} exceeds the source's max_allowed_packet; raise it there"
            raise ReplicationError(message)
        elif len(row) > large:
            yield Batch(table, len(row), large=values)
            continue
        else:
            pending.append(_joined(values[0], map(_quoted, values[1:])))
        size += len(row)
        if size >= limit or len(pending) == _BATCH_ROWS:
            yield Batch(table, size, b"),(".join(pending))
            pending, size = [], 0
    if pending:
        yield Batch(table, size, b"),(".join(pending))


def _quoted(value: memoryview | None) -> bytes:
    if value is None:
        return b"NULL"
    return b"'%b'" % bytes(value).replace(b"\\", b"\\\\").replace(b"'", b"\\'")


def _joined(short: memoryview | None, long: Iterable[bytes]) -> bytes:
    return b",".join([short, *long] if short else long)


class Loader:
    """One session that inserts batches, each as a transaction."""

    def __init__(self, member: Server) -> None:
        self._member = member
        self.packet = int(member.variables["max_allowed_packet"])
        self._in_local_time = (
            f"SET STATEMENT time_zone = {member.literal(member.variables['time_zone'])} FOR "
        )
        member.rows(_LOADING + (f", {_HISTORY} = 1" if _takes_history(member) else ""))

    def load(self, batch: Batch) -> None:
        """Load the rows. Raises ReplicationError unless every value is stored unchanged."""
        short, long = copied_columns(batch.table)
        names = ",".join(identifier(column.name) for column in (*short, *long))
        try:
            values = self._send_in_pieces(batch) if batch.large else batch.values
            prefix = self._in_local_time if computes_local_times(batch.table) else ""
            head = f"{prefix}INSERT INTO {batch.table.name} ({names}) VALUES "
            self._insert(b"%b(%b)" % (head.encode(), values))
            if warning_count(self._member):
                _check_warnings(batch.table, [text for _, _, text in self._member.rows("SHOW WARNINGS")])
            if batch.large:
                self._member.rows("SET " + ", ".join(f"@v{n} = NULL" for n in range(len(batch.large))))
        except SqlError as exc:
            message = f"cannot load rows into {batch.table.name}: {exc}"
            raise SqlError(message, exc.code) from exc

    def _insert(self, statement: bytes) -> None:
        """Inserts with retries, since loaders can deadlock on the gaps of a unique index."""
        for left in reversed(range(_ATTEMPTS)):
            try:
                self._member.rows(statement)
            except SqlError as exc:
                if not left or exc.code not in (ER.LOCK_DEADLOCK, ER.LOCK_WAIT_TIMEOUT):
                    raise
            else:
                return

    def _send_in_pieces(self, batch: Batch) -> bytes:
        """Sends a row through variables, so that only each raw value has to fit into max_allowed_packet."""
        piece, variables = min(_LARGE_BYTES, self.packet // 4), []
        for number, value in enumerate(batch.large[1:]):
            variables.append(variable := b"@v%d" % number)
            if value is not None and len(value) > self.packet:
                message = (
                    f"a value in {batch.table.name} has {len(value)} bytes; raise max_allowed_packet"
                    f" ({self.packet}) in database.myCnf"
                )
                raise ReplicationError(message)
            self._member.rows(b"SET %b = %b" % (variable, _quoted(value and value[:piece])))
            for at in range(piece, len(value or b""), piece):
                more = _quoted(value and value[at : at + piece])
                self._member.rows(b"SET %b = CONCAT(%b, %b)" % (variable, variable, more))
        return _joined(batch.large[0], variables)


def _check_warnings(table: Table, warnings: Iterable[str]) -> None:
    """Raise ReplicationError if a load has changed a value.

    A strict sql_mode would also refuse an ENUM's error value, and what a generated column warns of.
    """
    harmless = {
        column.name for column in table.columns if column.is_numbered or column.role in ("VIRTUAL", "STORED")
    }
    for text in warnings:
        if (found := _OF_A_COLUMN.search(text)) and (found[1] or found[2]) not in harmless:
            message = (
                f"the cluster cannot store a value of {table.name} as it is ({presentable(text)});"
                " correct the value or the column's type on the source"
            )
            raise ReplicationError(message)
