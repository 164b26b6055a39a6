"""Reads the replication source's definitions and creates them on a member, for the copy (copying.py).

A `Catalog` lists the databases and their objects. An `Item` is an object's kind, as in SHOW CREATE, and its
name; a database's name has an empty second part. `Zones` maps the source's time zones to the cluster's.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from galera_swarm.services.agent_common.engines import with_innodb
from galera_swarm.services.agent_common.exact import exact_defaults, in_cluster_zone
from galera_swarm.services.agent_common.quoting import identifier

from .catalog import Catalog, Item, Name, read_catalog
from .errors import ReplicationError, SqlError
from .server import Server
from .zones import ADOPT_ZONE, Zones

_NO_SUCH_TABLE, _UNKNOWN_COLLATION, _EVENT_IN_THE_PAST = 1146, 1273, 1588
#: For the literals of a program, if the member lacks the collation of MySQL 8's clients (utf8mb4_0900_ai_ci).
_NEAREST = "utf8mb4_unicode_520_ci"
#: What a definition depends on, unless it has a setting of its own.
_PLAIN = {
    "sql_mode": "NO_ENGINE_SUBSTITUTION,ALLOW_INVALID_DATES",
    "time_zone": "+00:00",
    "character_set_client": "utf8mb4",
    "collation_connection": "utf8mb4_general_ci",
}
#: With MariaDB's own map, `CHARSET=utf8mb4` of an older source would mean another collation from 11.5 on.
_CREATING = {
    "foreign_key_checks": "0",
    "max_statement_time": "0",
    "wait_timeout": "31536000",
    "explicit_defaults_for_timestamp": "1",
    "character_set_collations": "''",
}
_DEFINER = re.compile(rb"""\A(CREATE (?:ALGORITHM=\w+ )?)DEFINER=(?:`[^`]*`|"[^"]*"|@)+ """)
# Group 1 is the text up to ON COMPLETION, outside quotes, and group 2 is [NOT] PRESERVE. The status follows.
_EVENT_STATUS = re.compile(
    rb"""((?:`[^`]*`|"[^"]*"|'[^']*'|[^`"'])*? ON COMPLETION )"""
    rb"((?:NOT )?PRESERVE) (?:EN|DIS)ABLE(?: ON \w+)?"
)


@dataclass(frozen=True, kw_only=True)
class Definition:
    """An object's CREATE statement.

    text: in the character set of its settings. database_collation: the one when it was created.
    afterwards: the statements that follow it, which set a sequence's value.
    """

    item: Item
    text: bytes
    settings: dict[str, str] = field(default_factory=dict)
    database_collation: str = ""
    afterwards: Sequence[str] = ()


def read_definitions(source: Server, catalog: Catalog, zones: Zones | None = None) -> list[Definition]:
    """Reads the databases' and then the objects' definitions. The session's results stay unconverted."""
    source.rows("SET SESSION sql_quote_show_create = 1")
    databases = [Item("DATABASE", Name(database, "")) for database in catalog.databases]
    definitions = [_read(source, item) for item in (*databases, *catalog.items)]
    source.rows("SET SESSION character_set_results = binary, sql_mode = ''")
    for definition in definitions:
        if zones and (zone := definition.settings.get("time_zone")):
            definition.settings["time_zone"] = zones.on_cluster(zone)
            if not definition.settings["time_zone"]:
                message = (
                    f"{definition.item} is scheduled in the source machine's time zone, "
                    "and would run at other times"
                    f" here. {ADOPT_ZONE}"
                )
                raise ReplicationError(message)
    return definitions


