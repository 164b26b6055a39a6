"""Lets `up` repair the stack's own database accounts, such as root, on one member.

`has` is that member's `Inventory`: the accounts that it should have (`own`), those that it has with their
state (`accounts`), and failed logins (`refusals`). Damage may be local, so only a creation is replicated.
"""

from collections.abc import Callable, Collection, Iterator

from galera_swarm.cli.client.accounts import Account, Inventory, administer, literal, take_inventory
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.members import SSH_SECONDS
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from providers.galera import grants
from providers.galera.accounts import password_hash
from providers.members.requests import QUERY_SECONDS, failure_of, in_member
from providers.ssh import Session, connect

_UNLIMITED = "MAX_QUERIES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0 MAX_USER_CONNECTIONS 0"
_ROOTS = ("root@localhost", "root@%")
_ROOT_IS_KEPT = "root has a new password, which is kept; database.rootPassword must be set to it"
_ALL_EXPIRED = "ERROR 1820"


def plan_accounts(host: Host, member: str, has: Inventory, root: Callable[[], str]) -> Plan:
    """Return the repair of our own accounts on one member, if any is due."""
    if _has_new_root_password(has):
        return Plan(faults=[_ROOT_IS_KEPT])
    if has.failure and not has.failure.startswith(_ALL_EXPIRED):
        advice = "; see docs/explanation/security.md#hardening" * bool(has.refusals)
        return Plan(unchecked=[f"the accounts on {member}: {has.failure}{advice}"])
    due, service = _due(has), host.members[member]

    def carry_out() -> Iterator[str]:
        with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
            now = take_inventory(session, service, has.declared)  # another member's repair may have arrived
            yield from (f"{member}: {line}" for line in repair_accounts(session, service, now, root, due))

    fault = f"on {member}, " + ", and ".join(f"the account {name} {wrong}" for name, wrong in due.items())
    action = "the stack's own login and privileges are restored"
    return Plan([Repair(fault=fault, action=action, carry_out=carry_out)] if due else [])


def _has_new_root_password(has: Inventory) -> bool:
    return all(name in has.accounts and "ERROR 1045" in has.refusals.get(name, "") for name in _ROOTS)


def _due(has: Inventory) -> dict[str, str]:
    """Return what is wrong with each account.

    Earlier releases left them subject to default_password_lifetime, and let them log in without TLS.
    """
    expiring = (account.name for account in has.own if has.accounts.get(account.name) != "permanent")
    state = "may have expired" if has.failure else "is not exempt from password expiry"
    exposed = {account.name: "accepts logins without TLS" for account in has.own if has.is_exposed(account)}
    faults = {account.name: wrong for account, wrong in has.faults()}
    return dict.fromkeys(expiring, state) | exposed | faults


def repair_accounts(
    session: Session, service: str, has: Inventory, root: Callable[[], str], only: Collection[str] = ()
) -> Iterator[str]:
    """Repair the accounts, and yield a line for each after reading it back. Raises SshError.

    root: returns the password in the state. After an interrupted rotation a member's secret is older.
    only: the accounts to repair; by default all that are due.
    """

    def password(account: Account) -> str:
        if account.secret == "root":  # noqa: S105 - the name of a secret
            return root()
        script = "cat /run/secrets/galera_monitor_password"
        return in_member(session, service, script, seconds=QUERY_SECONDS).stdout.partition("\n")[0]

    if _has_new_root_password(has):
        yield _ROOT_IS_KEPT
        return
    faults = {account.name: wrong for account, wrong in has.faults()}
    if has.failure.startswith(_ALL_EXPIRED):  # this is all that such a session may do
        administer(session, service, f"SET PASSWORD = '{password_hash(root())}'")
        has = take_inventory(session, service, has.declared)
        faults |= {account.name: wrong for account, wrong in has.faults()}
    names = {*faults, *_due(has)}
    due = [account for account in has.own if account.name in names and account.name in (only or names)]
    if has.failure:
        yield from (f"could not repair the account {name}: {has.failure}" for name in faults)
    if has.failure or not due:
        return
    scripts = {account.name: ";\n".join(_statements(account, has, password)) for account in due}
    errors = {name: failure_of(administer(session, service, script)) for name, script in scripts.items()}
    after = take_inventory(session, service, has.declared)
    left = _due(after)
    for name in scripts:
        why = errors[name].partition("\n")[0] or after.failure or left.get(name)
        yield f"could not repair the account {name}: {why}" if why else f"repaired the account {name}"


def _statements(account: Account, has: Inventory, password: Callable[[Account], str]) -> Iterator[str]:
    name = literal(account.name)
    yield "FLUSH LOCAL PRIVILEGES"  # also lifts the block of max_password_errors
    yield f"ALTER USER IF EXISTS {name} ACCOUNT UNLOCK PASSWORD EXPIRE NEVER"
    if account.name in has.refusals or account.name not in has.accounts:
        if account.name == "mysql@localhost":
            login = "VIA unix_socket"
        elif secret := password(account):
            login = f"BY PASSWORD '{password_hash(secret)}'"
        else:
            return
        tls = "" if account.name.endswith("@%") else "REQUIRE NONE"
        if account.name in has.accounts:
            yield f"ALTER USER {name} IDENTIFIED {login} {tls} WITH {_UNLIMITED}"
        else:
            # Later statements that name it must also work on absent members, and in a replay of the log.
            if not has.policies:
                yield "SET wsrep_on = ON, sql_log_bin = ON"
            yield f"CREATE USER IF NOT EXISTS {name} IDENTIFIED {login} PASSWORD EXPIRE NEVER"
    elif has.accounts[account.name] == "has an expired password":  # only setting one clears that mark
        stored = "SELECT authentication_string INTO @hash FROM mysql.user WHERE CONCAT(User, '@', Host) ="
        yield f"{stored} '{account.name}'"
        yield f"EXECUTE IMMEDIATE CONCAT('SET PASSWORD FOR {name} = ', QUOTE(@hash))"
    if has.lacks(account.name, account.grants):
        yield from (statement + name for statement in grants.granting(account.grants))
    if has.is_exposed(account):  # only here, since another member may not have its certificate yet
        yield f"SET wsrep_on = OFF, sql_log_bin = OFF; ALTER USER {name} REQUIRE SSL"
