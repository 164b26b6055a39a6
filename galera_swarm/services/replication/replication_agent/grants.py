"""Reads the output of SHOW GRANTS, of MariaDB and of MySQL."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from galera_swarm.services.agent_common.quoting import identifier

from .errors import ReplicationError

ALL = "ALL PRIVILEGES"
GRANT_OPTION = "GRANT OPTION"

_NAME = r"""(?:`(?:[^`]|``)*`|'(?:[^']|'')*'|"(?:[^"]|"")*")"""
_ACCOUNT = rf"(?:{_NAME}(?:@{_NAME})?|PUBLIC)"
_PRIVILEGE = rf"([A-Za-z0-9_ ]+?)(?: \(((?:{_NAME}|[^)`'\"])*)\))?"
_PRIVILEGES = re.compile(
    rf"(?P<verb>GRANT|REVOKE) (?P<list>(?:{_NAME}|[^`'\"])+?) ON (?:(?P<kind>[A-Z ]+) )?"
    rf"(?P<database>\*|{_NAME})\.(?P<name>\*|{_NAME}) (?:TO|FROM) (?P<grantee>{_ACCOUNT})(?P<rest>.*)",
    re.DOTALL,
)
_ROLES = re.compile(rf"GRANT ({_ACCOUNT}(?:, ?{_ACCOUNT})*) TO ({_ACCOUNT})( WITH ADMIN OPTION)?")
_IGNORED = ("GRANT PROXY ON ", "SET DEFAULT ROLE ")

#: User and host. A role of MariaDB has an empty host.
Name = tuple[str, str]


@dataclass(frozen=True, order=True)
class Target:
    """What a privilege is on; an empty part stands for `*`. kind: such as PROCEDURE; empty for a table."""

    database: str = ""
    name: str = ""
    kind: str = ""

    def __str__(self) -> str:
        path = ".".join(identifier(part) if part else "*" for part in (self.database, self.name))
        return f"{self.kind} {path}".lstrip()

    def covers(self, database: str) -> bool:
        """Return whether it is global or within the database.

        Grants on whole databases may have wildcards.
        """
        if self.name or not self.database:
            return self.database in ("", database)
        parts = re.findall(r"\\.|.", self.database, re.DOTALL)
        pattern = "".join({"%": ".*", "_": "."}.get(part, re.escape(part[-1])) for part in parts)
        return re.fullmatch(pattern, database, re.DOTALL) is not None


GLOBAL = Target()


@dataclass(frozen=True, order=True)
class Grant:
    """One privilege on one target."""

    target: Target
    privilege: str
    column: str = ""


@dataclass
class Grants:
    """An account's privileges and roles.

    roles: whether each is held WITH ADMIN OPTION. revoked: MySQL's exceptions from global privileges.
    """

    privileges: set[Grant] = field(default_factory=set)
    roles: dict[Name, bool] = field(default_factory=dict)
    revoked: set[Grant] = field(default_factory=set)


def read_grants(lines: Iterable[str], grantee: Name | None = None) -> Grants:
    """Parse the lines of SHOW GRANTS.

    With `grantee`, lines for other grantees are left out; MariaDB prints those for the roles of a role.
    """
    found = Grants()
    for line in lines:
        if line.startswith(_IGNORED):
            continue
        if roles := _ROLES.fullmatch(line):
            if grantee in (None, _account(roles[2])):
                found.roles |= {_account(role): bool(roles[3]) for role in re.findall(_ACCOUNT, roles[1])}
        elif match := _PRIVILEGES.fullmatch(line):
            if grantee in (None, _account(match["grantee"])):
                (found.privileges if match["verb"] == "GRANT" else found.revoked).update(_privileges(match))
        else:
            message = "SHOW GRANTS printed a line in an unknown format"  # which may contain a hash
            raise ReplicationError(message)
    return found


def _privileges(match: re.Match[str]) -> set[Grant]:
    target = Target(_unquoted(match["database"]), _unquoted(match["name"]), match["kind"] or "")
    found = set()
    for privilege, columns in re.findall(rf"{_PRIVILEGE}(?:, ?|$)", match["list"]):
        names = [_unquoted(name) for name in re.findall(rf"{_NAME}|[^, ]+", columns)]
        found |= {Grant(target, privilege.upper(), column) for column in names or [""]}
    if GRANT_OPTION in re.sub(_NAME, "", match["rest"]):
        found.add(Grant(target, GRANT_OPTION))
    return found - {Grant(target, "USAGE")}


def _account(text: str) -> Name:
    user, host, *_ = [*map(_unquoted, re.findall(_NAME, text) or [text]), ""]
    return user, host


def _unquoted(text: str) -> str:
    if text[0] not in "`'\"":
        return "" if text == "*" else text
    return text[1:-1].replace(text[0] * 2, text[0])
