"""Locks the moved applications' accounts on a MariaDB source after the cutover.

The source is the server that the cluster has replicated from. MariaDB forgets read_only when it restarts, and
a client that still has its address would then write rows that never reach the cluster.
"""

from collections.abc import Collection, Mapping

from .accounts_model import READ_ONLY_ADMIN, Account
from .accounts_reading import known_privileges, read_mariadb
from .accounts_roles import without_roles
from .config import Config
from .errors import ReplicationError
from .server import Server, user_databases
from .snapshot import allow_releasing

#: EXECUTE runs routines with their definers' privileges.
_WRITING = {"INSERT", "UPDATE", "DELETE", "CREATE", "DROP", "ALTER", "EXECUTE"}


def lock_writers(config: Config, host: str, seconds: float) -> tuple[list[str], list[str]]:
    """Return the accounts that are now locked on the host, and the `shared` ones. Raises ReplicationError."""
    with config.source.connect_to(host, seconds) as source:
        moved = user_databases(source, config.databases)
        staying = {*user_databases(source, ())} - {*moved}
        accounts = _accounts(source)
        accounts.pop(str(source.value("SELECT CURRENT_USER()")), None)
        own, shared = writers(accounts, moved, staying)
        if own:
            # This switches the session's log off, so that the source stays at the position of the cutover.
            allow_releasing(source)
            source.rows(f"ALTER USER {', '.join(accounts[name].quoted for name in own)} ACCOUNT LOCK")
        if left := writers(_accounts(source), moved, staying)[0] & own:
            message = f"{', '.join(sorted(left))} is not locked"
            raise ReplicationError(message)
    return sorted(own), sorted(shared)


def _accounts(source: Server) -> dict[str, Account]:
    return without_roles(read_mariadb(source, known_privileges(source)).accounts, ())


def writers(
    accounts: Mapping[str, Account], moved: Collection[str], staying: Collection[str]
) -> tuple[set[str], set[str]]:
    """Return the open accounts that can write to a moved database: those to lock, and the shared ones.

    A shared account is also needed for a database that stays. Administrators, who ignore read_only anyway,
    are in neither set, so that somebody can still log in.
    """
    own, shared = set[str](), set[str]()
    for name, account in accounts.items():
        if account.credentials.is_locked or account.user == "root" or READ_ONLY_ADMIN in account.privileges:
            continue
        writing = [grant.target for grant in account.privileges if grant.privilege in _WRITING]
        using = writing + [grant.target for grant in account.privileges if grant.privilege == "SELECT"]
        if any(target.covers(database) for target in writing for database in moved):
            is_shared = any(target.covers(database) for target in using for database in staying)
            (shared if is_shared else own).add(name)
    return own, shared
