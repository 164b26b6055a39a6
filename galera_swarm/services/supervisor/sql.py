"""Sessions on the member's own server."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import pymysql

from galera_swarm.services.agent_common.login import (
    AGENT_USER,
    ALLOW_DDL,
    EXTRA_PORT,
    SESSION,
    is_from_server,
)
from galera_swarm.services.agent_common.session import forget_tls_errors

SqlError = pymysql.MySQLError
MONITOR_USER = "galera_swarm_monitor"
#: These let a session work on a member that applies nothing, or has no quorum.
DIRTY_READS = "wsrep_sync_wait = 0, wsrep_dirty_reads = ON"
#: InnoDB lists its transactions in the system's time zone.
_SETTINGS = f"{SESSION}, {DIRTY_READS}, time_zone = SYSTEM, wait_timeout = 31536000 {ALLOW_DDL}"
_LACKS_PRIVILEGE = (1142, 1227)
#: PyMySQL's error for an account's plugin that it lacks, and the server's for such a client.
_UNKNOWN_PLUGIN, _UNSUPPORTED_CLIENT = 2059, 1251


@dataclass(frozen=True)
class Login:
    """An account, on the socket or on the extra port, which answers when clients have every connection."""

    user: str
    password: str = field(repr=False)
    on_socket: bool = True


def logins(root_password: str, monitor_password: str) -> list[Login]:
    """Return the logins to try. Root may be locked or have a new password, and remote root may be removed.

    The account mysql always works, but it can only see and close sessions.
    """
    administrators = [(user, on_socket) for on_socket in (True, False) for user in ("root", AGENT_USER)]
    return [
        *(Login(user, root_password, on_socket) for user, on_socket in administrators),
        Login("mysql", monitor_password),
    ]


def connect(
    socket: str, login: Login, seconds: float, *, as_bytes: bool = False
) -> "pymysql.Connection[Any]":
    """Raises SqlError. seconds: the limit for each answer. as_bytes: texts are not decoded."""
    forget_tls_errors()
    try:
        return pymysql.connect(
            unix_socket=socket if login.on_socket else None,
            host="127.0.0.1",
            port=EXTRA_PORT,
            user=login.user,
            password=login.password.encode(),
            ssl_disabled=login.on_socket and login.user != AGENT_USER,
            autocommit=True,
            use_unicode=not as_bytes,
            init_command=_SETTINGS,
            connect_timeout=2,
            read_timeout=seconds,
            write_timeout=seconds,
        )
    except (SqlError, RuntimeError) as exc:  # The latter, if a plugin needs a library, as ed25519 does.
        if isinstance(exc, SqlError) and exc.args[:1] != (_UNKNOWN_PLUGIN,):
            raise
        raise SqlError(_UNSUPPORTED_CLIENT, exc.args[-1]) from exc  # Another account may work.


class Session:
    """One thread's connection. It stays open, and so outlasts a full server or a new password."""

    def __init__(
        self, socket: str, logins: Sequence[Login], seconds: float, *, as_bytes: bool = False
    ) -> None:
        self._socket, self._logins, self._seconds, self._as_bytes = socket, logins, seconds, as_bytes
        self._connection: pymysql.Connection[Any] | None = None

    def rows(self, statement: str) -> Sequence[tuple[Any, ...]]:
        """Run a statement. Raises SqlError."""
        try:
            with self.open().cursor() as cursor:
                cursor.execute(statement)
                return list(cursor.fetchall())
        except SqlError as exc:
            if not is_refusal(exc) or exc.args[0] in _LACKS_PRIVILEGE:  # A better login may work by then.
                self.close()
            raise

    def open(self) -> "pymysql.Connection[Any]":
        """Return the connection. One that the server has closed meanwhile is replaced."""
        if self._connection:
            try:
                self._connection.ping(reconnect=False)
            except SqlError:
                self.close()
        self._connection = self._connection or self._log_in(self._logins)
        return self._connection

    def _log_in(self, logins: Sequence[Login]) -> "pymysql.Connection[Any]":
        login, *others = logins
        try:
            connection = connect(self._socket, login, self._seconds, as_bytes=self._as_bytes)
            connection.query("SHOW WARNINGS")  # With an expired password, only SET succeeds.
        except SqlError as exc:
            # Only MariaDB has the extra port.
            if not others or (login.on_socket and not is_refusal(exc)):
                raise
            return self._log_in(others)
        return connection

    def close(self) -> None:
        if self._connection:
            with suppress(SqlError):
                self._connection.close()
        self._connection = None


class Scripts:
    """Runs statements that rely on each other's settings or transaction, and so need the same connection.

    setup: the statements with which each connection begins.
    """

    def __init__(self, session: Session, setup: Sequence[str]) -> None:
        self._session, self._setup = session, setup
        self._prepared: object = None

    def run(self, *statements: str | bytes) -> list[tuple[Any, ...]]:
        """Return the rows of all. An error closes the connection, so nothing half done outlasts it."""
        connection = self._session.open()
        rows: list[tuple[Any, ...]] = []
        try:
            with connection.cursor() as cursor:
                for statement in statements if connection is self._prepared else (*self._setup, *statements):
                    cursor.execute(statement)
                    rows += cursor.fetchall()
                    while cursor.nextset():
                        rows += cursor.fetchall()
        except Exception:
            self._session.close()
            raise
        self._prepared = connection
        return rows


def is_mariadb(session: Session) -> bool:
    return "MariaDB" in session.rows("SELECT VERSION()")[0][0]


def error_text(error: SqlError) -> str:
    """Return it on one line, as the image's client would print it."""
    code, *text = error.args or [0]
    return " ".join(f"ERROR {code}: {' '.join(map(str, text))}".split())


def is_refusal(error: SqlError) -> bool:
    """Return whether the server has answered with this error."""
    return bool(error.args) and is_from_server(error.args[0])
