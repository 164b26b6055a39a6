"""Reads the accounts of a MariaDB or MySQL server, so that accounts.py can copy them to the cluster.

The results are in MariaDB's terms. A `Name` is a user and a host, and `known` are the privileges that the
cluster's members can grant.
"""

import json
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from galera_swarm.services.agent_common.login import WRITER_ROLE
from galera_swarm.services.agent_common.quoting import identifier

from .accounts_model import (
    DEMOTED,
    LIMITS,
    READ_ONLY_ADMIN,
    STAND_IN,
    Account,
    Credentials,
    mariadb_host,
    shown,
    translated,
)
from .errors import SqlError
from .grants import GLOBAL, GRANT_OPTION, Grant, Grants, Name, read_grants
from .server import Server

_NO_SUCH_GRANT = 1141
_SYSTEM_USERS = ("", "mysql", "mariadb.sys", "debian-sys-maint", "rdsadmin", "PUBLIC", "swarm_monitoring")

Row = dict[str, Any]


@dataclass
class Listing:
    """A server's accounts by name.

    refused: why an account cannot be expressed in MariaDB.
    demoted: a read-only cluster revokes READ_ONLY ADMIN, which bypasses read_only, and grants the dummy
        DEMOTED to mark who gets it back. This maps each such account to those of the two that it holds now.
    """

    accounts: dict[str, Account] = field(default_factory=dict)
    refused: dict[str, str] = field(default_factory=dict)
    demoted: dict[str, frozenset[Grant]] = field(default_factory=dict)


def is_system(user: str) -> bool:
    """Return whether the account belongs to a server, a cloud or this product."""
    return user in _SYSTEM_USERS or user.startswith(("mysql.", "galera_swarm"))


def known_privileges(member: Server) -> frozenset[str]:
    """Return what the member can grant."""
    return frozenset(str(row[0]).upper() for row in member.rows("SHOW PRIVILEGES")) - {"USAGE", "PROXY"}


def read_mariadb(server: Server, known: Collection[str], *, split_super: bool = False) -> Listing:
    """Return all accounts but the system's. `known` are the member's privileges.

    split_super: expand SUPER into the privileges that it included before MariaDB 11.0.
    """
    details = {}
    if server.version >= (10, 4):
        listed = server.rows("SELECT User, Host, Priv FROM mysql.global_priv")
        details = {(_text(user), _text(host)): json.loads(text) for user, host, text in listed}
    found = Listing()
    for (user, host), row, grants in _users(
        server, lambda name: "@".join(map(identifier, filter(None, name)))
    ):
        privileges = translated(grants.privileges, known, split_super=split_super)
        if DEMOTED in privileges or (WRITER_ROLE, "") in grants.roles:
            # Up to 0.5.0, WRITER_ROLE was the mark. A demotion is no difference from the source.
            found.demoted[shown((user, host))] = privileges & {READ_ONLY_ADMIN, DEMOTED}
            privileges = privileges - {DEMOTED} | {READ_ONLY_ADMIN}
        found.accounts[shown((user, host))] = Account(
            user=user,
            host=host,
            credentials=_credentials(row | details.get((user, host), {}), row) if host else Credentials(),
            privileges=privileges,
            roles=frozenset(map(shown, grants.roles)),
        )
    return found


def read_mysql(server: Server, known: Collection[str]) -> Listing:
    """Return all accounts but the system's. Any account can be a role, and one without a login is no more."""
    mandatory = _mandatory_roles(server.variables.get("mandatory_roles", ""))
    found = Listing()
    for (user, host), row, grants in _users(server, lambda name: "@".join(map(identifier, name))):
        credentials = _credentials(row, row)
        is_role = credentials.is_locked and credentials.is_expired and not row["authentication_string"]
        account = Account(
            user=user,
            host=mariadb_host(host),
            credentials=STAND_IN if is_role else credentials,
            privileges=_mysql_privileges(row, grants, known, server.variables.get("partial_revokes") == "ON"),
            roles=frozenset(shown((role, mariadb_host(at))) for role, at in {*grants.roles, *mandatory}),
        )
        found.accounts[account.name] = account
        if grants.revoked:
            found.refused[account.name] = "it has partial revokes, which MariaDB lacks"
        elif "multi_factor_authentication" in (row.get("User_attributes") or ""):
            found.refused[account.name] = "it uses multifactor authentication, which MariaDB lacks"
    return found


def _mysql_privileges(row: Row, grants: Grants, known: Collection[str], is_literal: bool) -> frozenset[Grant]:
    """Return a MySQL account's own privileges.

    `is_literal` is set with partial_revokes, where MySQL has no wildcards in database names.
    """
    privileges = translated(grants.privileges, known, split_super=True)
    if row["Grant_priv"] != "Y":  # it may have the option for dynamic privileges only
        privileges -= {Grant(GLOBAL, GRANT_OPTION)}
    if is_literal:
        privileges = frozenset(
            privilege if privilege.target.name else _without_wildcards(privilege) for privilege in privileges
        )
    return privileges


def _without_wildcards(grant: Grant) -> Grant:
    database = grant.target.database.replace("_", r"\_").replace("%", r"\%")
    return replace(grant, target=replace(grant.target, database=database))


def _mandatory_roles(text: str) -> set[Name]:
    parts = (entry.partition("@") for entry in text.split(",") if entry.strip())
    return {(user.strip(" `'\""), host.strip(" `'\"") or "%") for user, _, host in parts}


def _users(server: Server, quoted: Callable[[Name], str]) -> Iterator[tuple[Name, Row, Grants]]:
    for record in server.records("SELECT * FROM mysql.user"):
        row = {key: _text(value) if isinstance(value, bytes) else value for key, value in record.items()}
        name = row["User"], row["Host"]
        if is_system(name[0]):
            continue
        try:
            lines = [_text(line) for (line,) in server.rows(f"SHOW GRANTS FOR {quoted(name)}")]
        except SqlError as exc:
            if exc.code != _NO_SUCH_GRANT:  # dropped meanwhile, or ignored by the server
                raise
        else:
            yield name, row, read_grants(lines, name)


def _credentials(details: Row, row: Row) -> Credentials:
    """Read the credentials in a `row` of mysql.user.

    `details` is that row, overlaid with what only MariaDB's mysql.global_priv has.
    """
    methods = [method or details for method in details.get("auth_or", [{}])]
    specified = [(word, row[column]) for word, column in _TLS.items() if row[column]]
    tls = {"": "NONE", "ANY": "SSL", "X509": "X509"}.get(row["ssl_type"] or "")
    lifetime = details.get("password_lifetime")
    return Credentials(
        methods=tuple(
            (
                method.get("plugin") or "mysql_native_password",
                method.get("authentication_string") or method.get("Password") or "",
            )
            for method in methods
        ),
        tls=((tls or "SSL", ""),) if tls or not specified else tuple(specified),
        limits=tuple(float(row.get(column) or 0) for column in LIMITS),
        lifetime=-1 if lifetime is None else int(lifetime),
        is_locked=details.get("account_locked") in ("Y", True),
        is_expired=row.get("password_expired") == "Y" or details.get("password_last_changed") == 0,
    )


_TLS = {"CIPHER": "ssl_cipher", "ISSUER": "x509_issuer", "SUBJECT": "x509_subject"}


def _text(value: object) -> str:
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)
