"""Rules about the source's tables. Pure: they judge what checks_catalog has read."""

from collections.abc import Iterator
from dataclasses import replace

from .checks_catalog import Schema
from .checks_rules import Finding, listed

#: What cannot be replicated, and its fix on the source.
FEATURES = {
    "no primary key": (
        "Tables without a primary key",
        "ALTER TABLE … ADD PRIMARY KEY (…), or ADD COLUMN id BIGINT AUTO_INCREMENT PRIMARY KEY INVISIBLE",
    ),
    "cached sequence": ("Sequences with a cache, which Galera refuses", "ALTER SEQUENCE … NOCACHE"),
    "transaction history": (
        "Tables versioned by transaction ids, which mean nothing on another server",
        "ALTER TABLE … DROP SYSTEM VERSIONING, which deletes the history",
    ),
    "encryption": (
        "Encrypted tables, for which the cluster has no keys",
        "ALTER TABLE … ENCRYPTION='N' (MySQL) or ENCRYPTED=NO (MariaDB)",
    ),
    "functional index": (
        "Tables with a functional or multi-valued index",
        "ALTER TABLE … DROP INDEX …, and index a generated column instead",
    ),
    "parser": ("Tables with a full-text parser such as ngram", "ALTER TABLE … DROP INDEX …"),
    "page compression": ("Tables with MySQL's page compression", "ALTER TABLE … COMPRESSION=''"),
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
_OTHER_TYPES = {"json": "LONGTEXT", "geomcollection": "GEOMETRY"}


def schema_findings(schema: Schema, *, is_stack: bool = False) -> Iterator[Finding]:
    """One finding for each kind of problem, however many tables have it."""
    for engine, names in sorted(schema.engines.items()):
        yield _refusal(f"Tables with {engine} instead of InnoDB", names, "ALTER TABLE … ENGINE=InnoDB")
    for feature, names in sorted(schema.features.items()):
        # A source that is a galera-swarm cluster already runs with such a table, so its standby may too.
        is_accepted = is_stack and feature == "no primary key"
        yield replace(_refusal(FEATURES[feature][0], names, FEATURES[feature][1]), is_warning=is_accepted)
    for kind, names in sorted(schema.types.items()):
        fix = f"ALTER TABLE … MODIFY … {_OTHER_TYPES.get(kind, 'LONGBLOB')}"
        yield _refusal(f"Columns of type {kind.upper()}, which does not replicate to the cluster", names, fix)
    for function, names in sorted(schema.functions.items()):
        yield Finding(
            f"The cluster lacks the function {function.upper()}, which these views, defaults, generated"
            f" columns or constraints use: {listed(names)}. Rewrite or drop them on the source."
        )
    for collation, names in sorted(schema.collations.items()):
        yield Finding(
            f"The cluster lacks the collation {collation} of {listed(names)}. Choose a newer database.image,"
            " or run ALTER DATABASE … and ALTER TABLE … CONVERT TO with CHARACTER SET utf8mb4 COLLATE"
            " utf8mb4_unicode_520_ci on the source."
        )
    for database, names in sorted(schema.outside.items()):
        yield Finding(
            f"Foreign keys or views refer to the database {listed([database])}, which is not replicated:"
            f" {listed(names)}. Add it to database.replicateFrom.databases, or drop these on the source."
        )
    for definer, names in sorted(schema.definers.items()):
        yield Finding(
            f"The definer {listed([definer])} is not copied, so these will fail on the cluster:"
            f" {listed(names)}. Declare the account in database.users, or give them another DEFINER.",
            is_warning=True,
        )
    for definer, names in sorted(schema.unprivileged.items()):
        yield Finding(
            f"The definer {listed([definer])} lacks TRIGGER or EVENT on the cluster, so these will fail after"
            f" the cutover, and so will the writes that fire them: {listed(names)}. Give them another"
            " DEFINER, or add the privilege in database.users.",
            is_warning=True,
        )
    if schema.bound_accounts:
        yield Finding(
            f"These accounts are limited to certain hosts: {listed(schema.bound_accounts)}. Members see"
            " the load balancer's address, not the client's. On the source, run for each that clients use:"
            " RENAME USER … TO …@'%';",
            is_warning=True,
        )


def _refusal(what: str, names: list[str], fix: str) -> Finding:
    return Finding(f"{what}: {listed(names)}. On the source, run for each: {fix};")
