"""Converts between declared grants and SHOW GRANTS, and plans the GRANT and REVOKE statements.

`DatabaseUser` applies the statements, and `status` compares the grants.
A declared grant has the form `{"on": "app.*", "privileges": ["SELECT"]}`.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from galera_swarm.services.agent_common.quoting import identifier

#: Privileges by the object that they apply to, in MariaDB's notation ("`app`.*").
Grants = Mapping[str, frozenset[str]]

#: A grant on this absent database marks accounts from which a read-only cluster has taken READ_ONLY ADMIN.
DEMOTED = "`galera-swarm-demoted`.*"
#: Up to 0.5.0, a role marked them.
_FORMER_MARK = "GRANT `galera_swarm_writer` "

_ON = re.compile(r"(?P<database>\*|[^.`*]+)\.(?P<table>\*|[^.`*]+)")
_PRIVILEGE = re.compile(r"[A-Z_]+( [A-Z_]+)*")
_SHOWN = re.compile(r"GRANT (?P<privileges>.+) ON (?P<on>\S+\.\S+) TO (?P<rest>.*)")
ALL, _OPTION = "ALL PRIVILEGES", "GRANT OPTION"
#: MariaDB accepts the first name, and shows the second.
_SYNONYMS = frozenset({"REPLICATION CLIENT", "BINLOG MONITOR"})
#: MySQL 8 lists these instead of ALL PRIVILEGES on *.*. Its dynamic privileges, such as BACKUP_ADMIN, follow
#: in a second line.
# fmt: off
_ALL_OF_MYSQL = frozenset({
    "ALTER", "ALTER ROUTINE", "CREATE", "CREATE ROLE", "CREATE ROUTINE", "CREATE TABLESPACE",
    "CREATE TEMPORARY TABLES", "CREATE USER", "CREATE VIEW", "DELETE", "DROP", "DROP ROLE", "EVENT",
    "EXECUTE", "FILE", "INDEX", "INSERT", "LOCK TABLES", "PROCESS", "REFERENCES", "RELOAD",
    "REPLICATION CLIENT", "REPLICATION SLAVE", "SELECT", "SHOW DATABASES", "SHOW VIEW", "SHUTDOWN", "SUPER",
    "TRIGGER", "UPDATE",
})
# fmt: on


def problem(grant: Mapping[str, Any]) -> str | None:
    """Return why a declared grant cannot be used, or None."""
    on = _ON.fullmatch(str(grant.get("on")))
    if on is None or (on["database"] == "*" and on["table"] != "*"):
        return f"{grant.get('on')!r} is not something to grant on: write app.*, app.orders or *.*"
    privileges = grant.get("privileges") or ()
    for privilege in privileges:
        if not _PRIVILEGE.fullmatch(str(privilege).upper()):
            return f"{privilege!r} is not a privilege: write such as SELECT, INSERT or ALL PRIVILEGES"
    return None if privileges else f"the grant on {grant['on']} names no privileges"


def declared(grants: Iterable[Mapping[str, Any]]) -> dict[str, frozenset[str]]:
    """Convert declared grants to MariaDB's notation. Grants on the same object are merged."""
    found: dict[str, frozenset[str]] = {}
    for grant in grants:
        on = _grant_object(str(grant["on"]))
        wanted = frozenset(_privilege(str(privilege)) for privilege in grant["privileges"])
        found[on] = _normalised(found.get(on, frozenset()) | wanted)
    return found


def shown(lines: Sequence[str]) -> dict[str, frozenset[str]]:
    """Parse the output of SHOW GRANTS, leaving out USAGE, which grants nothing."""
    found: dict[str, frozenset[str]] = {}
    for line in lines:
        match = _SHOWN.fullmatch(line.strip())
        if match is None:
            continue
        privileges = {_privilege(privilege) for privilege in match["privileges"].split(",")} - {"USAGE"}
        if " WITH GRANT OPTION" in match["rest"]:
            privileges.add("GRANT OPTION")
        if privileges:
            found[match["on"]] = found.get(match["on"], frozenset()) | privileges
    return {on: _collapse_all(privileges) for on, privileges in found.items()}


def is_demoted(lines: Sequence[str]) -> bool:
    """Return whether SHOW GRANTS says that the account regains READ_ONLY ADMIN once writes are allowed."""
    return DEMOTED in shown(lines) or any(line.startswith(_FORMER_MARK) for line in lines)


def beyond(grants: Grants, others: Grants) -> Grants:
    """Return the privileges of `grants` that `others` do not include."""
    found = {}
    for on, privileges in grants.items():
        held = others.get(on, frozenset())
        if held & _SYNONYMS:
            held |= _SYNONYMS
        if rest := (privileges & {_OPTION} if ALL in held else privileges) - held:
            found[on] = rest
    return found


def granting(grants: Grants) -> list[str]:
    """Return the statements that add these privileges. The caller appends the account to each."""
    return [f"GRANT {part} ON {on} TO " for on in sorted(grants) for part in _parts(grants[on])]


def revoking(grants: Grants, has: Grants) -> list[str]:
    """Return the statements that remove these privileges. REVOKE fails on an object without any grant."""
    todo = []
    for on in sorted(grants):
        if held := has.get(on) or has.get(on.lower()):  # lower_case_table_names
            todo += [f"REVOKE {part} ON {on} FROM " for part in _parts(grants[on] - ({_OPTION} - held))]
    return todo


def _parts(privileges: frozenset[str]) -> list[str]:
    """Return the privilege list of each statement.

    GRANT OPTION gets its own statement, since ALL PRIVILEGES has to stand alone.
    """
    return [", ".join(sorted(part)) for part in (privileges - {_OPTION}, privileges & {_OPTION}) if part]


def as_declared(grants: Grants) -> list[dict[str, Any]]:
    """Convert grants from MariaDB's notation back to the declared form."""
    return [{"privileges": sorted(grants[on]), "on": _plain(on)} for on in sorted(grants)]


def scopes_of(database: str, table: str) -> list[str]:
    """Return the objects of grants that cover a table, the narrowest first."""
    return [
        f"{identifier(database)}.{identifier(table)}",
        f"{_pattern(database)}.*",
        f"{identifier(database)}.*",
        "*.*",
    ]


def _pattern(database: str) -> str:
    return identifier(re.sub(r"([_%])", r"\\\1", database))


def _grant_object(on: str) -> str:
    """Quote the object of a grant. A database name is a pattern there, so its wildcards are escaped."""
    match = _ON.fullmatch(on)
    if match is None:
        raise ValueError(on)
    database, table = match["database"], match["table"]
    if table == "*" and database != "*":
        return f"{_pattern(database)}.*"
    return ".".join(part if part == "*" else identifier(part) for part in (database, table))


def _plain(on: str) -> str:
    return on.replace("`", "").replace("\\", "")


def _privilege(text: str) -> str:
    word = " ".join(text.upper().split())
    return ALL if word == "ALL" else word


def _collapse_all(privileges: frozenset[str]) -> frozenset[str]:
    return _normalised(privileges | {ALL}) if privileges >= _ALL_OF_MYSQL else privileges


def _normalised(privileges: frozenset[str]) -> frozenset[str]:
    if ALL in privileges:
        return frozenset({ALL}) | (privileges & {"GRANT OPTION"})
    return privileges - {"USAGE"}
