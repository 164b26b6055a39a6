"""Accounts in MariaDB's terms: how they are translated from a source, and the SQL that changes one.

The replication agent copies its source's accounts with these (accounts.py). No I/O.
"""

import ipaddress
import re
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby

from galera_swarm.services.agent_common.quoting import identifier

from .grants import ALL, GLOBAL, GRANT_OPTION, Grant, Name, Target

READ_ONLY_ADMIN = Grant(GLOBAL, "READ_ONLY ADMIN")
#: Stands for that privilege while a cluster is read-only (services/supervisor/demotion.py).
DEMOTED = Grant(Target("galera-swarm-demoted"), "SHOW VIEW")
LIMITS = {
    "max_questions": "MAX_QUERIES_PER_HOUR",
    "max_updates": "MAX_UPDATES_PER_HOUR",
    "max_connections": "MAX_CONNECTIONS_PER_HOUR",
    "max_user_connections": "MAX_USER_CONNECTIONS",
    "max_statement_time": "MAX_STATEMENT_TIME",
}

_ON_TABLES = {
    "SELECT", "INSERT", "UPDATE", "DELETE", "CREATE", "DROP", "REFERENCES", "INDEX", "ALTER", "CREATE VIEW",
    "SHOW VIEW", "TRIGGER", "DELETE HISTORY",
}  # fmt: skip
_ON_ROUTINES = {"EXECUTE", "ALTER ROUTINE", "SHOW CREATE ROUTINE"}
_ON_DATABASES = (
    _ON_TABLES | _ON_ROUTINES | {"CREATE TEMPORARY TABLES", "LOCK TABLES", "CREATE ROUTINE", "EVENT"}
)
_EQUIVALENTS = {
    "REPLICATION CLIENT": ("BINLOG MONITOR", "SLAVE MONITOR"),
    "BINLOG_ADMIN": ("BINLOG ADMIN",),
    "CONNECTION_ADMIN": ("CONNECTION ADMIN",),
    "REPLICATION_SLAVE_ADMIN": ("REPLICATION SLAVE ADMIN",),
    "SET_ANY_DEFINER": ("SET USER",),
    "SET_USER_ID": ("SET USER",),
    "SHOW_ROUTINE": ("SHOW CREATE ROUTINE",),
}
#: What SUPER includes in MySQL, and in MariaDB before 11.0.
_OF_SUPER = (
    "SUPER", "SET USER", "FEDERATED ADMIN", "CONNECTION ADMIN", "REPLICATION SLAVE ADMIN", "BINLOG ADMIN",
    "BINLOG REPLAY", "SLAVE MONITOR", "BINLOG MONITOR", "REPLICATION MASTER ADMIN",
)  # fmt: skip


@dataclass(frozen=True, kw_only=True)
class Credentials:
    """What CREATE USER sets.

    methods: plugin and hash of each way to log in. tls: NONE, SSL or X509, or else keywords and their values.
    limits: in the order of LIMITS. lifetime: the password's, in days; 0 is unlimited, -1 the default.
    """

    methods: tuple[tuple[str, str], ...] = field(default=(), repr=False)
    tls: tuple[tuple[str, str], ...] = (("NONE", ""),)
    limits: tuple[float, ...] = (0,) * len(LIMITS)
    lifetime: int = -1
    is_locked: bool = False
    is_expired: bool = False


#: Of the account that stands in for a role (accounts_roles.py). No password is known to have this hash.
STAND_IN = Credentials(methods=(("mysql_native_password", "*" + "0" * 40),), is_locked=True)


@dataclass(frozen=True, kw_only=True)
class Account:
    """A user, or a role if it has no host. roles: the names of those that it holds directly."""

    user: str
    host: str = ""
    credentials: Credentials = Credentials()
    privileges: frozenset[Grant] = frozenset()
    roles: frozenset[str] = frozenset()

    @property
    def name(self) -> str:
        """Return `user@host`; a role has no `@host`."""
        return shown((self.user, self.host))

    @property
    def quoted(self) -> str:
        """Return the name, quoted for SQL."""
        return "@".join(identifier(part) for part in (self.user, self.host) if part)


