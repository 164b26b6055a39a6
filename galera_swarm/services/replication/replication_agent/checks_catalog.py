"""Reads what the checks need to know about the source's databases. Each query covers all tables at once.

The source is the server that the cluster is to replicate from. checks_schema.py turns the `Schema` into
errors and warnings. `wanted` names the databases to replicate, or is empty for all.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from galera_swarm.services.agent_common.quoting import identifier

from .accounts import copyable
from .accounts_model import STAND_IN, Account
from .accounts_reading import known_privileges, read_mariadb
from .accounts_roles import IS_ROLE, ROLE
from .catalog import Name
from .checks_facts import TYPES, UNREADABLE, Cluster, readable
from .checks_statements import Shape
from .errors import SqlError
from .frozen import convertible
from .grants import ALL
from .server import SYSTEM_DATABASES, Server, user_databases
from .statements import words

_CACHING = "SELECT 1 FROM {}.{} WHERE cache_size > 0 AND increment <> 0"
_BY_TRANSACTION = (
    "SELECT 1 FROM information_schema.columns WHERE table_schema = %s AND table_name = %s"
    " AND generation_expression = 'ROW END' AND data_type = 'bigint'"
)
_WITH_DEFINERS = {"views": "table", "routines": "routine", "triggers": "trigger", "events": "event"}
_ROLES = "SELECT CONCAT(User, '@%') FROM mysql.user WHERE Host = ''"
_NEED_COLUMNS = ("no primary key", "transaction history")
_FULLTEXT = "index_type = 'FULLTEXT'"
#: Views of information_schema, and the condition that finds each feature.
_OF_MYSQL = {
    "functional index": ("statistics", "column_name IS NULL"),
    "page compression": ("tables", "create_options LIKE '%COMPRESSION=%'"),
    "required generated column": ("columns", "generation_expression <> '' AND is_nullable = 'NO'"),
    "required invisible column": (
        "columns",
        "extra = 'INVISIBLE' AND is_nullable = 'NO' AND column_default IS NULL",
    ),
    "srid": ("columns", "srs_id <> 0"),
}
#: Views of information_schema with expressions: the database's column, the name and expression, a condition.
_EXPRESSIONS = (
    ("columns", "table_schema", "table_name, column_default", "extra LIKE 'DEFAULT_GENERATED%'"),
    ("columns", "table_schema", "table_name, generation_expression", "generation_expression <> ''"),
    ("check_constraints", "constraint_schema", "constraint_name, check_clause", "TRUE"),
    ("views", "table_schema", "table_name, view_definition", "TRUE"),
)


#: Names of objects, such as `shop.orders`, by something that they have in common.
Uses = dict[str, list[str]]


@dataclass(frozen=True, kw_only=True)
class Schema:
    """The replicated databases.

    types, collations, functions: only those that the cluster lacks. features: see checks_schema.FEATURES.
    outside: by the database that they refer to, which is not replicated.
    definers: by an account that the cluster will lack.
    displaced: by a definer that is a role, and whose stand-in's name belongs to another account.
    roles: the source's, by the names of their stand-ins (accounts_roles.py).
    unprivileged: triggers and events, by a definer that exists on the cluster but may not run them.
    bound_accounts: copied users that may connect only from certain addresses.
    shapes: the tables, by their names in the other fields.
    """

    engines: Uses = field(default_factory=dict)
    types: Uses = field(default_factory=dict)
    collations: Uses = field(default_factory=dict)
    functions: Uses = field(default_factory=dict)
    features: Uses = field(default_factory=dict)
    outside: Uses = field(default_factory=dict)
    definers: Uses = field(default_factory=dict)
    displaced: Uses = field(default_factory=dict)
    roles: list[str] = field(default_factory=list)
    unprivileged: Uses = field(default_factory=dict)
    bound_accounts: list[str] = field(default_factory=list)
    shapes: dict[str, Shape] = field(default_factory=dict)
    is_mysql: bool = False
    is_galera: bool = False


def read_schema(source: Server, member: Server, wanted: Sequence[str], cluster: Cluster) -> Schema:
    """Reads the replicated databases, as far as the account may see them."""
    variables, databases = source.variables, user_databases(source, wanted)
    is_galera = variables.get("wsrep_provider", "") not in ("", "none") and variables.get("wsrep_on") != "OFF"
    schema = Schema(is_mysql=source.is_mysql, is_galera=is_galera)
    if databases:
        reader = _Reader(source, databases, cluster, schema)
        reader.tables()
        reader.references()
        present = read_mariadb(member, known_privileges(member)).accounts
        reader.accounts(member, wanted, present)
        reader.unprivileged_definers(present)
        if source.is_mysql and source.version >= (8,):
            reader.mysql_features()
        reader.shapes()
    return schema


def occupied(member: Server) -> set[str]:
    """Return the member's databases that contain a table, a view, a routine or an event."""
    query = (
        "SELECT DISTINCT CAST(table_schema AS BINARY) FROM information_schema.tables"
        " UNION SELECT CAST(db AS BINARY) FROM mysql.proc UNION SELECT CAST(db AS BINARY) FROM mysql.event"
    )
    return {bytes(name).decode() for (name,) in member.rows(query)}


