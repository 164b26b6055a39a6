"""Finds a few primary keys of rows that differ between members, as examples for `check-consistency`.

To avoid fetching the table, it compares checksums of buckets of rows first, and then those buckets' rows.
"""

from collections.abc import Mapping
from typing import Any

from pymysql import MySQLError

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.checks.checks_agent.checksums import Table
from galera_swarm.services.checks.checks_agent.sql import Connection, rows

_SHOWN, _BUCKETS = 5, 16384


def sample_keys(readers: Mapping[str, Connection], table: Table) -> list[str]:
    """Return an SQL condition for each sample row. `readers` are the members' open snapshots.

    Empty without a primary key, or if DDL interferes.

    `table.query` is `SELECT count, checksum FROM table`, without a WHERE clause. Each reader has the
    savepoint `unlocked` from the start of its reads (`read_rows` in checksums.py). Rolling back to it
    releases the table for DDL. `key` is SQL for a row's primary key, as a list of literals.
    """

    def differing(expression: str, condition: str) -> list[Any]:
        """Group the matching rows by `expression`, and return its first values whose checksums differ."""
        query = f"SELECT {expression}, {table.query.removeprefix('SELECT ')} WHERE {condition} GROUP BY 1"
        found = [set(rows(reader, query)) for reader in readers.values()]
        return sorted({row[0] for row in set.union(*found) - found[0].intersection(*found)})[:_SHOWN]

    try:
        index = rows(next(iter(readers.values())), f"SHOW INDEX FROM {table.name} WHERE Key_name = 'PRIMARY'")
        names = [identifier(row[4]) for row in index]  # Column_name
        binary = {
            identifier(column.name)
            for column in table.columns
            if column.type.endswith(("binary", "blob", "bit"))
        }
        values = (f"CONCAT('0x', HEX({name}))" if name in binary else f"QUOTE({name})" for name in names)
        key = f"BINARY CONCAT_WS(', ', {', '.join(f'CONVERT({value} USING utf8mb4)' for value in values)})"
        bucket = f"CRC32({key}) MOD {_BUCKETS}"
        buckets = differing(bucket, "TRUE") if names else []
        keys = differing(key, f"{bucket} IN ({', '.join(map(str, buckets))})") if buckets else []
        for reader in readers.values():
            rows(reader, "ROLLBACK TO SAVEPOINT unlocked")  # fails if the snapshot was lost
    except MySQLError:
        return []
    return [f"({', '.join(names)}) = ({key.decode(errors='replace')})" for key in keys]
