"""Repairs our own accounts on one member. Only a creation is replicated: damage may be on one member."""

from collections.abc import Callable, Iterator
from threading import Lock

from client.accounts import Account, Inventory, administer, literal, take_inventory
from client.members import QUERY_SECONDS, failure_of, in_member
from providers.galera import grants
from providers.galera.accounts import password_hash
from providers.ssh import Session

_UNLIMITED = "MAX_QUERIES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0 MAX_USER_CONNECTIONS 0"
_ONE_AT_A_TIME = Lock()
_ROOTS = ("root@localhost", "root@%")


def repair_accounts(session: Session, service: str, has: Inventory, root: Callable[[], str]) -> Iterator[str]:
    """Yields a line for each repair, after reading the accounts back. Raises SshError.

    root: returns the password in the state. After an interrupted rotation a member's secret is older.
    """

    def password(account: Account) -> str:
        if account.secret == "root":  # noqa: S105 - the name of a secret
            return root()
        script = "cat /run/secrets/galera_monitor_password"
        return in_member(session, service, script, seconds=QUERY_SECONDS).stdout.partition("\n")[0]

    if all(name in has.accounts and "ERROR 1045" in has.refusals.get(name, "") for name in _ROOTS):
        yield "root has a new password, which is kept; database.rootPassword must be set to it"
        return
    faults = {account.name: wrong for account, wrong in has.faults()}
    if has.failure.startswith("ERROR 1820"):  # every password has expired; this is all that a session may do
        administer(session, service, f"SET PASSWORD = '{password_hash(root())}'")
        has = take_inventory(session, service, has.declared)
        faults |= {account.name: wrong for account, wrong in has.faults()}
    # Earlier releases left the accounts subject to default_password_lifetime.
    due = [one for one in has.own if one.name in faults or has.accounts.get(one.name) != "permanent"]
    if has.failure:
        yield from (f"could not repair the account {name}: {has.failure}" for name in faults)
    if has.failure or not due:
        return
    scripts = {one.name: ";\n".join(_statements(one, has, password)) for one in due}
    with _ONE_AT_A_TIME:
        errors = {name: failure_of(administer(session, service, script)) for name, script in scripts.items()}
    after = take_inventory(session, service, has.declared)
    left = {account.name: wrong for account, wrong in after.faults()}
    for name in faults:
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
        yield from (statement + name for statement in grants.statements({}, account.grants))