def _read(source: Server, item: Item) -> Definition:
    try:
        shown = _shown(source, item, "binary")
        if not item.name.name.isascii() and shown.get("character_set_client", b"utf8")[:4] != b"utf8":
            # Galera rewrites the statement with the name in UTF-8, which the other members would misread.
            shown = _shown(source, item, "utf8mb4") | {"character_set_client": b"utf8mb4"}
        afterwards = _sequence_value(source, item.name) if item.kind == "SEQUENCE" else []
        text = next(value for key, value in shown.items() if key.startswith(("Create ", "SQL Original")))
        if item.kind == "TABLE" and source.is_mysql:
            text = with_innodb(for_mariadb(text))
        elif item.kind == "TABLE":
            text = with_innodb(_with_exact_defaults(source, item.name, text))
    except SqlError as exc:
        message = f"cannot read the definition of {item} ({exc}); repair or drop it on the source"
        raise SqlError(message, exc.code) from exc
    if not text:
        message = f"the source hides the definition of {item}; grant SELECT ON *.* to the replication account"
        raise ReplicationError(message)
    return Definition(
        item=item,
        text=text,
        settings={key: value.decode() for key, value in shown.items() if key in _PLAIN},
        database_collation=shown.get("Database Collation", b"").decode(),
        afterwards=afterwards,
    )


def _shown(source: Server, item: Item, charset: str) -> dict[str, bytes]:
    """Return an object's row of SHOW CREATE.

    Before MariaDB 11.4, SHOW CREATE PACKAGE is parsed only in Oracle mode.
    """
    mode = "ORACLE" if item.kind.startswith("PACKAGE") else "NO_DIR_IN_CREATE"
    source.rows(f"SET SESSION character_set_results = {charset}, sql_mode = {mode}")
    (shown,) = source.records(
        f"SHOW CREATE {item.kind} {item.name if item.name.name else identifier(item.name[0])}"
    )
    return {key: value.encode() if isinstance(value, str) else value for key, value in shown.items()}


def _sequence_value(source: Server, name: Name) -> list[str]:
    ((value, cycles),) = source.rows(f"SELECT next_not_cached_value, cycle_count FROM {name}")
    return [f"DO SETVAL({name}, {int(value)}, 0, {int(cycles)})"]


def _with_exact_defaults(source: Server, table: Name, text: bytes) -> bytes:
    def ask(statement: str) -> list[str]:
        return [row[0].decode() for row in source.rows(statement)]

    return exact_defaults(text.decode(errors="surrogateescape"), str(table), ask).encode(
        errors="surrogateescape"
    )


def for_mariadb(table: bytes) -> bytes:
    """Translate MySQL's definition of a table.

    MariaDB skips MySQL 8's versioned comments, which would show a column or enforce a constraint.
    """
    table = re.sub(rb",\n  CONSTRAINT [^\n]* /\*!80016 NOT ENFORCED \*/(?=,?\n)", b"", table)
    return re.sub(rb" /\*!80023 INVISIBLE \*/(?=( COMMENT '[^\n]*')?,?\n)", b" INVISIBLE", table)


def disabled(event: bytes, *, preserve: bool = False) -> bytes:
    """Return the result of SHOW CREATE EVENT, with the status DISABLE."""
    found = _EVENT_STATUS.match(event)
    if found is None:
        message = "the definition of an event has no status; drop the event on the source"
        raise ReplicationError(message)
    return found[1] + (b"PRESERVE" if preserve else found[2]) + b" DISABLE" + event[found.end() :]


