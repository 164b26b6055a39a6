"""Opens PyMySQL sessions. The backup agent uses the image's clients instead."""

import socket
import ssl
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import pymysql

from galera_swarm.services.agent_common.login import AGENT_USER, SESSION, is_from_server, log_in


def forget_tls_errors() -> None:
    """Empty OpenSSL's error queue, as a side effect of setting an invalid cipher list.

    Python 3.13 leaves a broken socket's error there, which then fails the thread's next read.
    """
    with suppress(ssl.SSLError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("no-such-cipher")


def open_session(
    address: tuple[str, int],
    user: str,
    password: str,
    authority: str,
    seconds: float | None,
    *,
    settings: Sequence[str] = (),
    **options: Any,
) -> "pymysql.Connection[Any]":
    """Return a session with autocommit. Raises MySQLError. seconds: the limit for each answer.

    authority: a CA in PEM that verifies the option `host`; without it, TLS is used if offered.
    settings: further assignments for SET SESSION.
    """
    context = ssl.create_default_context(cadata=authority) if authority else None
    if context:
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # MySQL's generated certificates lack extensions
    if user == AGENT_USER:  # An agent must not hang on a member that applies nothing.
        settings = [*settings, "wsrep_sync_wait = 0"]
    options |= {"ssl": context, "read_timeout": seconds, "write_timeout": seconds, "autocommit": True}
    options |= {"init_command": ", ".join([SESSION, *settings]), "port": address[1], "connect_timeout": 3}

    def attempt(name: str) -> "pymysql.Connection[Any]":
        forget_tls_errors()
        connection = pymysql.connect(user=name, password=password.encode(), defer_connect=True, **options)
        try:
            channel = socket.create_connection(address, timeout=3)
            channel.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            channel.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            channel.settimeout(None)
            connection.connect(channel)
        except OSError as exc:
            raise pymysql.OperationalError(2003, f"Can't connect to {address[0]} ({exc})") from exc
        connection.query("SHOW WARNINGS")  # with an expired password, only SET succeeds
        return connection

    return log_in(user, attempt, lambda exc: exc.args and is_from_server(exc.args[0]))
