"""The privileges that the replication account needs on the source.

The source is the server that the cluster replicates from. `Grants` is the account's parsed SHOW GRANTS:
`privileges`, each on a `target` (GLOBAL, a database, or an object with a `name`), and MySQL's partial revokes
(`revoked`).
"""

from collections.abc import Collection, Sequence

from .grants import ALL, GLOBAL, Grants

#: With `replicateFrom.databases`, these suffice on those databases, with SELECT on `mysql` too.
_READ = ("SELECT", "SHOW VIEW", "TRIGGER", "EVENT")
#: Other privileges that serve instead: older names, and SUPER where it still implies the privilege.
_INSTEAD = {
    "BINLOG MONITOR": ("REPLICATION CLIENT",),
    "SLAVE MONITOR": ("REPLICATION CLIENT", "REPLICA MONITOR"),
    "SYSTEM_VARIABLES_ADMIN": ("SUPER",),
    "CONNECTION_ADMIN": ("SUPER",),
}


def to_replicate(*, is_mysql: bool) -> tuple[str, ...]:
    """Return the privileges for the check, the copy, the accounts and replication."""
    monitor = ("REPLICATION CLIENT",) if is_mysql else ("BINLOG MONITOR", "SLAVE MONITOR")
    return (*_READ, "RELOAD", "PROCESS", "REPLICATION SLAVE", *monitor)


def to_cut_over(*, is_mysql: bool) -> tuple[str, ...]:
    """Return the privileges to make the source read-only for good, and to close every account's sessions."""
    if is_mysql:
        return ("SYSTEM_VARIABLES_ADMIN", "CONNECTION_ADMIN", "SYSTEM_USER")
    return ("READ_ONLY ADMIN", "CONNECTION ADMIN", "SUPER", "CREATE USER")


def to_release_tables(*, is_mysql: bool) -> tuple[str, ...]:
    """Return the privileges to unlock each table once it has been read (snapshot.allow_releasing)."""
    return () if is_mysql else ("BINLOG ADMIN",)


def grant_statement(privileges: Sequence[str], account: str) -> str:
    """Return a global GRANT. `account` is already quoted."""
    return f"GRANT {', '.join(privileges)} ON *.* TO {account}"


def missing(needed: Sequence[str], held: Grants, wanted: Collection[str]) -> list[str]:
    """Return the privileges in `needed` that the account lacks.

    `wanted` names the replicated databases, or is empty for all.
    """
    everywhere = {grant.privilege for grant in held.privileges if grant.target == GLOBAL}

    def is_held_on(database: str, privilege: str) -> bool:
        return any(
            grant.privilege in (privilege, ALL) and not grant.target.name and grant.target.covers(database)
            for grant in held.privileges
        )

    def is_held(privilege: str) -> bool:
        databases = [*wanted, "mysql"] if privilege == "SELECT" else wanted
        revoked = [grant.target.database for grant in held.revoked if grant.privilege == privilege]
        if any(not wanted or database in databases for database in revoked):
            return False
        if wanted and privilege in (*_READ, "LOCK TABLES"):
            return all(is_held_on(database, privilege) for database in databases)
        return not everywhere.isdisjoint((ALL, privilege, *_INSTEAD.get(privilege, ())))

    return [privilege for privilege in needed if not is_held(privilege)]
