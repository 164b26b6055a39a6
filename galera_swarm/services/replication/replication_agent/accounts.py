"""Keeps copies of the source's accounts on the cluster (docs/reference/replication-sources.md).

The source is the server that the cluster replicates from. Account statements are not replicated, so the agent
compares the accounts periodically instead. An account is named `user@host`, and a role has no host. `wanted`
names the replicated databases, or is empty for all.

An `Account` has `credentials` (with the `methods` of login, each a plugin and a hash), `privileges`, and
`roles`. A `Listing` has a server's `accounts`, and why some are `refused`.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache

from galera_swarm.services.agent_common.quoting import identifier

from .accounts_model import DEMOTED, READ_ONLY_ADMIN, Account, changes, created, creation, is_host_name
from .accounts_reading import Listing, known_privileges, read_mariadb, read_mysql
from .accounts_roles import DEFINED_BY_ROLES, without_roles
from .errors import SqlError
from .grants import Grant, Target
from .server import Server, is_stack
from .state import READ_ONLY, read_pairs

#: Authentication plugins whose hashes work on any server, with the library of each that is not built in.
_PLUGINS = {
    "mysql_native_password": "",
    "mysql_old_password": "",
    "caching_sha2_password": "auth_mysql_sha2",
    "ed25519": "auth_ed25519",
    "parsec": "auth_parsec",
}
#: Errors that are not about the account: a lost connection, a non-Primary member, an aborted statement.
_TRANSIENT = (0, 1047, 1053, 1205, 1213, 1290, 1317, 1927, 2006, 2013)


@dataclass(frozen=True)
class Accounts:
    """A sync's result. copied: the next run's `ours`. skipped: why each account is missing or incomplete."""

    copied: list[str]
    skipped: dict[str, str]


def sync_accounts(
    source: Server, member: Server, wanted: Sequence[str], *, ours: Collection[str], declared: Collection[str]
) -> Accounts:
    """Creates, alters and drops accounts on the member; only reads if nothing differs.

    ours: what earlier runs copied; no other account is altered or dropped. One that equals the source's is
    adopted, so a run whose result was lost does no harm. declared: the accounts of `database.users`.
    """
    known = known_privileges(member)
    desired, skipped = copyable(source, member, wanted, declared)
    present = read_mariadb(member, known)
    is_there = _existence(member)
    desired = {
        name: _grantable(account, present.accounts.get(name), is_there) for name, account in desired.items()
    }
    managed, foreign = divide(desired, present.accounts, ours)
    skipped |= dict.fromkeys(foreign, "a different account of that name exists on the cluster")

    def run(name: str, statements: Iterable[str]) -> bool:
        failure = _run(member, statements)
        if failure:
            skipped[name] = failure
        return not failure

    gone = sorted(present.accounts.keys() & ours - managed.keys() - set(declared))
    roles = [name for name in gone if not present.accounts[name].host]
    kept = [
        name
        for name in gone
        if name not in roles and not run(name, [f"DROP USER {present.accounts[name].quoted}"])
    ]
    _install_plugins(member, managed.values())
    for name in sorted(managed.keys() - present.accounts.keys()):
        if run(name, [creation(managed[name], member.literal)]):
            present.accounts[name] = created(managed[name])
    names = sorted(managed.keys() & present.accounts.keys())
    is_read_only = read_pairs(member, READ_ONLY) is not None
    for name in names:
        old, new = present.accounts[name], managed[name]
        old, new = as_demoted(old, new, present.demoted.get(name), is_read_only=is_read_only)
        run(name, changes(old, new, member.literal))
    settled = {*names, *gone} - skipped.keys()
    if needing := _needing(member, roles, present.accounts, settled):
        reason = f"the cluster keeps its earlier copy of the roles for {', '.join(needing)}"
        skipped |= dict.fromkeys(roles, f"{reason}; see docs/reference/replication-sources.md#roles")
    kept += [role for role in roles if needing or not run(role, _dropping(member, role))]
    return Accounts(sorted(names + kept), dict(sorted(skipped.items())))


def _needing(
    member: Server, roles: Collection[str], present: Mapping[str, Account], settled: Collection[str]
) -> list[str]:
    """Return the accounts and objects that would break without the roles, which an earlier release copied.

    settled: the accounts that have all their privileges directly. Root got each role only to pass it on.
    """
    if not roles:
        return []
    holders = [
        name
        for name, account in present.items()
        if account.roles.intersection(roles) and name not in settled and account.user != "root"
    ]
    defined = member.rows(DEFINED_BY_ROLES)
    return holders + [f"{kind} {database}.{name}" for kind, database, name, role in defined if role in roles]


def _dropping(member: Server, role: str) -> Iterator[str]:
    """Yield the statements that drop a role. DROP ROLE alone leaves it as its users' default."""
    for user, host in member.rows("SELECT User, Host FROM mysql.user WHERE BINARY default_role = %s", role):
        yield f"SET DEFAULT ROLE NONE FOR {identifier(user)}@{identifier(host)}"
    yield f"DROP ROLE {identifier(role)}"


