"""Sets and checks account passwords on MariaDB and on MySQL 8 (Percona XtraDB Cluster).

The resources `DatabaseUser` and `RootAccount` call these functions with a connection to one member. The
flavor is queried from the server, so the stack's state does not have to record it.
"""

import hashlib
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

from providers.galera.errors import GaleraError
from providers.galera.sha2_password import is_form_of, stored_form
from providers.galera.sql import rows

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

_SELECT = "SELECT authentication_string FROM mysql.user WHERE User = %s AND Host = %s"
_MARIADB = "IDENTIFIED BY PASSWORD %s"
#: The audit plugin masks only the string that follows the words in the comment.
_TWO_ON_MARIADB = "IDENTIFIED VIA " + " OR ".join(["mysql_native_password USING /* IDENTIFIED BY */ %s"] * 2)
_MYSQL = "IDENTIFIED WITH caching_sha2_password AS %s"
#: Lists the password plugins that refuse hashes.
POLICIES = """SELECT 'policy', plugin_name, '' FROM information_schema.plugins
    WHERE plugin_type = 'PASSWORD VALIDATION' AND plugin_status = 'ACTIVE' AND @@strict_password_validation"""
POLICY_ADVICE = (
    "refuses the hashes with which `up` sets passwords. Run SET GLOBAL strict_password_validation=OFF on"
    " each member, and add that option to database.myCnf."
)


def stored_password(connection: SqlConnection, user: str, host: str) -> str | None:
    """Return the account's password hash, or None if there is no such account."""
    found = rows(connection, _SELECT, user, host)
    return _text(found[0][0]) if found else None


def is_password(password: str, stored: str) -> bool:
    """Return whether `stored` is the password's hash, in MariaDB's or MySQL's format."""
    return stored == password_hash(password) or is_form_of(password, stored)


def further_hashes(connection: SqlConnection, user: str, host: str) -> list[str]:
    """Return the hashes of the passwords that an existing account accepts after its first; MySQL has none."""
    if not is_mariadb(connection):
        return []
    created = _text(rows(connection, "SHOW CREATE USER %s@%s", user, host)[0][0])
    return re.findall(r"mysql_native_password USING '(\*[0-9A-F]{40})'", created)[1:]


def restrictions(connection: SqlConnection, user: str, host: str) -> tuple[bool, int]:
    """Return whether an existing account requires TLS, and its connection limit; 0 is none."""
    statement = "SELECT ssl_type, max_user_connections FROM mysql.user WHERE User = %s AND Host = %s"
    ((tls, limit),) = rows(connection, statement, user, host)
    return bool(tls), int(limit)


def set_password(
    connection: SqlConnection, user: str, host: str, password: str, previous: str | None = None
) -> None:
    """Create the account if it is missing, and replace all its passwords in one statement.

    Only hashes go to the server. previous: a second password, which only MariaDB accepts.
    """
    if not is_mariadb(connection):  # a new salt would make the same password look changed
        stored = stored_password(connection, user, host)
        if stored is not None and is_form_of(password, stored):
            return
    form, secret = _prepare(connection, password)
    rows(connection, f"CREATE USER IF NOT EXISTS %s@%s {form}", user, host, secret)
    if previous:
        rows(connection, f"ALTER USER %s@%s {_TWO_ON_MARIADB}", user, host, secret, password_hash(previous))
    else:
        rows(connection, f"ALTER USER %s@%s {form}", user, host, secret)


def create_if_missing(
    connection: SqlConnection, user: str, host: str, passwords: tuple[str, str | None], clauses: str
) -> None:
    """Create the account in one statement, so that members which have the account keep it as it is.

    passwords: the password, and a previous one that stays valid. clauses: SQL to append, such as REQUIRE SSL.
    """
    password, previous = passwords
    form, *hashes = _prepare(connection, password)
    if previous:
        form, hashes = _TWO_ON_MARIADB, [*hashes, password_hash(previous)]
    rows(connection, f"CREATE USER IF NOT EXISTS %s@%s {form} {clauses}".strip(), user, host, *hashes)


def set_passwords(connection: SqlConnection, accounts: Sequence[tuple[object, ...]], password: str) -> None:
    """Set the password of existing accounts, all in one statement."""
    form, secret = _prepare(connection, password)
    values = [value for user, host in accounts for value in (_text(user), _text(host), secret)]
    rows(connection, "ALTER USER " + ", ".join([f"%s@%s {form}"] * len(accounts)), *values)


def _prepare(connection: SqlConnection, password: str) -> tuple[str, str]:
    """Return the IDENTIFIED clause and its hash. Also keeps this session out of the slow log."""
    if not is_mariadb(connection):  # MySQL masks it
        return _MYSQL, stored_form(password)
    # The other members would apply the statement that this one refuses, and vote it out.
    if policies := rows(connection, POLICIES):
        message = f"{policies[0][1]} {POLICY_ADVICE}"
        raise GaleraError(message)
    rows(connection, "SET SESSION slow_query_log = OFF")
    return _MARIADB, password_hash(password)


def is_mariadb(connection: SqlConnection) -> bool:
    """Return whether the version looks like "10.11.6-MariaDB-0+deb12u1", as opposed to "8.0.43-34.1"."""
    return "mariadb" in _text(rows(connection, "SELECT VERSION()")[0][0]).lower()


def password_hash(password: str) -> str:
    """Return the mysql_native_password hash, which keeps the password off the server and out of its logs."""
    inner = hashlib.sha1(password.encode(), usedforsecurity=False).digest()
    return "*" + hashlib.sha1(inner, usedforsecurity=False).hexdigest().upper()


def _text(value: object) -> str:
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)
