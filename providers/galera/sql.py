"""Runs SQL on a member through an SSH channel to its server, so that no SQL port has to be public."""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, cast

from galera_swarm.services.agent_common.login import ALLOW_DDL
from providers.containers import OWN_PORT_OFFSET
from providers.galera.errors import GaleraError
from providers.galera.tls_files import verified_by
from providers.patience import ANSWER_SECONDS, Patience
from providers.ssh import Session, SshError, Target, UnreachableError, connect
from providers.stateless import whole

if TYPE_CHECKING:
    import socket

    import paramiko
    from pymysql.connections import Connection

    SqlConnection = Connection[Any]

#: The timeout for one response. A DDL statement waits for the whole cluster.
SQL_SECONDS = 60
_SCRIPT_SECONDS = 24 * 3600
#: How long to wait for a member's server before trying the next one.
MEMBER_PATIENCE_SECONDS = 8.0
#: The root password inside a member's container, where the supervisor reads it.
ROOTS_FILE = "/run/secrets/galera_root_password"
#: Relays stdin and stdout to the socket of the member that publishes a port.
_RELAY = (
    'exec docker exec -i "$(docker ps -q --filter publish={port} | head -n 1)"'
    " socat - UNIX-CONNECT:/run/mysqld/mysqld.sock"
)
#: Lists the ports of the swarm's containers, as in `0.0.0.0:13306->3306/tcp`.
_PUBLISHED = "docker ps --filter label=com.docker.swarm.service.name --format '{{.Ports}}'"
#: MariaDB's error for a wrong user or password.
ACCESS_DENIED = 1045
#: Too many connections, not ready for queries (WSREP), shutting down, and the client's connection errors.
_UNAVAILABLE = frozenset({1040, 1047, 1053, *range(2000, 2100)})
#: Lock wait timeout and deadlock. Galera also reports a conflict with another member as a deadlock.
_LOCK_CONFLICT = frozenset({1205, 1213})


class NoSqlError(GaleraError):
    """A member does not accept SQL, perhaps only for the moment."""


class SqlBusyError(GaleraError):
    """A statement conflicted with another one, and may be retried."""


class SqlDeniedError(GaleraError):
    """The member refuses the password."""


@contextmanager
def sql(
    server: Session,
    port: int,
    password: str,
    *,
    user: str = "root",
    authority: str = "",
    for_scripts: bool = False,
    host: str = "127.0.0.1",
    seconds: float | None = None,
    writes: bool = False,
) -> Iterator[SqlConnection]:
    """Yield a connection to the member on this server, closed at the end of the block.

    authority: the CA certificate that verifies the member before it receives a password; by default the one
    stored on its server. Without any, TLS is used if the member offers it, since root needs it then.
    for_scripts: allow several statements in a request, and responses that take hours.
    host: another address, as the server sees it. seconds: for connecting and for each response.
    writes: on a read-only cluster, log in on the member's socket, because only root@localhost may write.
    MariaDB's errors, including those inside the block, become NoSqlError (no answer), SqlDeniedError (wrong
    password), SqlBusyError (lock conflict) or GaleraError. Raises SshError if the SSH session is lost.
    """
    import pymysql

    def channel() -> paramiko.Channel:
        return server.open_channel(host, port, seconds) if seconds else server.open_channel(host, port)

    connection = _client(user, password, authority or verified_by(server), for_scripts, seconds)
    try:
        _connect(connection, channel())
        if writes and is_read_only(connection):
            connection.close()
            connection = _client(user, password, None, for_scripts, seconds)
            _connect(connection, server.open_command(_RELAY.format(port=port)))
        yield connection
    except pymysql.err.MySQLError as exc:
        raise _translated(exc, server.name, port, user) from exc
    except (UnreachableError, OSError, EOFError) as exc:
        message = f"SQL on {server.name}:{port} does not answer: {_error_text(exc)}"
        raise NoSqlError(message) from exc
    finally:
        if connection.open:
            connection._force_close()  # type: ignore[attr-defined]


def current_port(server: Session, port: int) -> int:
    """Return the port that the member which has or had `port` publishes on this server now.

    A change of `database.writers` moves it. Some resources run before that restart, and a refresh or a
    deletion gets the port of an earlier run. Raises NoSqlError if only a load balancer is at the port.
    """
    listed = server.run(_PUBLISHED, timeout_seconds=SQL_SECONDS).stdout
    targets = {int(published): target for published, target in re.findall(r":(\d+)->(\d+)/tcp", listed)}
    for candidate in (port, port + OWN_PORT_OFFSET, port - OWN_PORT_OFFSET):
        if targets.get(candidate) == "3306":
            return candidate
    if port in targets:
        message = f"SQL on {server.name}:{port} does not answer: no member runs there"
        raise NoSqlError(message)
    return port


def is_read_only(connection: SqlConnection) -> bool:
    """Return whether the whole cluster is read-only (services/supervisor/standby.py)."""
    return bool(rows(connection, "SHOW TABLES FROM mysql LIKE 'galera_swarm_read_only'"))


