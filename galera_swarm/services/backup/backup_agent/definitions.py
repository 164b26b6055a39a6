"""Reads the objects of a partial restore from a server on restored data, and adapts them to the copy.

A partial restore (extract.py) creates the copy, a new database in the running cluster. Programs are its
views, routines, triggers and events.
"""

import difflib
import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from galera_swarm.services.agent_common.exact import exact_defaults, exact_labels
from galera_swarm.services.agent_common.quoting import identifier, literal

from .errors import BackupError
from .relocation import (
    Name,
    OutsideError,
    Scope,
    disabled_event,
    relocate,
    relocate_table,
    sequences_of,
)
from .sql import Client, Rows

_SYSTEM = ("mysql", "sys", "information_schema", "performance_schema")
_NAMES = """SELECT schema_name, '' FROM information_schema.schemata;
    SELECT table_schema, table_name FROM information_schema.tables; SELECT db, name FROM mysql.proc;
    SELECT db, name FROM mysql.event"""
_SECONDS = 600


@dataclass(frozen=True, kw_only=True)
class Request:
    """What to restore: a whole database, or tables. into: the new database."""

    into: str
    database: str = ""
    tables: Sequence[Name] = ()

    @property
    def sources(self) -> list[str]:
        """Return the databases that it names."""
        return (
            [self.database] if self.database else list(dict.fromkeys(table.database for table in self.tables))
        )


def read_request(text: str, *, ignores_case: bool) -> Request:
    """Parse the JSON of operations/backup/extract.py. Each of its `tables` is a database and a name."""
    given = json.loads(text)

    def stored(name: str) -> str:
        return name.lower() if ignores_case else name

    tables = dict.fromkeys(Name(*map(stored, parts)) for parts in given["tables"])
    return Request(into=stored(given["into"]), database=stored(given["database"]), tables=list(tables))


@dataclass(frozen=True, kw_only=True)
class Definition:
    """An object's CREATE statement: `original` as restored, `text` for the copy, and its session settings."""

    kind: str
    name: Name
    original: str
    text: str = ""
    settings: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class Table:
    """A table or a sequence. size: in bytes. rows: an estimate."""

    name: Name
    text: str
    is_sequence: bool
    is_versioned: bool
    size: int
    rows: int


@dataclass(kw_only=True)
class Copy:
    """What to create. options: the database's. tables: sequences first. left_out: each with its reason."""

    options: str
    tables: list[Table] = field(default_factory=list)
    programs: list[Definition] = field(default_factory=list)
    left_out: list[tuple[Definition, str]] = field(default_factory=list)


def names_in(server: Client) -> Rows:
    """Return each database, and each table, view, routine and event in it."""
    return server.query(_NAMES, _SECONDS)


def table_definitions(server: Client, names: Sequence[Name]) -> dict[Name, str]:
    """Return the tables' exact definitions, with the defaults of TIMESTAMP columns in UTC."""
    session = "SET SESSION wsrep_sync_wait = 15, sql_quote_show_create = 1"

    def query(statement: str) -> list[str]:
        return [row[0] for row in server.query([statement], _SECONDS)]

    shown = list(server.stream([session, *(f"SHOW CREATE TABLE {name}" for name in names)]))
    return {
        name: exact_labels(exact_defaults(row[1], str(name), query), str(name), query)
        for name, row in zip(names, shown, strict=True)
    }


