"""The `DatabaseUser` resource: an account with the declared password and grants.

An update applies what has changed in the declaration, and adds what is missing. An application may depend on
a password or a grant that was set by SQL, so these are undone only after the operator's own refresh.
"""

import os
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar, TypedDict

import pulumi
from pulumi.dynamic import (
    CheckFailure,
    CheckResult,
    CreateResult,
    DiffResult,
    ReadResult,
    Resource,
    UpdateResult,
)

from providers.arguments import all_but, inputs_of, props_of
from providers.galera.accounts import (
    POLICIES,
    POLICY_ADVICE,
    create_if_missing,
    further_hashes,
    is_password,
    password_hash,
    restrictions,
    set_password,
    stored_password,
)
from providers.galera.definers import Step, plan_handover
from providers.galera.errors import GaleraError
from providers.galera.grants import (
    DEMOTED,
    Grants,
    as_declared,
    beyond,
    declared,
    granting,
    is_demoted,
    problem,
    revoking,
    shown,
)
from providers.galera.narrowing import keep_objects_working, spelled_out, to_spell_out
from providers.galera.sql import any_member, execute, rows
from providers.ssh import SshError, SshInputs
from providers.stateless import StatelessProvider, gone, holds_unknown, whole, without_provider

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

#: Accounts of the server and of this product.
SYSTEM_USERS = frozenset(
    {
        *("root", "mysql", "mariadb.sys", "public", ""),
        *("mysql.sys", "mysql.session", "mysql.infoschema"),
        *("mysql.pxc.internal.session", "mysql.pxc.sst.role", "mysql.pxc.sst.user"),
    }
)
SYSTEM_USER_PREFIX = "galera_swarm"
OWN_USERS = MONITORING_USER, AGENT_USER = "swarm_monitoring", "galera_swarm_agent"
#: Set by `up` for Pulumi: the users that some member lacks in whole or in part, a USER@HOST on each line.
INCOMPLETE_USERS = "GALERA_SWARM_INCOMPLETE_USERS"
#: An output that a refresh sets and the next update removes. It lists "password", "grants" or both.
_TO_RESET = "to_reset"


class Grant(TypedDict):
    """Privileges on one object.

    privileges: such as ["SELECT", "INSERT"] or ["ALL PRIVILEGES"]. on: "app.*", "app.orders" or "*.*".
    """

    privileges: list[str]
    on: str


@dataclass(frozen=True, kw_only=True)
class DatabaseUserArgs:
    """An account and its privileges.

    members: the members' servers, tried in this order.
    host: from where it may connect, in MariaDB's notation ("%" for anywhere).
    password, previous_password: secrets; only their hashes go to the servers. Both are accepted.
    require_tls, max_connections: None lifts what was declared before, and leaves alone what was set by SQL.
    former_host: of the same user's account that this one replaces, and whose objects it takes over.
    """

    members: Sequence[SshInputs]
    port: int
    root_password: pulumi.Input[str]
    user: str
    password: pulumi.Input[str]
    host: str = "%"
    grants: Sequence[Grant] = field(default_factory=tuple)
    previous_password: pulumi.Input[str] | None = None
    require_tls: bool | None = None
    max_connections: int | None = None
    former_host: str | None = None


