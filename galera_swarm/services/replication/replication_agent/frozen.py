"""Reads the source's MyISAM, Aria and MEMORY tables, which become InnoDB tables in the cluster.

A snapshot does not cover them. So a copy or a comparison reads them at once, while the source's writes are
locked out for the start of its snapshot. That pause grows with their size, which is therefore limited.
"""

from collections.abc import Callable, Sequence
from typing import Generic, TypeVar

from .catalog import Name, Table, read_catalog, rows_of
from .position import Position
from .server import Server
from .snapshot import Coordinates, locate_snapshot

ENGINES = ("MyISAM", "Aria", "MEMORY")
#: For all such tables together.
MOST_BYTES = 32 << 20

_Result = TypeVar("_Result")


def convertible(source: Server, databases: Sequence[str]) -> set[Name]:
    """Return the tables to convert: none if they are too large, or if each Galera node has its own rows."""
    select = (
        "SELECT table_schema, table_name, data_length FROM information_schema.tables"
        f" WHERE table_schema = %s AND table_type = 'BASE TABLE' AND engine IN {ENGINES}"
    )
    sizes = {
        Name(database, name): int(size or 0)
        for database in databases
        for name, size in rows_of(source, database, select)
    }
    is_galera = source.variables.get("wsrep_on") == "ON"
    return set() if is_galera or sum(sizes.values()) > MOST_BYTES else set(sizes)


class Frozen(Generic[_Result]):
    """What `read` returns for each such table at the position of a snapshot."""

    def __init__(self, read: Callable[[Server, Table], _Result]) -> None:
        self._read = read
        self._results: dict[Name, tuple[Table, _Result]] = {}

    def locate_snapshot(
        self, source: Server, databases: Sequence[str], only: Callable[[Name], bool]
    ) -> tuple[Position, Coordinates]:
        """Start a snapshot, and read the tables that `only` selects. Without any, MariaDB needs no lock."""
        names = sorted(filter(only, convertible(source, databases)))
        listed = read_catalog(source, sorted({name.database for name in names})).tables if names else {}

        def read_all(locker: Server) -> None:
            for table in filter(None, map(listed.get, names)):
                self._results[table.name] = table, self._read(locker, table)

        return locate_snapshot(source, databases, read_all if names else None)

    def get(self, table: Table) -> _Result | None:
        """Return the result; None if the table was not read, or had other columns then."""
        read = self._results.get(table.name)
        return read[1] if read and read[0].columns == table.columns else None
