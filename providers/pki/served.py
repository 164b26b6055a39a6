"""Reads when the certificate that a server presents right now expires, for `status` and readiness checks."""

import ssl
import struct
from collections.abc import Callable
from datetime import datetime
from typing import TYPE_CHECKING

from providers.ssh import Session, SshError
from providers.ssh.tls_channel import TlsChannel

if TYPE_CHECKING:
    import paramiko

#: Seconds for one answer within a handshake.
REPLY_SECONDS = 4.0


def served_until(server: Session, host: str, port: int) -> datetime | None:
    """Return when the certificate at an address expires, as seen from the server. None if none is presented.

    The certificate is not verified, so an expired one is reported like any other.
    """
    return _until(server, host, port, lambda _: None)


def sql_served_until(server: Session, host: str, port: int) -> datetime | None:
    """Act like `served_until` for a database server, which starts TLS only when the client requests it."""
    return _until(server, host, port, _request_tls)


def _until(
    server: Session, host: str, port: int, begin: Callable[[paramiko.Channel], None]
) -> datetime | None:
    # Lazy: the package is slow to load, and is needed only to parse a certificate.
    from providers.pki.x509 import end_of

    try:
        channel = server.open_channel(host, port)
    except SshError:
        return None
    try:
        channel.settimeout(REPLY_SECONDS)
        begin(channel)
        return end_of(ssl.DER_cert_to_PEM_cert(TlsChannel(channel).shown))
    except OSError, EOFError:
        return None
    finally:
        channel.close()


def _request_tls(channel: paramiko.Channel) -> None:
    """Read the server's greeting and answer with the SSLRequest of MariaDB's and MySQL's protocol.

    A packet is a length in three bytes, a sequence number and the payload. The request holds only the
    capabilities, the maximum packet size and a character set.
    """
    greeting = _received(channel, int.from_bytes(_received(channel, 4)[:3], "little"))
    if greeting[:1] == b"\xff":
        raise EOFError
    capabilities = 0x0200 | 0x0800 | 0x8000  # protocol 4.1, TLS, 4.1 authentication
    # The packet has 32 bytes and the sequence number 1. Character set 45 is utf8mb4.
    channel.sendall(struct.pack("<IIIB23x", 32 | 1 << 24, capabilities, 0, 45))


def _received(channel: paramiko.Channel, size: int) -> bytes:
    received = b""
    while len(received) < size:
        more = channel.recv(size - len(received))
        if not more:
            raise EOFError
        received += more
    return received
