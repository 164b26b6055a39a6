"""TLS over an SSH channel. The `ssl` module cannot wrap a channel, so records pass through memory buffers.

The peer is verified only if a CA certificate is given.
"""

import io
import ssl
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import paramiko
    from _typeshed import WriteableBuffer

_CHUNK = 16384
#: OpenSSL's X509_V_FLAG_NO_CHECK_TIME, which `ssl` does not export. This program renews the certificates, so
#: neither an expired one nor a wrong clock may lock it out.
_NO_CHECK_TIME = 0x200000


class TlsChannel(io.RawIOBase):
    """A TLS connection with the part of the socket interface that PyMySQL needs.

    authority: the CA certificate in PEM, which must have signed the peer's certificate for `name`.
    Raises EOFError if the peer aborts the handshake, OSError, and the channel's errors.
    """

    def __init__(self, channel: paramiko.Channel, authority: str = "", name: str = "localhost") -> None:
        super().__init__()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if authority:
            context.load_verify_locations(cadata=authority)
            context.verify_flags |= _NO_CHECK_TIME
        else:
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        self._channel = channel
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(
            self._incoming, self._outgoing, server_hostname=name if authority else None
        )
        self._run(self._tls.do_handshake)

    @property
    def shown(self) -> bytes:
        """Return the peer's certificate, in DER."""
        return self._tls.getpeercert(binary_form=True) or b""

    def _run[T](self, step: Callable[[], T]) -> T:
        """Run a TLS operation, sending and receiving records until it completes."""
        while True:
            try:
                done = step()
            except ssl.SSLWantReadError:
                self._flush()
                received = self._channel.recv(_CHUNK)
                if not received:
                    raise EOFError from None
                self._incoming.write(received)
                continue
            self._flush()
            return done

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._channel.sendall(self._outgoing.read())

    def sendall(self, data: bytes) -> None:
        left = memoryview(data)
        while left:
            written = self._run(lambda part=left: self._tls.write(part))  # type: ignore[misc]
            left = left[written:]

    def recv_arrived(self, size: int) -> bytes:
        """Read the channel once, and return all that can be decrypted: maybe nothing. Raises EOFError.

        For a caller that has waited for the channel with `select`, and must not block for a further record.
        """
        if not (received := self._channel.recv(size)):
            raise EOFError
        self._incoming.write(received)
        parts = []
        with suppress(ssl.SSLWantReadError, ssl.SSLZeroReturnError):
            while part := self._tls.read(_CHUNK):
                parts.append(part)
        return b"".join(parts)

    def readable(self) -> bool:
        """Required by the buffered reader of `makefile`."""
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        """Read decrypted bytes; returns 0 at EOF."""
        view = memoryview(buffer).cast("B")
        try:
            received = self._run(lambda: self._tls.read(len(view)))
        except EOFError, ssl.SSLZeroReturnError:
            return 0
        view[: len(received)] = received
        return len(received)

    def makefile(self, _mode: str = "rb") -> io.BufferedReader:
        return io.BufferedReader(self)

    def settimeout(self, seconds: float | None) -> None:
        self._channel.settimeout(seconds)

    def close(self) -> None:
        """Close the TLS connection and its channel."""
        if not self.closed:
            self._channel.close()
        super().close()


class OverChannel(ssl.SSLContext):
    """An SSLContext for a client that wraps its own socket, but was given an SSH channel instead."""

    _authority: str

    def __new__(cls, authority: str = "") -> OverChannel:
        context = super().__new__(cls, ssl.PROTOCOL_TLS_CLIENT)
        context._authority = authority
        return context

    def wrap_socket(self, sock: Any, *_: Any, **__: Any) -> Any:
        return TlsChannel(sock, self._authority)