class Builder:
    """Creates definitions on a member, in a session of its own."""

    def __init__(self, member: Server, definitions: Sequence[Definition]) -> None:
        self._member, self._definitions = member, definitions
        known = [f"{name} = {value}" for name, value in _CREATING.items() if name in member.variables]
        member.rows(f"SET SESSION {', '.join(known)}")

    def before_rows(self) -> None:
        """Creates all but the triggers. Those are tested, so that none fails after hours of copying."""
        for definition in self._of("DATABASE"):
            self._member.rows(f"DROP DATABASE IF EXISTS {identifier(definition.item.name.database)}")
        for definition in self._of("DATABASE", "SEQUENCE", "TABLE", "PROCEDURE", "PACKAGE", "PACKAGE BODY"):
            self._create(definition)
        self._create_functions_and_views()
        for definition in self._of("EVENT"):
            self._create_event(definition)
        for definition in self._of("TRIGGER"):
            self._create(definition)
            self._member.rows(f"DROP TRIGGER {definition.item.name}")

    def after_rows(self, catalog: Catalog) -> None:
        """Creates the triggers. Raises ReplicationError unless the member then has the whole catalog."""
        for definition in self._of("TRIGGER"):
            self._create(definition)
        if missing := set(catalog.items) - set(read_catalog(self._member, catalog.databases).items):
            message = (
                f"{min(missing)} did not arrive under its name; create it again on the source, from a client"
                " that uses utf8mb4"
            )
            raise ReplicationError(message)

    def _of(self, *kinds: str) -> list[Definition]:
        return [
            definition for kind in kinds for definition in self._definitions if definition.item.kind == kind
        ]

    def _create_functions_and_views(self) -> None:
        """Create the functions and views, retrying those that fail.

        A view fails until the views and functions that it uses exist, and so do their definers.

        So all are created as this session's own first, and get their definers in the opposite order.
        """
        waiting, created = self._of("FUNCTION", "VIEW"), []
        while waiting:
            failed = []
            for definition in waiting:
                try:
                    self._create(replace(definition, text=_DEFINER.sub(rb"\1", definition.text)))
                    created.append(definition)
                except SqlError as exc:
                    failed.append((definition, exc))
            if len(failed) == len(waiting):
                raise min((exc for _, exc in failed), key=lambda exc: exc.code == _NO_SUCH_TABLE)
            waiting = [definition for definition, _ in failed]
        for definition in reversed(created):
            self._create(
                replace(definition, text=b"CREATE OR REPLACE" + definition.text.removeprefix(b"CREATE"))
            )

    def _create_event(self, event: Definition) -> None:
        """Create an event, disabled.

        Without PRESERVE, the server drops at once an event whose time has passed.
        """
        if _EVENT_IN_THE_PAST in self._create(replace(event, text=disabled(event.text))):
            self._create(replace(event, text=disabled(event.text, preserve=True)))

    def _create(self, definition: Definition) -> list[int]:
        """Creates one object, and returns the codes of the warnings."""
        member, database = self._member, identifier(definition.item.name.database)
        try:
            usual = ""
            if definition.item.kind != "DATABASE":
                member.rows(f"USE {database}")
                usual = member.value("SELECT @@collation_database")
            differs = definition.database_collation not in ("", usual)
            if differs:
                member.rows(f"ALTER DATABASE {database} COLLATE {identifier(definition.database_collation)}")
            warnings = self._execute(definition)
            if differs:
                member.rows(f"ALTER DATABASE {database} COLLATE {usual}")
            for statement in definition.afterwards:
                member.rows(statement)
        except SqlError as exc:
            if exc.is_disconnect:
                raise
            message = (
                f"cannot create {definition.item} ({exc}); "
                "change or drop it on the source, or add what it needs to"
                " database.replicateFrom.databases"
            )
            raise SqlError(message, exc.code) from exc
        return warnings

    def _execute(self, definition: Definition) -> list[int]:
        try:
            self._set(_PLAIN | definition.settings)
            has_times = definition.item.kind == "TABLE" and b"timestamp" in definition.text.lower()
            self._member.rows(self._in_cluster_zone(definition.text) if has_times else definition.text)
            return [code for _, code, _ in self._member.rows("SHOW WARNINGS")]
        finally:
            if self._member.connection.open:
                self._set(_PLAIN)

    def _in_cluster_zone(self, table: bytes) -> bytes:
        text = in_cluster_zone(
            table.decode(errors="surrogateescape"), lambda expression: [self._member.value(expression)]
        )
        return text.encode(errors="surrogateescape")

    def _set(self, settings: dict[str, str]) -> None:
        # MySQL's name for what MariaDB does by default.
        modes = [mode for mode in settings["sql_mode"].split(",") if mode != "TIME_TRUNCATE_FRACTIONAL"]
        values = settings | {"sql_mode": ",".join(modes)}
        try:
            self._member.rows(f"SET SESSION {', '.join(f'{name} = %s' for name in values)}", *values.values())
        except SqlError as exc:
            if exc.code != _UNKNOWN_COLLATION or settings["collation_connection"] == _NEAREST:
                raise
            self._set(settings | {"collation_connection": _NEAREST})