def shown(name: Name) -> str:
    """Return the name as it appears in messages and in the agent's state."""
    return "@".join(name) if name[1] else name[0]


def mariadb_host(host: str) -> str:
    """Convert MySQL's `10.0.0.0/8` to `10.0.0.0/255.0.0.0`."""
    try:
        return ipaddress.IPv4Network(host).with_netmask if re.search(r"/\d+$", host) else host or "%"
    except ValueError:
        return host


def is_host_name(host: str) -> bool:
    """Return whether only name resolution, which is off on members, could match the host."""
    return host != "localhost" and ":" not in host and re.search("[a-z]", host, re.IGNORECASE) is not None


def translated(grants: Collection[Grant], known: Collection[str], *, split_super: bool) -> frozenset[Grant]:
    """Return the single privileges, under MariaDB's names, that the member knows (`known`).

    With `split_super`, SUPER is expanded into the privileges that it includes on the source.
    """

    def privileges_of(grant: Grant) -> Collection[str]:
        if grant.privilege == ALL:
            if grant.target == GLOBAL:
                return set(known) - {GRANT_OPTION}
            return _ON_ROUTINES if grant.target.kind else _ON_TABLES if grant.target.name else _ON_DATABASES
        if grant.privilege == "SUPER" and split_super:
            return _OF_SUPER
        return _EQUIVALENTS.get(grant.privilege, (grant.privilege,))

    return frozenset(
        replace(grant, privilege=name) for grant in grants for name in privileges_of(grant) if name in known
    )


def creation(account: Account, literal: Callable[[object], str]) -> str:
    """Return the statement that creates the account without privileges."""
    return f"CREATE USER {account.quoted} {_clauses(account.credentials, literal)}"


def created(account: Account) -> Account:
    """Return the account as `creation` leaves it."""
    credentials = replace(account.credentials, is_expired=False)
    return Account(user=account.user, host=account.host, credentials=credentials)


def changes(old: Account, new: Account, literal: Callable[[object], str]) -> Iterator[str]:
    """Yield the statements that turn the old account into the new; none if they are equal."""
    who = new.quoted
    if old.credentials != new.credentials:
        yield f"ALTER USER {who} {_clauses(new.credentials, literal)}"
        if new.credentials.is_expired:
            yield f"ALTER USER {who} PASSWORD EXPIRE"
    revoked = old.privileges - new.privileges
    for target, privileges in _by_target(revoked):
        yield f"REVOKE {privileges} ON {target} FROM {who}"
    # Revoking a privilege on a table revokes it on the table's columns too.
    touched = {grant.target for grant in revoked if grant.target.name}
    granted = {grant for grant in new.privileges if grant not in old.privileges or grant.target in touched}
    for target, privileges in _by_target(granted):
        yield f"GRANT {privileges} ON {target} TO {who}"


def _by_target(grants: Collection[Grant]) -> Iterator[tuple[Target, str]]:
    for target, group in groupby(sorted(grants), lambda grant: grant.target):
        parts = (
            f"{privilege.privilege} ({identifier(privilege.column)})"
            if privilege.column
            else privilege.privilege
            for privilege in group
        )
        yield target, ", ".join(parts)


def _clauses(credentials: Credentials, literal: Callable[[object], str]) -> str:
    def pairs(items: Sequence[tuple[str, str]], between: str) -> list[str]:
        return [f"{word} {between}{literal(value)}" if value else word for word, value in items]

    methods = " OR ".join(pairs(credentials.methods, "USING "))
    limits = " ".join(
        f"{word} {value:f}".rstrip("0").rstrip(".")
        for word, value in zip(LIMITS.values(), credentials.limits, strict=True)
    )
    lifetime = {-1: "DEFAULT", 0: "NEVER"}.get(credentials.lifetime, f"INTERVAL {credentials.lifetime} DAY")
    return (
        f"IDENTIFIED VIA {methods} REQUIRE {' AND '.join(pairs(credentials.tls, ''))} WITH {limits}"
        f" ACCOUNT {'LOCK' if credentials.is_locked else 'UNLOCK'} PASSWORD EXPIRE {lifetime}"
    )