class Reader:
    """Reads definitions from a server on restored data. present: the running cluster's `names_in`."""

    def __init__(self, server: Client, request: Request, present: Rows, *, ignores_case: bool) -> None:
        self._server, self._request, self._ignores_case = server, request, ignores_case
        self._names = names_in(server)
        self._present = present

    def copy(self) -> Copy:
        """Plans the copy. Raises BackupError if a requested object did not exist or cannot be restored."""
        copy = Copy(options=self._options())
        listed = self._listed(self._request.sources)
        wanted = list(listed) if self._request.database else self._named(listed)
        views = [name for name in wanted if listed[name][0] == "VIEW"]
        definitions = self._tables([name for name in wanted if name not in views])
        for name in [name for name in definitions if listed[name][1] != "InnoDB"]:
            reason = f"the rows of {listed[name][1] or 'unreadable'} tables are in no backup"
            if not self._request.database:
                message = f"{name} cannot be restored: {reason}"
                raise BackupError(message)
            copy.left_out.append(
                (Definition(kind="table", name=name, original=definitions.pop(name)), reason)
            )
        used = {sequence for name, text in definitions.items() for sequence in sequences_of(name, text)}
        listed |= self._listed({sequence.database for sequence in used} - set(self._request.sources))
        definitions |= self._tables(sorted(used - set(definitions)))
        restored = {*definitions, *views}
        _check_unique(restored)
        for name in sorted(definitions, key=lambda name: (listed[name][0] != "SEQUENCE", name)):
            self._add_table(copy, name, definitions[name], listed[name], restored)
        self._add_programs(copy, views, restored)
        return copy

    def _options(self) -> str:
        found = self._server.query(
            "SELECT schema_name, default_collation_name FROM information_schema.schemata", _SECONDS
        )
        collations = {name: collation for name, collation in found if name not in _SYSTEM}
        for name in self._request.sources:
            if name in _SYSTEM:
                message = f"{name} is a system database, which only a restore of the whole cluster restores"
                raise BackupError(message)
            if name not in collations:
                message = (
                    f"there was no database {identifier(name)} at that moment{_similar(name, collations)}"
                )
                raise BackupError(message)
        return f"COLLATE {collations[self._request.sources[0]]}"

    def _of(self, databases: Iterable[str], select: str, rest: str = "") -> Rows:
        """Return the rows for the databases, matched by case.

        `select` starts and ends with the database column.
        """
        return [
            row
            for database in databases
            for row in self._server.query(f"{select} = {literal(database)} {rest}", _SECONDS)
            if row[0] == database
        ]

    def _listed(self, databases: Iterable[str]) -> dict[Name, list[str]]:
        """Return the type, engine, size and rows of each table, view and sequence."""
        select = """SELECT table_schema, table_name, table_type, IFNULL(engine, ''),
            IFNULL(data_length + index_length, 0), IFNULL(table_rows, 0)
            FROM information_schema.tables WHERE table_schema"""
        return {Name(*row[:2]): row[2:] for row in sorted(self._of(databases, select))}

    def _named(self, listed: Mapping[Name, object]) -> list[Name]:
        for name in self._request.tables:
            if name not in listed:
                others = [other.name for other in listed if other.database == name.database]
                message = (
                    f"there was no table {name} at that moment{_similar(name.name, others)};"
                    " `galera-swarm backups --find` shows when it was created or dropped"
                )
                raise BackupError(message)
        return list(self._request.tables)

    def _shown(self, objects: Sequence[tuple[str, Name]]) -> Rows:
        statements = (f"SHOW CREATE {kind} {name}" for kind, name in objects)
        return list(self._server.stream(["SET SESSION sql_quote_show_create = 1", *statements]))

    def _tables(self, names: Sequence[Name]) -> dict[Name, str]:
        return table_definitions(self._server, names)

    def _add_table(self, copy: Copy, name: Name, text: str, facts: list[str], restored: set[Name]) -> None:
        kind, _, size, rows = facts
        if kind == "SEQUENCE":
            text = self._shown([(kind, name)])[0][1]
        text, keys = relocate_table(name, text, self._request.into, restored)
        copy.tables.append(
            Table(
                name=name,
                text=text,
                is_sequence=kind == "SEQUENCE",
                is_versioned=kind == "SYSTEM VERSIONED",
                size=int(size),
                rows=int(rows),
            )
        )
        for parent, clause in keys:
            key = Definition(kind="foreign key of", name=name, original=f"ALTER TABLE {name} ADD {clause}")
            copy.left_out.append((key, f"it refers to {parent}, outside the copy"))

    def _add_programs(self, copy: Copy, views: Sequence[Name], restored: set[Name]) -> None:
        """Add the programs to the copy, or to `left_out` if they may reach outside it."""
        whole = [self._request.database] if self._request.database else []
        triggers = self._of(
            self._request.sources,
            "SELECT trigger_schema, trigger_name, event_object_table FROM information_schema.triggers"
            " WHERE trigger_schema",
            "ORDER BY action_order",
        )
        routines = self._of(whole, "SELECT db, name, type FROM mysql.proc WHERE db", "ORDER BY type, name")
        objects = [
            *((kind, Name(database, name)) for database, name, kind in routines),
            *(("VIEW", name) for name in views),
            *(("TRIGGER", Name(*row[:2])) for row in triggers if Name(row[0], row[2]) in restored),
            *(("EVENT", Name(*row)) for row in self._of(whole, "SELECT db, name FROM mysql.event WHERE db")),
        ]
        scope = self._scope(restored, [name for _, name in objects])
        for (kind, name), row in zip(objects, self._shown(objects), strict=True):
            # The columns of SHOW CREATE are in another order for each kind of object.
            mode, original = "" if kind == "VIEW" else row[1], row[{"VIEW": 1, "EVENT": 3}.get(kind, 2)]
            settings = {"sql_mode": mode, "collation_connection": row[-1 if kind == "VIEW" else -2]}
            if kind == "TRIGGER":
                settings["collation_connection"] = row[4]
            elif kind == "EVENT":
                settings["time_zone"] = row[2]
            try:
                if kind == "TRIGGER" and not whole:
                    message = "RENAME TABLE cannot move a table with triggers; --database restores them"
                    raise OutsideError(message)
                text = relocate(disabled_event(original, mode) if kind == "EVENT" else original, mode, scope)
            except OutsideError as exc:
                left_out = Definition(kind=kind.lower(), name=name, original=original, settings=settings)
                copy.left_out.append((left_out, str(exc)))
            else:
                copy.programs.append(
                    Definition(kind=kind.lower(), name=name, original=original, text=text, settings=settings)
                )

    def _scope(self, restored: set[Name], programs: Sequence[Name]) -> Scope:
        objects: dict[str, set[str]] = {}
        for database, name in [*map(tuple, self._names + self._present), *programs]:
            objects.setdefault(database, set()).add(name.lower())
        select = "SELECT table_schema, column_name FROM information_schema.columns WHERE table_schema"
        return Scope(
            target=self._request.into,
            sources=self._request.sources,
            restored=restored,
            objects=objects,
            columns={row[1].lower() for row in self._of(self._request.sources, select)},
            ignores_case=self._ignores_case,
        )


def _check_unique(names: Iterable[Name]) -> None:
    for name, count in Counter(qualified.name for qualified in names).items():
        if count > 1:
            message = f"two objects are called {identifier(name)}: restore them into different databases"
            raise BackupError(message)


def _similar(name: str, others: Iterable[str]) -> str:
    by_lower = {other.lower(): other for other in others}
    close = difflib.get_close_matches(name.lower(), by_lower, 1)
    return f" (there was {identifier(by_lower[close[0]])})" if close else ""
