"""The session that polls the server, and the login that it passes on to the image's programs."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pymysql

from galera_swarm.services.agent_common.client_options import UNVERIFIED, login_options
from galera_swarm.services.agent_common.login import EXTRA_PORT
from galera_swarm.services.supervisor.polling.answers import STATEMENTS, Down, Failure, Poll, parse_status
from galera_swarm.services.supervisor.run_files import CROWDED
from galera_swarm.services.supervisor.sql import Login, SqlError
from galera_swarm.services.supervisor.state import State

#: It then logs in again, to check that new clients can.
_POLLS_PER_LOGIN = 10
_TOO_MANY_CONNECTIONS = 1040


class Client:
    """Has its own connection, since a `Session` would wait a second time for a server that hangs.

    logins: the monitor, which has no privileges, and then the administrators, who are exempt from
        init_connect and from most limits.
    listens: whether the server's port is open. has_tls: whether the server has our certificate.
    """

    def __init__(
        self,
        state: State,
        connect: "Callable[[Login], pymysql.Connection[Any]]",
        logins: Sequence[Login],
        listens: Callable[[], bool],
        *,
        has_tls: bool,
        has_extra_port: bool,
    ) -> None:
        self._state, self._connect, self._listens, self._has_tls = state, connect, listens, has_tls
        self._monitor, *self._administrators = logins
        self._connection: pymysql.Connection[Any] | None = None
        self._login: Login | None = None
        self._polls, self._has_extra_port = 0, has_extra_port

    def poll(self) -> Poll:
        # A closed session proves nothing, so it is replaced at once. The monitor comes twice, so that a
        # passing error does not leave the polls with an administrator.
        logins = [self._monitor, self._monitor, *self._administrators]
        for login in [self._login, *logins] if self._login else logins:
            try:
                return self._poll_as(replace(login, on_socket=not self._state.is_crowded))
            except SqlError as exc:
                self.close()
                if _is_timeout(exc):
                    return Failure.LATE
                if exc.args[:1] == (_TOO_MANY_CONNECTIONS,):
                    return Failure.FULL
                if not self._listens():
                    return Down(" ".join(str(exc).split()))
        return Failure.REFUSED

    def _poll_as(self, login: Login) -> Poll:
        if not self._connection or login != self._login or self._polls >= _POLLS_PER_LOGIN:
            self._disconnect()
            self._connection = self._connect(login)
        self._polls += 1
        values: dict[str, str] = {}
        with self._connection.cursor() as cursor:
            for statement in STATEMENTS:
                cursor.execute(statement)
                values.update(cursor.fetchall())
        self._login = login
        return parse_status(values)

    def _disconnect(self) -> None:
        if self._connection:
            with suppress(SqlError):
                self._connection.close()
        self._connection, self._polls = None, 0

    def close(self) -> None:
        self._disconnect()
        self._login = None

    def set_crowded(self, *, is_crowded: bool) -> None:
        """Send our own sessions, those of commands and an SST to the extra port, or back."""
        if self._has_extra_port and is_crowded != self._state.is_crowded:
            self._state.publish(CROWDED, self._options(self._extra_port_login()) if is_crowded else "")
            self._state.is_crowded = is_crowded

    def _extra_port_login(self) -> Login:
        """Remote root may have been removed."""
        root, agent = (replace(login, on_socket=False) for login in self._administrators)
        try:
            self._connect(root).close()
        except SqlError as exc:
            return root if _is_timeout(exc) else agent
        return root

    def _options(self, login: Login) -> str:
        """Return an option file that takes the image's clients to the extra port."""
        lines = [*login_options(login.user, login.password), "host=127.0.0.1", f"port={EXTRA_PORT}"]
        return "\n".join([*lines, *[UNVERIFIED, "ssl"] * self._has_tls])


def _is_timeout(error: SqlError) -> bool:
    """A socket whose backlog is full does not wait: its server accepts no connections."""
    return isinstance(error.__context__, TimeoutError | BlockingIOError)
