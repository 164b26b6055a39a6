"""SQL from this machine to a stack in the sandbox, and the drill's writing client on such connections."""

import contextlib
import secrets
import ssl
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import pymysql

from galera_swarm.cli.operations.drill import ledger
from galera_swarm.cli.operations.drill.ledger import CLIENT_TIMEOUT_SECONDS

PATIENCE_SECONDS = 30
"""For an answer that has to come; the machine may be busy."""
MEMBER_NAME = "SET STATEMENT wsrep_sync_wait = 0 FOR SELECT @@wsrep_node_name"
"""Also answered by a member that applies nothing."""
AS_ON_THE_WRITER = "/*M! SET wsrep_OSU_method = TOI */"
"""Lets root prepare a test with DDL on any member."""


@dataclass(frozen=True)
class Endpoint:
    """An address. client_port: for a member's own address, the port that applications use on its server."""

    member: str
    host: str
    port: int
    client_port: int | None = None

    @property
    def for_clients(self) -> Endpoint:
        """Return the address at which ordinary accounts write. With one writer, it leads to that member."""
        return replace(self, port=self.client_port or self.port)


def endpoints_of(outputs: dict[str, Any]) -> list[Endpoint]:
    """Return each member's own address. Up to 0.7.0, that was also the clients'."""
    return [
        Endpoint(e["member"], e["host"], int(e.get("memberPort", e["port"])), int(e["port"]))
        for e in outputs["database"]["endpoints"]
    ]


def client_ports(outputs: dict[str, Any]) -> list[Endpoint]:
    """Return the stack's default addresses for applications, one for each member."""
    return [endpoint.for_clients for endpoint in endpoints_of(outputs)]


class Connection(pymysql.connections.Connection):
    """Uses TLS if the server offers it, unverified, as PyMySQL does by default.

    PyMySQL would load the system's CAs for each connection, which is most of a polling test's work.
    """

    def _create_ssl_ctx(self, _options: object) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context


def connect(
    endpoint: Endpoint,
    password: str,
    database: str | None = None,
    *,
    user: str = "root",
    seconds: int = CLIENT_TIMEOUT_SECONDS,
) -> pymysql.Connection[Any]:
    return Connection(
        host=endpoint.host,
        port=endpoint.port,
        user=user,
        password=password.encode(),
        database=database,
        connect_timeout=seconds,
        read_timeout=seconds,
        write_timeout=seconds,
        autocommit=True,
        init_command=AS_ON_THE_WRITER if user == "root" else None,
    )


def ask(
    endpoint: Endpoint, password: str, sql: str, seconds: int = PATIENCE_SECONDS, *, user: str = "root"
) -> list[tuple[Any, ...]]:
    """Return the rows of one statement on one member."""
    connection = connect(endpoint, password, user=user, seconds=seconds)
    try:
        with connection.cursor() as cursor:
            cursor.execute(sql)
            return list(cursor.fetchall())
    finally:
        connection.close()


def wsrep(endpoint: Endpoint, password: str, *, user: str = "root") -> dict[str, str]:
    """Return the member's wsrep status, or an empty mapping when it does not answer."""
    sql = "SHOW GLOBAL STATUS LIKE 'wsrep%'"
    try:
        rows = ask(endpoint, password, sql, CLIENT_TIMEOUT_SECONDS, user=user)
    except pymysql.err.MySQLError:
        return {}
    return {str(name): str(value) for name, value in rows}


def synced(endpoints: Sequence[Endpoint], password: str) -> bool:
    """Return whether all members are Synced and Primary, in one cluster of exactly their number."""
    answers = [wsrep(endpoint, password) for endpoint in endpoints]
    return (
        all(
            answer.get("wsrep_local_state_comment") == "Synced"
            and answer.get("wsrep_cluster_status") == "Primary"
            and answer.get("wsrep_cluster_size") == str(len(endpoints))
            for answer in answers
        )
        and len({answer["wsrep_cluster_state_uuid"] for answer in answers}) == 1
    )


@dataclass
class Ledger(ledger.Ledger):
    """Writes rows to whichever endpoint answers, beginning with the first, as a user of its own.

    Of a member's endpoint, it uses the clients' port for writing.

    password: root's, to begin with. client_host: the host part of its account.
    tries_next_endpoint: a connection that one endpoint refuses is asked of the next one, as by a client that
        was given several addresses; it is a refusal only when all of them refuse.
    """

    endpoints: Sequence[Endpoint]
    password: str
    name: str = "ledger"
    tries_next_endpoint: bool = False
    client_host: str = "%"
    _own: str = field(default_factory=secrets.token_hex)
    _writing: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)

    def __enter__(self) -> Ledger:
        for statement in (
            f"CREATE DATABASE IF NOT EXISTS {self.name}",
            f"CREATE TABLE IF NOT EXISTS {self.name}.entries (n INT PRIMARY KEY)",
            f"DELETE FROM {self.name}.entries",
            f"CREATE USER IF NOT EXISTS {self.name}@'{self.client_host}'",
            f"ALTER USER {self.name}@'{self.client_host}' IDENTIFIED BY '{self._own}'",
            f"GRANT ALL PRIVILEGES ON {self.name}.* TO {self.name}@'{self.client_host}'",
        ):
            ask(self.endpoints[0], self.password, statement)
        self._writing.enter_context(self.writing("entries", self._connect))
        return self

    def __exit__(self, *_: object) -> None:
        self._writing.close()

    def _connect(self, turn: int) -> pymysql.Connection[Any]:
        count = len(self.endpoints)
        last = turn + (count - 1 if self.tries_next_endpoint else 0)
        for attempt in range(turn, last):
            with contextlib.suppress(pymysql.err.MySQLError, OSError):
                return self._through(self.endpoints[attempt % count].for_clients)
        return self._through(self.endpoints[last % count].for_clients)

    def _through(self, endpoint: Endpoint, seconds: int = CLIENT_TIMEOUT_SECONDS) -> pymysql.Connection[Any]:
        return connect(endpoint, self._own, self.name, user=self.name, seconds=seconds)

    def status(self, endpoint: Endpoint) -> dict[str, str]:
        """Return the member's wsrep status, also while root's password changes.

        The result is empty when it does not answer.
        """
        return wsrep(endpoint, self._own, user=self.name)

    def lost_on(self, endpoint: Endpoint) -> set[int]:
        """Acknowledged rows that this member does not have."""
        written = set(self.acknowledged)
        with self._through(endpoint, PATIENCE_SECONDS) as connection:
            return written - ledger.rows_on(connection, "entries")
