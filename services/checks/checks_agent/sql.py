"""Sessions on the members, and the table in which the agent keeps its progress."""

import socket
import ssl
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeVar

import pymysql

if TYPE_CHECKING:
    Connection = pymysql.Connection[Any]
else:
    Connection = pymysql.Connection

TABLE = "mysql.galera_swarm_checks"
#: This port answers even when clients have used up their connections (services/galera/flavor.sh).
_EXTRA_PORT = 3316
_SESSION = "SET SESSION wsrep_sync_wait = 0, sql_mode = '', sql_select_limit = DEFAULT, sql_big_selects = 1"
S = TypeVar("S")
T = TypeVar("T")


@dataclass(frozen=True, kw_only=True)
class Login:
    """name: resolves to every member. authority: the CA that verifies them under that name, if any."""

    name: str
    password: str = field(repr=False)
    authority: str = ""

    def connect(self, address: str, seconds: float) -> Connection:
        """A session as root. seconds: the limit for each answer. Raises MySQLError."""
        context = ssl.create_default_context(cadata=self.authority) if self.authority else None
        # Python 3.13 leaves a broken socket's error in OpenSSL's queue; a refused cipher list empties it.
        with suppress(ssl.SSLError):
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("no-such-cipher")
        connection = pymysql.connect(
            host=self.name,
            user="root",
            password=self.password.encode(),
            ssl=context,
            autocommit=True,
            init_command=_SESSION,
            client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS,
            defer_connect=True,
            read_timeout=seconds,
            write_timeout=seconds,
        )
        try:
            connection.connect(socket.create_connection((address, _EXTRA_PORT), timeout=3))
        except OSError as exc:
            raise pymysql.OperationalError(2003, f"{address}: {exc}") from exc
        with suppress(pymysql.MySQLError):  # the role exists only on a read-only cluster
            rows(connection, "SET ROLE galera_swarm_writer")
        return connection


def rows(connection: Connection, statement: str, *values: object) -> list[tuple[Any, ...]]:
    """All rows of a statement. Without values, it is sent as it is."""
    with connection.cursor() as cursor:
        cursor.execute(statement, values or None)
        return list(cursor.fetchall())


def on_each(members: Mapping[str, S], work: Callable[[str, S], T]) -> dict[str, T]:
    """Do the work for all members at once."""
    pool = ThreadPoolExecutor(max_workers=len(members) or 1)
    try:
        return dict(zip(members, pool.map(work, members, members.values()), strict=True))
    finally:
        pool.shutdown(wait=False)  # after Ctrl-C, closing the sessions ends the threads


def load(connection: Connection, name: str) -> str | None:
    """What `store` has stored under that name."""
    found = _has_table(connection) and rows(connection, f"SELECT value FROM {TABLE} WHERE name = %s", name)
    return str(found[0][0]) if found else None


def _has_table(connection: Connection) -> bool:
    return bool(rows(connection, "SHOW TABLES FROM mysql LIKE 'galera_swarm_checks'"))


def store(connection: Connection, name: str, value: str) -> None:
    """Commit a row. The table is created when it is missing, as after the restore of an older backup."""
    if not _has_table(connection):
        columns = "name VARCHAR(100) PRIMARY KEY, value LONGTEXT NOT NULL"
        rows(connection, f"CREATE TABLE IF NOT EXISTS {TABLE} ({columns}) ENGINE = InnoDB CHARSET = ascii")
    rows(connection, f"REPLACE INTO {TABLE} VALUES (%s, %s)", name, value)