def copyable(
    source: Server, member: Server, wanted: Sequence[str], declared: Collection[str] = ()
) -> tuple[dict[str, Account], dict[str, str]]:
    """Return the source's accounts as the cluster should have them, and the reason for each of the others."""
    known = known_privileges(member)
    if source.is_mysql:
        listing = read_mysql(source, known)
    else:
        listing = read_mariadb(source, known, split_super=source.version < (11,) <= member.version)
    own = "" if is_stack(source) else str(source.value("SELECT CURRENT_USER()"))
    return select(listing, wanted, declared, own, cache(lambda plugin: _has_plugin(member, plugin)))


def select(
    listing: Listing,
    wanted: Sequence[str],
    declared: Collection[str],
    own: str,
    has_plugin: Callable[[str], bool],
) -> tuple[dict[str, Account], dict[str, str]]:
    """Decides which accounts are copied. own: the replication account."""
    desired, skipped = {}, {}
    for name, account in without_roles(listing.accounts, listing.refused).items():
        methods = tuple(method for method in account.credentials.methods if has_plugin(method[0]))
        if account.user == "root":
            skipped[name] = "the cluster has its own root account"
        elif name in declared:
            skipped[name] = "it is declared in database.users"
        elif name == own:
            skipped[name] = "it is the replication account"
        elif name in listing.refused:
            skipped[name] = listing.refused[name]
        elif is_host_name(account.host):
            skipped[name] = "members do not resolve host names"
        elif not methods:
            plugins = " or ".join(plugin for plugin, _ in account.credentials.methods)
            skipped[name] = f"the cluster cannot authenticate it with {plugins}"
        else:
            privileges = frozenset(
                privilege
                for privilege in account.privileges
                if not wanted or any(map(privilege.target.covers, wanted))
            )
            credentials = replace(account.credentials, methods=methods)
            desired[name] = replace(account, credentials=credentials, privileges=privileges)
    return desired, skipped


def divide(
    desired: dict[str, Account], present: dict[str, Account], ours: Collection[str]
) -> tuple[dict[str, Account], list[str]]:
    """Return the desired accounts that may be written, and the names that somebody else's accounts occupy."""
    foreign = [
        name
        for name, account in desired.items()
        if name in present and name not in ours and replace(present[name], roles=frozenset()) != account
    ]
    return {name: account for name, account in desired.items() if name not in foreign}, foreign


def as_demoted(
    old: Account, new: Account, held: frozenset[Grant] | None, *, is_read_only: bool
) -> tuple[Account, Account]:
    """Return both accounts with READ_ONLY ADMIN in the form in which it has to be granted or revoked.

    A read-only cluster demotes accounts: it replaces that privilege with the grant DEMOTED. held: which of
    the two the old account really has; None unless it is demoted.
    """
    had, has = (READ_ONLY_ADMIN in account.privileges for account in (old, new))
    if has and not had and is_read_only:
        return old, replace(new, privileges=new.privileges - {READ_ONLY_ADMIN} | {DEMOTED})
    if had and not has and held is not None:
        return replace(old, privileges=old.privileges - {READ_ONLY_ADMIN} | held), new
    return old, new


def _grantable(account: Account, present: Account | None, is_there: Callable[[Grant], bool]) -> Account:
    """Return the account without privileges on objects that the cluster lacks, which GRANT would refuse."""
    held = present.privileges if present else frozenset()
    privileges = frozenset(
        privilege for privilege in account.privileges if privilege in held or is_there(privilege)
    )
    return replace(account, privileges=privileges)


def _existence(member: Server) -> Callable[[Grant], bool]:
    """Return a test of whether the table, column or routine of a grant exists on the member."""

    @cache
    def parts(target: Target) -> set[str]:
        if target.kind:
            query = "SELECT '' FROM mysql.proc WHERE db = %s AND name = %s AND type = %s"
            return {name for (name,) in member.rows(query, target.database, target.name, target.kind)}
        query = (
            "SELECT column_name FROM information_schema.columns WHERE table_schema = %s AND table_name = %s"
        )
        columns = {str(name).lower() for (name,) in member.rows(query, target.database, target.name)}
        return columns | {""} if columns else set()

    return lambda grant: not grant.target.name or grant.column.lower() in parts(grant.target)


def _has_plugin(member: Server, plugin: str) -> bool:
    if not _PLUGINS.get(plugin):
        return plugin in _PLUGINS
    return bool(member.rows("SHOW PLUGINS SONAME %s", f"{_PLUGINS[plugin]}.so"))


def _install_plugins(member: Server, accounts: Iterable[Account]) -> None:
    """Install the authentication plugins that the accounts need.

    Galera runs INSTALL SONAME on every member, and an SST brings the table of plugins along.
    """
    active = {str(row[0]) for row in member.rows("SHOW PLUGINS") if row[1] == "ACTIVE"}
    for plugin in sorted(
        {plugin for account in accounts for plugin, _ in account.credentials.methods} - active
    ):
        member.rows("INSTALL SONAME %s", _PLUGINS[plugin])


def _run(member: Server, statements: Iterable[str]) -> str:
    """Runs every statement that the member accepts; returns the error of the first that it refuses."""
    failures = []
    for statement in statements:
        try:
            member.rows(statement)
        except SqlError as exc:
            # The server's message may quote a part of the statement.
            reason = f"error {exc.code}" if " IDENTIFIED " in statement else str(exc)
            text = f"{' '.join(statement.split()[:2]).rstrip(',')} failed on the cluster: {reason}"
            if exc.code in _TRANSIENT:
                raise SqlError(text, exc.code) from None
            failures.append(text)
    return failures[0] if failures else ""
