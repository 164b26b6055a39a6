"""Judges whether the cluster can replicate a source's tables, and words the fixes. No I/O.

checks_catalog.py reads the `Schema`, whose fields map each problem to the names of the objects that have it.
A `Shape` has the facts about a table that the SQL of its fix needs.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from galera_swarm.services.agent_common.failed_check import FailedCheck
from galera_swarm.services.agent_common.masking import printable

from . import checks_statements as statements
from .checks_catalog import Schema
from .checks_rules import listed
from .checks_statements import Shape

#: What cannot be replicated, and its fix on the source: a statement for each table, or a pattern that only
#: the table's owner can complete. `{}` stands for the table.
FEATURES: dict[str, tuple[str, str | Callable[[Shape], str]]] = {
    "no primary key": ("Tables without a primary key", statements.add_primary_key),
    "cached sequence": ("Sequences with a cache, which Galera refuses", "ALTER SEQUENCE {} NOCACHE"),
    "transaction history": (
        "Tables versioned by transaction ids, which mean nothing on another server",
        statements.drop_history,
    ),
    "encryption": ("Encrypted tables, for which the cluster has no keys", "ALTER TABLE {} ENCRYPTED=NO"),
    "functional index": (
        "Tables with a functional or multi-valued index",
        "ALTER TABLE … DROP INDEX …, and index a generated column instead",
    ),
    "parser": ("Tables with a full-text parser such as ngram", "ALTER TABLE … DROP INDEX …"),
    "page compression": ("Tables with MySQL's page compression", "ALTER TABLE {} COMPRESSION=''"),
    "required generated column": (
        "Tables with a generated column that is NOT NULL or in the primary key",
        "ALTER TABLE … MODIFY … AS (…) NULL",
    ),
    "required invisible column": (
        "Tables with an invisible NOT NULL column without a default",
        "ALTER TABLE … ALTER COLUMN … SET DEFAULT …",
    ),
    "srid": (
        "Tables with an SRID column, on which MariaDB would calculate as on a plane",
        "ALTER TABLE … MODIFY … without SRID",
    ),
}
_ON_GALERA = (
    "On a Galera source, a plain ALTER TABLE can make the nodes differ: see"
    " docs/how-to/schema-changes.md#add-a-primary-key and docs/how-to/import-data.md#convert-tables-to-innodb"
)
_OTHER_TYPES = {"json": "LONGTEXT", "geomcollection": "GEOMETRY"}


def schema_findings(schema: Schema, *, is_stack: bool = False) -> Iterator[FailedCheck]:
    """Yield one finding for each kind of problem, however many tables have it."""
    for engine, names in sorted(schema.engines.items()):
        yield _rebuild(schema, f"Tables with {engine} instead of InnoDB", names, statements.to_innodb)
    for feature, names in sorted(schema.features.items()):
        # A source that is a galera-swarm cluster already runs with such a table, so its standby may too.
        is_accepted = is_stack and feature == "no primary key"
        yield replace(_of_feature(schema, feature, names), is_warning=is_accepted)
    for kind, names in sorted(schema.types.items()):
        fix = f"ALTER TABLE … MODIFY … {_OTHER_TYPES.get(kind, 'LONGBLOB')}"
        yield _refusal(f"Columns of type {kind.upper()}, which does not replicate to the cluster", names, fix)
    for function, names in sorted(schema.functions.items()):
        yield FailedCheck(
            f"The cluster lacks the function {function.upper()}, which these views, defaults, generated"
            f" columns or constraints use: {listed(names)}. Rewrite or drop them on the source."
        )
    for collation, names in sorted(schema.collations.items()):
        fixes = (
            statements.convert_table(schema.shapes[name])
            if name in schema.shapes
            else statements.convert_database(name)
            for name in names
        )
        yield FailedCheck(
            f"The cluster lacks the collation {collation} of {listed(names)}. Choose a newer database.image,"
            f" or run on the source:{_lines(fixes)}"
        )
    for database, names in sorted(schema.outside.items()):
        yield FailedCheck(
            f"Foreign keys or views refer to the database {listed([database])}, which is not replicated:"
            f" {listed(names)}. Add it to database.replicateFrom.databases, or drop these on the source."
        )
    yield from _account_findings(schema)


def _account_findings(schema: Schema) -> Iterator[FailedCheck]:
    for role, names in sorted(schema.displaced.items()):
        yield FailedCheck(
            f"The cluster has no roles, so these would run as the account {listed([role])}@% instead of the"
            f" role of that name: {listed(names)}. Give them another DEFINER, or rename the account."
        )
    if schema.roles:
        yield FailedCheck(
            "Accounts get the privileges of these roles directly, and SET ROLE fails on the cluster:"
            f" {listed(name.removesuffix('@%') for name in schema.roles)}. Remove it from your applications.",
            is_warning=True,
        )
    for definer, names in sorted(schema.definers.items()):
        yield FailedCheck(
            f"The definer {listed([definer])} is not copied, so these will fail on the cluster:"
            f" {listed(names)}. Declare the account in database.users, or give them another DEFINER.",
            is_warning=True,
        )
    for definer, names in sorted(schema.unprivileged.items()):
        yield FailedCheck(
            f"The definer {listed([definer])} lacks TRIGGER or EVENT on the cluster, so these will fail after"
            f" the cutover, and so will the writes that fire them: {listed(names)}. Give them another"
            " DEFINER, or add the privilege in database.users.",
            is_warning=True,
        )
    if schema.bound_accounts:
        yield FailedCheck(
            f"These accounts are limited to certain hosts: {listed(schema.bound_accounts)}. Members see"
            " the load balancer's address, not the client's. On the source, run for each that clients use:"
            " RENAME USER … TO …@'%';",
            is_warning=True,
        )


def _of_feature(schema: Schema, feature: str, names: list[str]) -> FailedCheck:
    what, fix = FEATURES[feature]
    if feature == "encryption" and schema.is_mysql:
        fix = "ALTER TABLE {} ENCRYPTION='N'"
    if isinstance(fix, str):
        if "{}" not in fix:
            return _refusal(what, names, fix)
        fixes = (f"{fix.format(schema.shapes[name].name)};" for name in names)
        return FailedCheck(f"{what}: {listed(names)}. On the source, run:{_lines(fixes)}")
    if feature == "no primary key":
        return _rebuild(schema, what, names, fix)
    deletions = _lines(fix(schema.shapes[name]) for name in names)
    return FailedCheck(
        f"{what}: {listed(names)}. On the source, run this, which deletes the history:{deletions}"
    )


def _rebuild(schema: Schema, what: str, names: list[str], fix: Callable[[Shape], str]) -> FailedCheck:
    """Return the finding for tables that need InnoDB or a key. Versioned ones must be replaced."""
    text = f"{what}: {listed(names)}."
    if schema.is_galera:
        return FailedCheck(f"{text} {_ON_GALERA}")
    if versioned := [name for name in names if schema.shapes[name].is_versioned]:
        text += (
            f" Replace these system-versioned ones with InnoDB tables that have a key: {listed(versioned)}."
        )
    fixes = _lines(fix(schema.shapes[name]) for name in names if not schema.shapes[name].is_versioned)
    return FailedCheck(f"{text} On the source, run:{fixes}" if fixes else text)


def _lines(fixes: Iterable[str]) -> str:
    return "".join(f"\n{printable(statement)}" for statement in sorted(set(fixes)))


def _refusal(what: str, names: list[str], fix: str) -> FailedCheck:
    return FailedCheck(f"{what}: {listed(names)}. On the source, run for each: {fix};")