class DatabaseUserProvider(StatelessProvider):
    """User and host are the identity; everything else changes in place."""

    INPUTS: ClassVar = inputs_of(DatabaseUserArgs)
    IDENTITY: ClassVar = ("user", "host")
    COMPARED: ClassVar = all_but(INPUTS, "former_host")

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse system accounts and invalid grants."""
        inputs, failures = without_provider(news), []
        user = inputs.get("user")
        if not holds_unknown(user) and (_is_reserved(str(user)) or len(str(user)) > 80):
            failures.append(CheckFailure("user", f"{user!r} is not a valid name for a user"))
        if not holds_unknown(inputs.get("grants")):
            reasons = [problem(grant) for grant in inputs.get("grants") or ()]
            failures += [CheckFailure("grants", reason) for reason in reasons if reason]
        return CheckResult(inputs, failures)

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Also updates a user that a refresh found changed, or that `up` has planned to repair."""
        found = super().diff(_id, _olds, _news)
        is_due = _olds.get(_TO_RESET) or _is_incomplete(_olds)
        return DiffResult(changes=True, replaces=[]) if is_due and not found.changes else found

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Create the account, or give an existing one the declared password and grants."""
        self._apply({}, props)
        return CreateResult(f"{props['user']}@{props['host']}", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        self._apply(_olds, _news)
        return UpdateResult(outs=self.taken_over(_unmarked(_olds), _news))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report a missing account as gone, and any other difference as drift."""
        try:
            with any_member(props) as connection:
                drift = _drift(connection, props)
        except (GaleraError, SshError) as exc:
            return self.unseen(id_, props, exc)
        return gone() if drift is None else self.found(id_, {**_unmarked(props), **drift})

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        user, host = str(_props["user"]), str(_props["host"])
        drop = "DROP USER IF EXISTS %s@%s"
        execute(
            _props, f"user {user}", lambda connection: rows(connection, drop, user, host), or_its_own=True
        )

    def _apply(self, olds: Mapping[str, Any], props: Mapping[str, Any]) -> None:
        user, host = str(props["user"]), str(props["host"])
        resets = olds.get(_TO_RESET, ()) if olds and user not in OWN_USERS else ("password", "grants")
        passwords, is_incomplete = (str(props["password"]), _previous(props)), _is_incomplete(props)

        def apply(connection: SqlConnection) -> None:
            if user == AGENT_USER and rows(connection, POLICIES):  # root stands in, so an update can go on
                stored = stored_password(connection, user, host)
                if stored is None or is_password(str(props["password"]), stored):
                    print(f"warning: {user} is left as it is: a plugin {POLICY_ADVICE}", file=sys.stderr)
                    return
            exists = stored_password(connection, user, host) is not None
            wanted = declared(props.get("grants") or ())
            has = _grants(connection, user, host) if exists else {}
            revoked = beyond(has if "grants" in resets else declared(olds.get("grants") or ()), wanted)
            keep_objects_working(connection, f"{user}@{host}", has, revoked, wanted)
            former = None if olds else props.get("former_host")
            handover = _handover(connection, user, former, host, wanted) if former else []
            if is_incomplete or not exists:
                create_if_missing(connection, user, host, passwords, _restricting({}, props))
            if "password" in resets or passwords != (olds["password"], _previous(olds)):
                set_password(connection, user, host, *passwords)
            if clauses := _restricting(olds, props):
                rows(connection, f"ALTER USER %s@%s {clauses}", user, host)
            if user in OWN_USERS:
                rows(connection, "ALTER USER %s@%s PASSWORD EXPIRE NEVER", user, host)
            _set_grants(connection, user, host, revoked, wanted, is_incomplete=is_incomplete)
            for step in handover:
                rows(connection, *step)

        execute(props, f"user {user}", apply)


