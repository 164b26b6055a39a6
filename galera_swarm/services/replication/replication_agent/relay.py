"""A proxy between the member's replica and the source, so that stream.py sees each statement first.

The replica logs in with a one-time password, and then talks through the agent's session on the source. So the
member never stores the source's password. A relay serves one connection: the replica cannot reconnect by
itself, and every new start passes the agent's checks.

A packet of the MySQL protocol has three bytes of length, a sequence number, and the payload. A full packet is
continued in the next. In the binary log's stream, payload[0] is 0 before an event, whose type is payload[5].
"""

import hashlib
import hmac
import secrets
import select
import socket
import ssl
import struct
import threading
from contextlib import suppress

from pymysql.constants import CLIENT, COMMAND

from galera_swarm.services.agent_common.events import GTID, HEARTBEAT

from .errors import StopError
from .server import Server
from .stream import STATEMENTS, Rewriter
from .system import log_line

#: The source sends a heartbeat every two seconds.
SILENCE_SECONDS = 10
_LOGIN_SECONDS = 30
_FULL_PACKET, _END = 0xFFFFFF, 0xFE
_REWRITTEN = frozenset((GTID, HEARTBEAT, *STATEMENTS))
#: MySQL takes this flag for a request for its newer heartbeats, whose bytes MariaDB adds to its offset.
_ANNOTATE_ROWS = 2
#: What PyMySQL has agreed with the source, as far as it shapes the answers.
_CAPABILITIES = (
    CLIENT.LONG_PASSWORD
    | CLIENT.LONG_FLAG
    | CLIENT.PROTOCOL_41
    | CLIENT.TRANSACTIONS
    | CLIENT.SECURE_CONNECTION
    | CLIENT.MULTI_RESULTS
    | CLIENT.PLUGIN_AUTH
)


class Relay:
    """Serves one replica in a thread. It takes over the session `source`, and closes it at the end.

    refusal: the error for the statement at which it has ended the stream, if it has.
    """

    def __init__(self, source: Server, address: str, rewriter: Rewriter) -> None:
        self._source, self._rewriter, self.source_name = source, rewriter, source.name
        self._is_mysql = source.is_mysql
        self._listener = socket.create_server((address, 0))
        self.port: int = self._listener.getsockname()[1]
        self.password = secrets.token_hex(16)
        self.refusal: StopError | None = None
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        try:
            with self._source, self._listener, self._accept() as replica:
                self._listener.close()
                source: socket.socket = self._source.connection._sock  # type: ignore[attr-defined]
                source.settimeout(SILENCE_SECONDS)
                _pass_questions(replica, source, is_mysql=self._is_mysql)
                replica.settimeout(None)
                pass_events(source, replica, self._rewriter)
        except StopError as exc:
            self.refusal = exc
        except (OSError, EOFError) as exc:
            if not isinstance(exc, BrokenPipeError):  # that is the replica's own stop
                log_line(f"The connection to {self._source.name} has ended: {str(exc) or 'it was closed'}")

    def _accept(self) -> socket.socket:
        self._listener.settimeout(_LOGIN_SECONDS)
        while True:
            replica = self._listener.accept()[0]
            replica.settimeout(_LOGIN_SECONDS)
            replica.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with suppress(OSError, EOFError):
                if self._logs_in(replica):
                    return replica
            replica.close()

    def _logs_in(self, replica: socket.socket) -> bool:
        """Perform the server's side of mysql_native_password.

        The greeting has the source's version, since the replica takes it for its primary's.
        """
        salt = secrets.token_hex(10).encode()
        version = self._source.connection.server_version.encode()  # type: ignore[attr-defined]
        # The capabilities' lower half, the collation (utf8mb4), the status (autocommit), their upper half,
        # and the salt's length.
        flags = struct.pack("<HBHHB10x", _CAPABILITIES & 0xFFFF, 45, 2, _CAPABILITIES >> 16, len(salt) + 1)
        greeting = [
            b"\x0a",
            version,
            b"\0\1\0\0\0",
            salt[:8],
            b"\0",
            flags,
            salt[8:],
            b"\0mysql_native_password\0",
        ]
        replica.sendall(_packet(b"".join(greeting), 0))
        # After the header, 32 fixed bytes and the user's name come a length byte and 20 bytes of hash.
        answer = _read_packet(replica)[4 + 32 :].partition(b"\0")[2]
        once = hashlib.sha1(self.password.encode()).digest()  # noqa: S324 -- the protocol's
        mask = hashlib.sha1(salt + hashlib.sha1(once).digest()).digest()  # noqa: S324
        if not hmac.compare_digest(answer[1:21], bytes(a ^ b for a, b in zip(once, mask, strict=True))):
            return False
        replica.sendall(_packet(b"\0\0\0\2\0\0\0", 2))  # the OK packet
        return True


def _packet(payload: bytes, number: int) -> bytes:
    return len(payload).to_bytes(3, "little") + bytes([number & 0xFF]) + payload


def _received(connection: socket.socket, most: int = 1 << 18) -> bytes:
    if data := connection.recv(most):
        return data
    raise EOFError


def _read_packet(connection: socket.socket) -> bytes:
    data, size = b"", 4
    while len(data) < size:
        data += _received(connection, size - len(data))
        size = 4 + int.from_bytes(data[:3], "little") if len(data) >= 4 else 4
    return data


def _pass_questions(replica: socket.socket, source: socket.socket, *, is_mysql: bool) -> None:
    """Relay the replica's initial queries and their answers, until it requests the binary log."""
    while True:
        is_pending = isinstance(source, ssl.SSLSocket) and source.pending()
        ready = [source] if is_pending else select.select([replica, source], [], [], _LOGIN_SECONDS)[0]
        if replica in ready:
            packet = bytearray(_read_packet(replica))
            is_last = packet[4] == COMMAND.COM_BINLOG_DUMP
            if is_last and is_mysql:
                packet[9] &= ~_ANNOTATE_ROWS
            source.sendall(packet)
            if is_last:
                return
        else:
            replica.sendall(_received(source))


def pass_events(source: socket.socket, replica: socket.socket, rewriter: Rewriter) -> None:
    """Relay events until either side closes.

    Each packet is a status byte and an event, or the rest of a large one.
    """
    buffer, number, is_continued, is_over = bytearray(), 1, False, False
    while not is_over:
        buffer += _received(source)
        at, sent = 0, list[bytes]()
        try:
            while len(buffer) >= at + 4 and (
                end := at + 4 + int.from_bytes(buffer[at : at + 3], "little")
            ) <= len(buffer):
                payload = bytes(buffer[at + 4 : end])
                is_event = not is_continued and payload[0] == 0
                is_over = not is_continued and payload[0] == _END
                if is_event and (payload[5] in _REWRITTEN or rewriter.is_holding):
                    payloads = _rewritten(payload, rewriter)
                else:
                    payloads = [payload]
                sent += [_packet(payload, number + index) for index, payload in enumerate(payloads)]
                at, number, is_continued = end, number + len(payloads), len(payload) == _FULL_PACKET
        finally:  # all that precedes a refused statement is applied
            replica.sendall(b"".join(sent))
        del buffer[:at]


def _rewritten(payload: bytes, rewriter: Rewriter) -> list[bytes]:
    if len(payload) == _FULL_PACKET and payload[5] in STATEMENTS:
        message = "the source logged a statement of 16 MiB or more, which cannot be checked"
        raise StopError(message)
    return [b"\0" + event for event in rewriter.take(payload[1:])]