class _Reader:
    """Fills a Schema. Each method queries the source for one kind of problem."""

    def __init__(self, source: Server, databases: Sequence[str], cluster: Cluster, schema: Schema) -> None:
        self.source, self.databases, self.cluster, self.schema = source, set(databases), cluster, schema

    def rows(self, view: str, database: str, columns: str, condition: str = "TRUE") -> list[tuple[Any, ...]]:
        """Return the rows of a view of information_schema, which start with the column `database`."""
        listed = ", ".join(map(self.source.literal, sorted(self.databases)))
        query = f"SELECT {database}, {columns} FROM information_schema.{view}"
        found = self.source.rows(f"{query} WHERE {database} IN ({listed}) AND ({condition})")
        return [row for row in found if row[0] in self.databases]  # MariaDB compares without case

    def collation(self, collation: str | None, name: str) -> None:
        if collation and collation.replace("utf8_", "utf8mb3_") not in self.cluster.collations:
            _add(self.schema.collations, collation, name)

    def tables(self) -> None:
        schema, cluster = self.schema, self.cluster
        for database, collation in self.rows("schemata", "schema_name", "default_collation_name"):
            self.collation(collation, database)
        tables, converted = set(), convertible(self.source, sorted(self.databases))
        columns = "table_name, table_type, engine, table_collation, create_options"
        for database, table, kind, engine, collation, options in self.rows("tables", "table_schema", columns):
            name = _named(database, table)
            if kind in ("VIEW", "TEMPORARY"):
                continue
            schema.shapes[name] = Shape(name=Name(database, table), is_versioned=kind == "SYSTEM VERSIONED")
            self.collation(collation, name)
            if engine != "InnoDB" and Name(database, table) not in converted:
                _add(schema.engines, engine or "an unavailable engine", name)
            options = (options or "").upper().replace("`", "").replace("'", "").replace('"', "")
            if "ENCRYPTION=Y" in options or ("ENCRYPTED=YES" in options and not cluster.can_encrypt):
                _add(schema.features, "encryption", name)
            if kind == "SYSTEM VERSIONED" and self.source.rows(_BY_TRANSACTION, database, table):
                _add(schema.features, "transaction history", name)
            if kind != "SEQUENCE":
                tables.add((database, table))
            elif readable(self.source, _CACHING.format(identifier(database), identifier(table))):
                _add(schema.features, "cached sequence", name)
        self.columns(tables)

    def columns(self, tables: set[tuple[str, str]]) -> None:
        schema, cluster, keyless = self.schema, self.cluster, set(tables)
        types, collations = (
            ", ".join(map(self.source.literal, ["", *sorted(known)]))
            for known in (cluster.types, cluster.collations)
        )
        for database, table, column, key, kind, collation in self.rows(
            "columns",
            "table_schema",
            "table_name, column_name, column_key, data_type, collation_name",
            f"column_key = 'PRI' OR data_type NOT IN ({types}) OR collation_name NOT IN ({collations})",
        ):
            if (database, table) in tables:
                self.collation(collation, _named(database, table))
                if key == "PRI":  # also a unique key without NULL, which serves as the primary key
                    keyless.discard((database, table))
                if kind not in cluster.types:
                    _add(schema.types, kind, f"{database}.{table}.{column}")
        for database, table in sorted(keyless):
            _add(schema.features, "no primary key", _named(database, table))

    def shapes(self) -> None:
        """Reads the columns of the tables that need a key, or that must lose their history."""
        names = [name for key in _NEED_COLUMNS for name in self.schema.features.get(key, ())]
        shapes = {self.schema.shapes[name].name: self.schema.shapes[name] for name in names}
        if not shapes:
            return
        among = f"table_name IN ({', '.join(self.source.literal(name.name) for name in shapes)})"
        for database, table, column, extra, expression in self.rows(
            "columns", "table_schema", "table_name, column_name, extra, generation_expression", among
        ):
            if shape := shapes.get(Name(database, table)):
                shape.columns.append(column)
                shape.counter = column if "auto_increment" in extra else shape.counter
                shape.period += [column] if expression in ("ROW START", "ROW END") else []
        expressions = "table_name, CONCAT_WS(' ', partition_expression, subpartition_expression)"
        for database, table, expression in self.rows("partitions", "table_schema", expressions, among):
            if shape := shapes.get(Name(database, table)):
                used = set(re.findall("`(?:[^`]|``)+`", expression.casefold()))
                shape.partitioned_by = [name for name in shape.columns if identifier(name).casefold() in used]

    def references(self) -> None:
        """Record the foreign keys and views that refer to databases which are not replicated."""
        others = set(user_databases(self.source, ())) - self.databases
        if not others:
            return
        for database, table, other in self.rows(
            "referential_constraints", "constraint_schema", "table_name, unique_constraint_schema"
        ):
            if other not in self.databases and other not in SYSTEM_DATABASES:
                _add(self.schema.outside, other, _named(database, table))
        for database, view, query in self.rows("views", "table_schema", "table_name, view_definition"):
            for other in sorted(others):
                if f"{identifier(other)}.`" in (query or ""):
                    _add(self.schema.outside, other, f"{database}.{view}")

    def accounts(self, member: Server, wanted: Sequence[str], present: Mapping[str, Account]) -> None:
        """Record the copied accounts that are bound to a host, and the definers that are not copied."""
        try:
            copied = copyable(self.source, member, wanted)[0]
        except SqlError as exc:
            if exc.code not in UNREADABLE:
                raise
            return
        every = member.rows("SELECT CONCAT(User, '@', Host) FROM mysql.global_priv")
        accounts = {*copied, *(str(name) for (name,) in every)}
        roles = [name for name, account in copied.items() if account.credentials == STAND_IN]
        # A MariaDB source may be a stack, which has stand-ins of its own.
        real = roles if self.source.is_mysql else [name for (name,) in self.source.rows(_ROLES)]
        self.schema.roles.extend({*roles} & {*real})
        self.schema.bound_accounts.extend(
            name
            for name, account in copied.items()
            if name not in roles and f"{account.user}@%" not in accounts
        )
        stand_ins = {name for name in roles if present.get(name, copied[name]).credentials == STAND_IN}
        for view, prefix in _WITH_DEFINERS.items():
            columns = f"{prefix}_name, IF({IS_ROLE}, CONCAT({ROLE}, '@'), definer)"
            for database, name, definer in self.rows(view, f"{prefix}_schema", columns):
                if definer in accounts or f"{definer}%" in stand_ins:
                    continue
                is_displaced = definer.endswith("@") and f"{definer}%" in accounts
                uses = self.schema.displaced if is_displaced else self.schema.definers
                _add(uses, definer.removesuffix("@"), f"{database}.{name}")

    def unprivileged_definers(self, present: Mapping[str, Account]) -> None:
        """Record the triggers and events whose definer lacks the privilege for them.

        A declared user keeps its declared privileges. The usual list has neither TRIGGER nor EVENT.
        """
        for kind in ("trigger", "event"):
            for database, name, definer in self.rows(f"{kind}s", f"{kind}_schema", f"{kind}_name, definer"):
                if definer in present and not any(
                    privilege.privilege in (kind.upper(), ALL) and privilege.target.covers(database)
                    for privilege in present[definer].privileges
                ):
                    _add(self.schema.unprivileged, definer, f"{database}.{name}")

    def mysql_features(self) -> None:
        features = self.schema.features
        for feature, (view, condition) in _OF_MYSQL.items():
            for database, table in self.rows(view, "table_schema", "table_name", condition):
                _add(features, feature, _named(database, table))
        for database, table in set(self.rows("statistics", "table_schema", "table_name", _FULLTEXT)):
            shown = readable(self.source, f"SHOW CREATE TABLE {identifier(database)}.{identifier(table)}")
            if any("/*!50100 WITH PARSER " in row["Create Table"] for row in shown):
                _add(features, "parser", _named(database, table))
        for view, owner, columns, condition in _EXPRESSIONS:
            for database, name, expression in self.rows(view, owner, columns, condition):
                for function in called(expression or "", is_escaped=view != "views") - self.cluster.functions:
                    _add(self.schema.functions, function, f"{database}.{name}")


def called(expression: str | bytes, *, is_escaped: bool) -> set[str]:
    """Return the built-in functions in an expression as MySQL prints it.

    With `is_escaped`, the expression has backslash escapes, as inside a string.
    """
    text = expression.decode(errors="replace") if isinstance(expression, bytes) else expression
    tokens = list(words(re.sub(r"\\(.)", r"\1", text) if is_escaped else text))
    names = {word for word, following in pairwise(tokens) if following == "(" and word.isidentifier()}
    # MariaDB does not list its spatial functions.
    return {name for name in names if not name.startswith(("st_", "mbr")) and name not in TYPES.split()}


def _named(database: str, table: str) -> str:
    """Return DATABASE.TABLE, quoted if a dot in either part would make it ambiguous."""
    return str(Name(database, table)) if "." in database + table else f"{database}.{table}"


def _add(uses: Uses, key: str, name: str) -> None:
    uses.setdefault(key, []).append(name)