class DatabaseUser(Resource, module="galera", name="DatabaseUser"):
    """One account. An existing account is adopted, and gets exactly the declared password and grants."""

    def __init__(self, name: str, args: DatabaseUserArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        secrets = ["root_password", "password", *["previous_password"] * (args.previous_password is not None)]
        super().__init__(DatabaseUserProvider(), name, props_of(args, DatabaseUser, *secrets), opts)


def _handover(connection: SqlConnection, user: str, former: str, host: str, wanted: Grants) -> list[Step]:
    """Return the steps that move the former account's objects. Raises GaleraError if one would then fail."""
    if stored_password(connection, user, former) is not None:
        had = _grants(connection, user, former)
        keep_objects_working(connection, f"{user}@{former}", had, beyond(had, wanted), wanted)
    return plan_handover(connection, user, former, host)


def _set_grants(
    connection: SqlConnection, user: str, host: str, revoked: Grants, wanted: Grants, *, is_incomplete: bool
) -> None:
    def run(statements: Sequence[str]) -> None:
        for statement in statements:
            rows(connection, statement.replace("%", "%%") + "%s@%s", user, host)

    has = _grants(connection, user, host)
    run(revoking(to_spell_out(has, revoked, wanted), has))
    has = _grants(connection, user, host)
    run(revoking(spelled_out(has, revoked, wanted), has))
    if revoked.get("*.*", frozenset()) & {"ALL PRIVILEGES", "READ_ONLY ADMIN"}:
        mark = {DEMOTED: frozenset({"SHOW VIEW"})}
        run(revoking(mark, shown(_grant_lines(connection, user, host))))
    # The member that lacks a privilege need not be the member that is asked here.
    run(granting(wanted if is_incomplete else beyond(wanted, _grants(connection, user, host))))


def _is_incomplete(props: Mapping[str, Any]) -> bool:
    return f"{props.get('user')}@{props.get('host')}" in os.environ.get(INCOMPLETE_USERS, "").split("\n")


def _unmarked(props: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in props.items() if key != _TO_RESET}


def _previous(props: Mapping[str, Any]) -> str | None:
    previous = props.get("previous_password")
    return str(previous) if previous and previous != props["password"] else None


def _restricting(olds: Mapping[str, Any], news: Mapping[str, Any]) -> str:
    """Return the clauses of ALTER USER for the restrictions whose declaration has changed."""
    clauses = {
        "require_tls": "REQUIRE SSL" if news.get("require_tls") else "REQUIRE NONE",
        "max_connections": f"WITH MAX_USER_CONNECTIONS {whole(news, 'max_connections', 0)}",
    }
    return " ".join(text for key, text in clauses.items() if olds.get(key) != news.get(key))


def _drift(connection: SqlConnection, props: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the properties that differ on the server, or None if the account is missing."""
    user, host, previous = str(props["user"]), str(props["host"]), _previous(props)
    stored = stored_password(connection, user, host)
    if stored is None:
        return None
    drift: dict[str, Any] = {}
    further = [password_hash(previous)] if previous else []
    if not is_password(str(props["password"]), stored) or further_hashes(connection, user, host) != further:
        drift[_TO_RESET] = ["password"]
    has, recorded = _grants(connection, user, host), declared(props.get("grants") or ())
    if beyond(has, recorded) or beyond(recorded, has):
        drift["grants"] = as_declared(has)
    # An earlier refresh has replaced the recorded grants with those that it found.
    if beyond(has, recorded) or "grants" in props.get(_TO_RESET, ()):
        drift.setdefault(_TO_RESET, []).append("grants")
    actual = zip(("require_tls", "max_connections"), restrictions(connection, user, host), strict=True)
    return drift | {key: value for key, value in actual if props.get(key) not in (None, value)}


def _is_reserved(user: str) -> bool:
    return user.lower() in SYSTEM_USERS or (
        user.lower().startswith(SYSTEM_USER_PREFIX) and user != AGENT_USER
    )


def _grant_lines(connection: SqlConnection, user: str, host: str) -> list[str]:
    return [str(row[0]) for row in rows(connection, "SHOW GRANTS FOR %s@%s", user, host)]


def _grants(connection: SqlConnection, user: str, host: str) -> dict[str, frozenset[str]]:
    """Return an account's privileges by object.

    On a read-only cluster, a marker replaces READ_ONLY ADMIN and ALL is spelled out as for root; both are
    translated back.
    """
    lines = _grant_lines(connection, user, host)
    found = shown(lines)
    if is_demoted(lines):
        found.pop(DEMOTED, None)
        roots = shown([str(row[0]) for row in rows(connection, "SHOW GRANTS FOR root@'%'")])["*.*"]
        has = found.get("*.*", frozenset())
        is_all = has >= roots - {"GRANT OPTION"}
        found["*.*"] = has & {"GRANT OPTION"} | {"ALL PRIVILEGES"} if is_all else has | {"READ_ONLY ADMIN"}
    return found
