"""Splits a table into ranges of its primary key, for comparing and for copying its rows."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from galera_swarm.services.agent_common.quoting import identifier

from .checksums import Table
from .sql import Connection, rows

#: Types whose order is that of their literals. A table with another key, or none, is one range.
_ORDERED = ("int", "decimal", "char", "binary", "date", "datetime", "timestamp", "uuid")


def next_range(reader: Connection, table: Table, after: str, size: int) -> tuple[str, str]:
    """Return the condition for about `size` rows after a key, and the key that ends them.

    A key is the SQL literals of its value. It is empty before the table's first row and after its last.
    """
    if not table.has_snapshot or not (key := list(_key(reader, table))):
        return "TRUE", ""
    condition = _bound(key, after, is_end=False) if after else "TRUE"
    order = ", ".join(part.name + " DESC" * part.is_reversed for part in key)
    literals = ", ".join(f"CAST({part.literal} AS CHAR)" for part in key)
    ordered = f"SELECT {literals} FROM {table.name} WHERE {condition} ORDER BY {order}"
    last = "".join(", ".join(row) for row in rows(reader, f"{ordered} LIMIT 1 OFFSET {size}"))
    if last in ("", after):
        return condition, ""
    return f"{condition} AND {_bound(key, last, is_end=True)}", last


class _KeyPart(NamedTuple):
    name: str
    literal: str
    is_reversed: bool


def _key(reader: Connection, table: Table) -> Iterator[_KeyPart]:
    """Yield the primary key's columns, up to the first that cannot bound a range. No literal has a comma."""
    types = {column.name: column.type for column in table.columns}
    index = rows(reader, f"SHOW INDEX FROM {table.name} WHERE Key_name = 'PRIMARY'")
    for column, direction, _, prefix in (row[4:8] for row in index):
        name, kind = identifier(column), types.get(column, "")
        if prefix or not kind.endswith(_ORDERED):
            return
        as_hex = f"CONCAT('_', CHARSET({name}), ' x', QUOTE(HEX({name})))"
        literal = as_hex if kind.endswith(("char", "binary")) else f"QUOTE({name})"
        yield _KeyPart(name, literal, is_reversed=direction != index[0][5])


def _bound(key: Sequence[_KeyPart], literals: str, *, is_end: bool) -> str:
    """Return the rows after a key, or up to and including it. MariaDB uses no index for (a, b) > (1, 2)."""
    pairs, condition = list(zip(key, literals.split(", "), strict=False)), ""
    for part, value in reversed(pairs):
        compared = f"{part.name} {'>' if part.is_reversed == is_end else '<'}"
        if condition:
            condition = f"({compared} {value} OR {part.name} = {value} AND {condition})"
        else:
            condition = f"{compared}{'=' * is_end} {value}"
    return condition
