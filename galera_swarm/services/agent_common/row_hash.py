"""The checksum of a table's rows, for the checks and replication. Backups store a CRC32 of their own."""

from collections.abc import Iterable

from galera_swarm.services.agent_common.quoting import identifier

#: The endings of the data types whose values can be too long for string functions (max_allowed_packet).
LONG_TYPES = ("text", "blob", "json", "geometry", "point", "linestring", "polygon", "collection")


def hashed_value(column: str, data_type: str) -> str:
    """Return an expression that stands for a column's value, and distinguishes NULL from text."""
    name = identifier(column)
    if data_type.endswith(LONG_TYPES):
        return f"IFNULL(MD5({name}), 'NULL')"
    if data_type in ("float", "double"):  # its bits: notations differ, and a FLOAT's has only six digits
        return f"IFNULL(HEX(ST_AsBinary(POINT({name} + 0e0, 0))), 'NULL')"
    return f"QUOTE(CAST({name} AS BINARY))"


def sum_of_rows(values: Iterable[str]) -> str:
    """Return an expression that adds up the hashes of all rows. `values` are results of `hashed_value`.

    The order of the rows does not matter, and duplicates do not cancel out.
    """
    row = ", ".join(values) or "''"
    return f"IFNULL(SUM(CAST(CONV(LEFT(MD5(CONCAT_WS(',', {row})), 16), 16, 10) AS UNSIGNED)), 0)"
