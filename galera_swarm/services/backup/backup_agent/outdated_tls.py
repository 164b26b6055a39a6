"""Lets an agent reach a member whose certificate is genuine, but has expired or is not valid yet.

Applications that do not verify keep writing then, so backups have to continue. mariadb-backup and
mariadb-binlog cannot ignore only the dates, not even with a pinned fingerprint. So they connect to a relay on
the container's loopback address, which adds the TLS and verifies the issuer and the name on each connection.
"""

import functools
import select
import socket
import ssl
import threading
from contextlib import ExitStack, suppress
from pathlib import Path

#: OpenSSL's X509_V_FLAG_NO_CHECK_TIME.
NO_CHECK_TIME = 0x200000
#: The capability CLIENT_SSL in the second byte of a login. A request for TLS is a login's first bytes.
_CLIENT_SSL, _REQUEST_BYTES = 0x08, 32
#: The first bytes of the packets that end a login.
_OK, _ERROR = b"\0", b"\xff"
_UNKNOWN_ERROR = _ERROR + (1105).to_bytes(2, "little") + b"#HY000"
_LOGIN_SECONDS = 30


class OutdatedTls:
    """The relay to one member. login: an option file without TLS."""

    def __init__(self, host: str, port: int, authority: Path, login: Path) -> None:
        self._address, self.authority, self._login = (host, port), authority, login

    @functools.cached_property
    def options(self) -> list[str]:
        """Return a client's options for the relay, which starts now and ends with this process."""
        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self._accept, args=(listener,), daemon=True).start()
        host, port = listener.getsockname()
        return [f"--defaults-file={self._login}", "--protocol=tcp", f"--host={host}", f"--port={port}"]

    def _accept(self, listener: socket.socket) -> None:
        while True:
            with suppress(OSError):
                threading.Thread(target=self._serve, args=listener.accept()[:1], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, ExitStack() as links, suppress(OSError):
            number = 0
            try:
                plain = links.enter_context(socket.create_connection(self._address, _LOGIN_SECONDS))
                for link in (client, plain):
                    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                _send(client, 0, _without_tls(_receive(plain)[1]))
                number, login = 2, bytearray(_receive(client)[1])
                login[1] |= _CLIENT_SSL
                _send(plain, 1, bytes(login[:_REQUEST_BYTES]))
                member = links.enter_context(self._verified(plain))
            except OSError as exc:
                _send(client, number, _UNKNOWN_ERROR + f"no verified connection: {exc}".encode())
                return
            _send(member, 2, bytes(login))
            _relay(client, member)

    def _verified(self, link: socket.socket) -> ssl.SSLSocket:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.authority)
        context.verify_flags |= NO_CHECK_TIME
        return context.wrap_socket(link, server_hostname=self._address[0])


def _without_tls(greeting: bytes) -> bytes:
    """Return the greeting without its offer of TLS, which mariadb-backup 11.8 takes up despite `skip-ssl`."""
    at = greeting.find(0) + 15  # after the version, the connection's id, a salt and a byte of capabilities
    if greeting.startswith(_ERROR) or at >= len(greeting):
        return greeting
    return greeting[:at] + bytes([greeting[at] & ~_CLIENT_SSL]) + greeting[at + 1 :]


def _relay(client: socket.socket, member: ssl.SSLSocket) -> None:
    """Relay between client and member.

    Until the login ends, the member counts one more packet than the client: the request for TLS.
    """
    while True:
        number, answer = _receive(member)
        _send(client, number - 1, answer)
        if answer.startswith((_OK, _ERROR)):
            break
        _send(member, number + 1, _receive(client)[1])
    member.settimeout(None)
    while True:
        for source in select.select([client, member], [], [])[0]:
            if not (data := source.recv(1 << 16)):  # more than a TLS record, so nothing stays buffered
                return
            (member if source is client else client).sendall(data)


def _send(link: socket.socket, number: int, payload: bytes) -> None:
    link.sendall(len(payload).to_bytes(3, "little") + bytes([number]) + payload)


def _receive(link: socket.socket) -> tuple[int, bytes]:
    """Return a packet's sequence number and payload."""
    head = _exactly(link, 4)
    return head[3], _exactly(link, int.from_bytes(head[:3], "little"))


def _exactly(link: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        if not (more := link.recv(size - len(data))):
            message = "the connection was closed"
            raise ConnectionError(message)
        data += more
    return data