def _client(
    user: str, password: str, authority: str | None, for_scripts: bool, seconds: float | None
) -> SqlConnection:
    """Return a client that is not connected yet. authority: empty for TLS if offered, and None for no TLS."""
    # Imported late, since a run without changes executes no SQL.
    import pymysql
    from pymysql.constants import CLIENT

    from providers.ssh.tls_channel import OverChannel

    tls = OverChannel(authority or "")
    client = pymysql.connect(
        user=user,
        # As bytes: PyMySQL would send text in Latin-1, and the members have it from a file in UTF-8.
        password=password.encode(),
        charset="utf8mb4",
        autocommit=None,
        # Otherwise no read would return during a schema change, or from a member that a dump has locked.
        init_command=f"SET wsrep_sync_wait = 0 {ALLOW_DDL}",
        defer_connect=True,
        connect_timeout=10,
        client_flag=CLIENT.MULTI_STATEMENTS if for_scripts else 0,
        read_timeout=seconds or (_SCRIPT_SECONDS if for_scripts else SQL_SECONDS),
        write_timeout=seconds or SQL_SECONDS,
        ssl=tls if authority else None,
        ssl_disabled=authority is None,
    )
    client.ctx = tls  # type: ignore[attr-defined]  # as an argument, it would make TLS mandatory
    return client


def _connect(connection: SqlConnection, channel: paramiko.Channel) -> None:
    channel.settimeout(10.0)
    connection.connect(cast("socket.socket", channel))


@contextmanager
def any_member(props: Mapping[str, Any], *, or_its_own: bool = False) -> Iterator[SqlConnection]:
    """Yield a connection to the first member that is ready for queries.

    props: a resource's `members` (SSH inputs), `port` and `root_password`.
    or_its_own: if that password is refused, use the one in the member's own secret. Deletions need this,
    because Pulumi passes them the last recorded state, and the password may have changed in the same run.
    Raises GaleraError, with each member's reason, if none is ready.
    """
    password = str(props["root_password"])
    reasons: list[str] = []
    for ssh in props["members"]:
        target = Target.from_inputs(ssh)
        found = False
        try:
            with (
                connect(target, deadline_seconds=MEMBER_PATIENCE_SECONDS) as server,
                sql(
                    server,
                    port := current_port(server, whole(props, "port")),
                    _accepted_password(server, port, password) if or_its_own else password,
                    writes=True,
                ) as connection,
            ):
                state = values(connection, "SHOW GLOBAL STATUS LIKE 'wsrep_ready'").get("wsrep_ready")
                if state == "ON":
                    found = True
                    yield connection
                    return
                reasons.append(f"{target}: not ready")
        except (SshError, NoSqlError) as exc:
            if found:
                raise
            reasons.append(str(exc))
    message = (
        f"no member of the cluster accepts SQL ({'; '.join(reasons) or 'none is named'}): see `galera-swarm"
        " status`"
    )
    raise (NoSqlError if reasons else GaleraError)(message)


def execute(
    props: Mapping[str, Any],
    who: str,
    statements: Callable[[SqlConnection], object],
    *,
    or_its_own: bool = False,
) -> None:
    """Run idempotent statements on a ready member (see `any_member`), retrying after transient errors.

    A cluster that has just started on a busy machine may lose its quorum briefly, and hold locks for long.
    `who` names the subject in progress lines. Raises SqlDeniedError at once, and GaleraError if other errors
    persist.
    """

    def attempt() -> bool:
        with any_member(props, or_its_own=or_its_own) as connection:
            statements(connection)
        return True

    def give_up(reason: str) -> bool:
        raise GaleraError(reason)

    patience = Patience(ANSWER_SECONDS)
    patience.until(attempt, who=who, gives_up=give_up, passing=(NoSqlError, SqlBusyError))


def _accepted_password(server: Session, port: int, password: str) -> str:
    """Return `password` if the member accepts it, otherwise the password in the member's own secret."""
    try:
        with sql(server, port, password):
            return password
    except SqlDeniedError:
        own = server.run(
            f'c=$(docker ps -q --filter publish={port} | head -n 1) && [ -n "$c" ] &&'
            f' docker exec "$c" cat {ROOTS_FILE}',
            timeout_seconds=SQL_SECONDS,
        )
        return own.stdout.rstrip("\n") if own.ok else password


def rows(connection: SqlConnection, statement: str | bytes, *args: object) -> list[tuple[Any, ...]]:
    """Return all rows of one statement; arguments are escaped by the client."""
    with connection.cursor() as cursor:
        cursor.execute(statement, args or None)
        return [tuple(row) for row in cursor.fetchall()]


def values(connection: SqlConnection, statement: str) -> dict[str, str]:
    """Return a two-column result, such as that of SHOW STATUS, as a dictionary."""
    return {str(row[0]): str(row[1]) for row in rows(connection, statement)}


def _translated(exc: Exception, server: str, port: int, user: str) -> GaleraError:
    code = exc.args[0] if exc.args and isinstance(exc.args[0], int) else 0
    if code == ACCESS_DENIED:
        return SqlDeniedError(
            f"the member on {server} refuses the stack's password for {user}: set it back there, or correct"
            " the stack's configuration"
        )
    if code in _UNAVAILABLE or code == 0:
        return NoSqlError(f"SQL on {server}:{port} does not answer: {_error_text(exc)}")
    kind = SqlBusyError if code in _LOCK_CONFLICT else GaleraError
    return kind(f"SQL on {server}:{port} failed: {_error_text(exc)}")


def _error_text(exc: BaseException) -> str:
    return str(exc.args[1]) if len(exc.args) > 1 else str(exc) or type(exc).__name__
