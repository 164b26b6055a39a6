"""Lists the objects in a server's databases, and builds SQL for the exact values of their columns.

The replication agent uses these to copy its source's tables and to compare them with the cluster's.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.agent_common.row_hash import LONG_TYPES

from .server import Server

#: The end of a current row in a system-versioned table, before MariaDB 11.5 and since.
END_OF_TIME = ("2038-01-19 03:14:07.999999", "2106-02-07 06:28:15.999999")
_INTEGERS = ("tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year")
_PROGRAMS = (
    "SELECT routine_schema, routine_type, routine_name FROM information_schema.routines"
    " WHERE routine_schema = %s ORDER BY routine_type, routine_name",
    "SELECT trigger_schema, 'TRIGGER', trigger_name FROM information_schema.triggers"
    " WHERE trigger_schema = %s ORDER BY action_order, trigger_name",
    "SELECT event_schema, 'EVENT', event_name FROM information_schema.events WHERE event_schema = %s",
)


class Name(NamedTuple):
    """An object in a database."""

    database: str
    name: str

    def __str__(self) -> str:
        return f"{identifier(self.database)}.{identifier(self.name)}"


class Item(NamedTuple):
    """An object with its kind, as in SHOW CREATE."""

    kind: str
    name: Name

    def __str__(self) -> str:
        return f"{self.kind.lower()} {self.name if self.name.name else identifier(self.name.database)}"


@dataclass(frozen=True)
class Column:
    """A column. kind: data type. role: empty, VIRTUAL, STORED, ROW START or ROW END. declared: full type."""

    name: str
    kind: str
    role: str = ""
    declared: str = ""

    @property
    def is_long(self) -> bool:
        """Return whether a value can be too long for the server's string functions (max_allowed_packet)."""
        return self.kind.endswith(LONG_TYPES)

    @property
    def is_floating(self) -> bool:
        """Return whether it is a FLOAT or a DOUBLE."""
        return self.kind in ("float", "double")

    @property
    def is_numbered(self) -> bool:
        """Return whether it is an ENUM or SET that is copied by number, which keeps an ENUM's error value.

        A definition shows characters outside the Basic Multilingual Plane as `?`. Such a column is copied by
        label, so that the member notices a label that it lacks.
        """
        return self.kind in ("enum", "set") and "?" not in self.declared

    def as_literal(self, end_of_time: str) -> str:
        """Return an expression for its value as an SQL literal.

        `end_of_time` replaces the end of a current row in a system-versioned table.
        """
        name = identifier(self.name)
        if self.kind in _INTEGERS:
            return f"IFNULL({name} + 0, 'NULL')"
        if self.kind == "bit" or self.is_numbered:
            return f"IFNULL(CAST({name} AS UNSIGNED), 'NULL')"
        if self.is_floating:
            # By itself, a FLOAT is shown with six digits. Outside JSON, MySQL cuts a sum to 22 characters.
            return f"TRIM(LEADING '[' FROM TRIM(TRAILING ']' FROM JSON_ARRAY({name} + 0e0)))"
        if self.role == "ROW END":
            name = f"IF(CAST({name} AS CHAR) IN {END_OF_TIME}, '{end_of_time}', CAST({name} AS CHAR))"
        return quoted_bytes(name)


def quoted_bytes(value: str) -> str:
    """Return an expression for a literal with a value's bytes.

    MySQL's QUOTE would convert a binary string.
    """
    return f"CAST(QUOTE(CONVERT(CAST({value} AS BINARY) USING latin1)) AS BINARY)"


@dataclass(frozen=True, kw_only=True)
class Table:
    """A table. size: an estimate in bytes."""

    name: Name
    engine: str
    size: int
    columns: list[Column] = field(default_factory=list)

    @property
    def is_versioned(self) -> bool:
        """Return whether it keeps the history of its rows."""
        return any(column.role == "ROW END" for column in self.columns)

    @property
    def every_row(self) -> str:
        """Return what follows FROM: with the history, in the order of the primary key."""
        return f"{self.name}{' FOR SYSTEM_TIME ALL' if self.is_versioned else ''} USE INDEX ()"


@dataclass(frozen=True)
class Catalog:
    """The databases that exist, and their objects (`items`), with triggers in firing order."""

    databases: list[str]
    items: list[Item]
    tables: dict[Name, Table]


def read_catalog(server: Server, databases: Sequence[str]) -> Catalog:
    """Reads the objects' names; a database that does not exist is left out."""
    if "show_gipk_in_create_table_and_information_schema" in server.variables:
        server.rows("SET SESSION show_gipk_in_create_table_and_information_schema = 1")
    present = {name for (name,) in server.rows("SHOW DATABASES")}
    catalog = Catalog([database for database in databases if database in present], [], {})
    for database in catalog.databases:
        _add_tables(server, database, catalog)
        for select in _PROGRAMS:
            found = rows_of(server, database, select)
            catalog.items.extend(Item(kind, Name(database, name)) for kind, name in found)
    return catalog


def narrowed(server: Server, catalog: Catalog, names: Collection[Name]) -> Catalog:
    """Return only the objects with these names, and the triggers of such tables."""
    databases = [
        database for database in catalog.databases if any(name.database == database for name in names)
    ]
    select = (
        "SELECT trigger_schema, trigger_name, event_object_table FROM information_schema.triggers"
        " WHERE trigger_schema = %s"
    )
    triggers = {
        Item("TRIGGER", Name(database, trigger))
        for database in databases
        for trigger, table in rows_of(server, database, select)
        if Name(database, table) in names
    }
    items = [item for item in catalog.items if item.name in names or item in triggers]
    return Catalog(databases, items, {name: table for name, table in catalog.tables.items() if name in names})


def rows_of(server: Server, database: str, select: str) -> Iterator[list[Any]]:
    """Yield a query's rows for exactly one database.

    The first column is the database, which information_schema may compare without regard to case.
    """
    for row in server.rows(select, database):
        first, *rest = (
            value.decode(errors="replace") if isinstance(value, bytes) else value for value in row
        )
        if first == database:
            yield rest


def _add_tables(server: Server, database: str, catalog: Catalog) -> None:
    columns: dict[str, list[Column]] = {}
    select = (
        "SELECT table_schema, table_name, column_name, data_type, extra, generation_expression, column_type"
        " FROM information_schema.columns WHERE table_schema = %s ORDER BY ordinal_position"
    )
    for table, name, kind, extra, expression, declared in rows_of(server, database, select):
        role = next((kind for kind in ("VIRTUAL", "STORED") if f"{kind} GENERATED" in (extra or "")), "")
        role = expression if expression in ("ROW START", "ROW END") else role
        columns.setdefault(table, []).append(Column(name, kind, role, declared))
    select = (
        "SELECT table_schema, table_name, table_type, engine, data_length FROM information_schema.tables"
        " WHERE table_schema = %s AND table_type <> 'TEMPORARY' ORDER BY table_name"
    )
    for name, kind, engine, size in rows_of(server, database, select):
        item = Item(kind if kind in ("VIEW", "SEQUENCE") else "TABLE", Name(database, name))
        catalog.items.append(item)
        if item.kind != "TABLE":
            continue
        table = Table(name=item.name, engine=engine or "", size=int(size or 0), columns=columns.get(name, []))
        if kind == "SYSTEM VERSIONED" and not table.is_versioned:
            table.columns.append(Column("row_start", "timestamp", "ROW START"))
            table.columns.append(Column("row_end", "timestamp", "ROW END"))
        catalog.tables[item.name] = table
