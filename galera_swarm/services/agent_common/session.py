"""Opens PyMySQL sessions."""

import socket
import ssl
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import pymysql

from galera_swarm.services.agent_common.login import AGENT_USER, ALLOW_DDL, SESSION, is_from_server, log_in


def forget_tls_errors() -> None:
    """Empty OpenSSL's error queue, as a side effect of setting an invalid cipher list.

    Python 3.13 leaves a broken socket's error there, which then fails the thread's next read.
    """
    with suppress(ssl.SSLError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("no-such-cipher")


def _tls_context(authority: str, verify_flags: int) -> ssl.SSLContext:
    """Return a context without the system's CAs, which take longer to load than a login takes."""
    if not authority:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context
    context = ssl.create_default_context(cadata=authority.encode("ascii", "ignore").decode())  # in comments
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # MySQL's generated certificates lack extensions
    context.verify_flags |= verify_flags
    return context


def _channel(address: tuple[str, int]) -> socket.socket:
    channel = socket.create_connection(address, timeout=3)
    channel.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    channel.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    channel.settimeout(None)
    return channel


def open_session(
    address: tuple[str, int] | Path,
    user: str,
    password: str,
    authority: str,
    seconds: float | None,
    *,
    settings: Sequence[str] = (),
    verify_flags: int = 0,
    **options: Any,
) -> "pymysql.Connection[Any]":
    """Return a session with autocommit. Raises MySQLError. seconds: the limit for each answer.

    address: a host and port, or a Unix socket.
    authority: a CA in PEM that verifies the option `host`; without it, TLS is used if offered.
    settings: further assignments for SET SESSION. verify_flags: further flags of OpenSSL.
    """
    context = _tls_context(authority, verify_flags)
    if user == AGENT_USER:  # An agent must not hang on a member that applies nothing.
        settings = [*settings, f"wsrep_sync_wait = 0 {ALLOW_DDL}"]
    options |= {"unix_socket": str(address)} if isinstance(address, Path) else {"port": address[1]}
    options |= {"ssl": context} if authority else {"ssl_disabled": True}
    options |= {"read_timeout": seconds, "write_timeout": seconds, "autocommit": True}
    options |= {"init_command": ", ".join([SESSION, *settings]), "connect_timeout": 3}

    def attempt(name: str) -> "pymysql.Connection[Any]":
        forget_tls_errors()
        connection = pymysql.connect(user=name, password=password.encode(), defer_connect=True, **options)
        if isinstance(address, Path):
            connection.connect()
        else:
            # As an argument, a context would make TLS mandatory.
            connection.ssl, connection.ctx = True, context  # type: ignore[attr-defined]
            try:
                connection.connect(_channel(address))
            except OSError as exc:
                raise pymysql.OperationalError(2003, f"Can't connect to {address[0]} ({exc})") from exc
        connection.query("SHOW WARNINGS")  # with an expired password, only SET succeeds
        return connection

    return log_in(user, attempt, lambda exc: exc.args and is_from_server(exc.args[0]))
