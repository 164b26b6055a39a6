"""The replication agent's SQL sessions: on the source that it replicates from, and on its own member."""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Self

import pymysql

from galera_swarm.services.agent_common.masking import presentable
from galera_swarm.services.agent_common.session import forget_tls_errors, open_session

from .errors import SqlError

#: Never replicated or copied.
SYSTEM_DATABASES = ("mysql", "information_schema", "performance_schema", "sys")


class Server:
    """One session with autocommit. Every method raises SqlError, which names the server."""

    def __init__(
        self, name: str, connection: "pymysql.Connection[Any]", connect: "Connect | None" = None
    ) -> None:
        self.name, self.connection, self._connect = name, connection, connect

    def another(self) -> "Server":
        """Return a further session at the same address."""
        if self._connect is None:
            message = f"{self.name}: no further session can be opened"
            raise SqlError(message)
        return self._connect()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the session; safe to repeat."""
        with suppress(pymysql.Error):
            self.connection.close()
        forget_tls_errors()

    def rows(self, statement: str | bytes, *values: object) -> list[tuple[Any, ...]]:
        """Run a statement and return its rows.

        Each `%s` takes a value. Without values, the statement is sent as it is.
        """
        return self._execute(statement, values)[1]

    def records(self, statement: str, *values: object) -> list[dict[str, Any]]:
        """Return the rows by column name."""
        names, rows = self._execute(statement, values)
        return [dict(zip(names, row, strict=True)) for row in rows]

    def value(self, statement: str, *values: object) -> Any:
        """Return the last column of the first row; None if there is no row."""
        rows = self.rows(statement, *values)
        return rows[0][-1] if rows else None

    def literal(self, value: object) -> str:
        """Return a value as SQL, for statements that also contain names."""
        return str(self.connection.escape(value))

    def status(self, name: str) -> str:
        """Return a global status variable; empty if the server has none of that name."""
        return str(self.value("SHOW GLOBAL STATUS LIKE %s", name) or "")

    @cached_property
    def variables(self) -> dict[str, str]:
        """Return the global variables at the first use in this session."""
        return {str(name): str(value) for name, value in self.rows("SHOW GLOBAL VARIABLES")}

    @cached_property
    def is_mysql(self) -> bool:
        """Return whether it is MySQL rather than MariaDB."""
        return "mariadb" not in str(self.value("SELECT VERSION()")).lower()

    @cached_property
    def version(self) -> tuple[int, ...]:
        """Return the version, such as (10, 11, 14)."""
        return tuple(map(int, re.findall(r"\d+", str(self.value("SELECT VERSION()")))[:3]))

    def _execute(
        self, statement: str | bytes, values: Sequence[object]
    ) -> tuple[list[str], list[tuple[Any, ...]]]:
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(statement, tuple(values) or None)
                return [column[0] for column in cursor.description or ()], list(cursor.fetchall())
        except (pymysql.Error, OSError) as exc:
            raise as_error(self.name, exc) from exc


#: Opens a new session.
Connect = Callable[[], Server]


def as_error(name: str, exc: Exception) -> SqlError:
    """Return the client's exception as the agent's."""
    forget_tls_errors()
    code = exc.args[0] if exc.args and isinstance(exc.args[0], int) else 0
    text = str(exc.args[-1] if exc.args else "") or "the connection is closed"
    return SqlError(f"{name}: {presentable(text)}", code, name)


@dataclass(frozen=True, kw_only=True)
class Login:
    """How to connect to a server.

    hosts: tried in order. authority: a CA in PEM; without it, TLS is used if offered, but not verified.
    """

    hosts: Sequence[str]
    port: int = 3306
    user: str
    password: str = field(repr=False)
    authority: str = ""

    def connect(self, seconds: float | None = None) -> Server:
        """Return a session on the first host that answers. `seconds` is the limit for each answer."""
        failures = []
        for host in self.hosts:
            try:
                return self.connect_to(host, seconds)
            except SqlError as exc:
                failures.append(exc)
        raise SqlError("; ".join(map(str, failures)), failures[-1].code)

    def connect_to(self, host: str, seconds: float | None = None) -> Server:
        """Return a session on one of the hosts."""
        name = f"{host}:{self.port}"
        try:
            connection = open_session(
                (host, self.port),
                self.user,
                self.password,
                self.authority,
                seconds,
                host=host,
                settings=["wait_timeout = 86400"],
                max_allowed_packet=1 << 30,
            )
        except (pymysql.Error, OSError, RuntimeError) as exc:  # the last: an unknown authentication plugin
            raise as_error(name, exc) from exc
        return Server(name, connection, lambda: self.connect_to(host, seconds))


def user_databases(source: Server, wanted: Sequence[str]) -> list[str]:
    """Return the source's databases that are replicated: those in `wanted`, or else all but the system's."""
    found = sorted(str(name) for (name,) in source.rows("SHOW DATABASES"))
    ordinary = [name for name in found if name not in SYSTEM_DATABASES and not name.startswith("#mysql50#")]
    return [name for name in ordinary if not wanted or name in wanted]


def is_stack(server: Server) -> bool:
    """Return whether it is a member of a galera-swarm cluster."""
    return server.variables.get("wsrep_notify_cmd", "").startswith("/opt/galera-swarm/")
