"""A local socket forwarded through an SSH channel, for clients that need a real socket for TLS."""

import contextlib
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from providers.ssh.session import Session

_CHUNK = 65536


@contextmanager
def local_end(
    server: Session, host: str, port: int, *, timeout_seconds: float, whole_seconds: float
) -> Iterator[socket.socket]:
    """Yield a connection to an address as seen from the server, open until the block ends.

    timeout_seconds: for each read. whole_seconds: for the whole block, after which the connection is cut,
        because a response that trickles in never hits the read timeout.
    Raises like `Session.open_channel`, and TimeoutError if the block failed because of the cut.
    """
    channel = server.open_channel(host, port)
    ours, inner = socket.socketpair()
    ours.settimeout(timeout_seconds)
    pumps = [
        threading.Thread(target=pump, args=(channel.recv, inner.sendall, inner), daemon=True),
        threading.Thread(target=pump, args=(inner.recv, channel.sendall, inner), daemon=True),
    ]
    is_late = threading.Event()

    def cut() -> None:
        is_late.set()
        with contextlib.suppress(OSError):
            inner.shutdown(socket.SHUT_RDWR)

    timer = threading.Timer(whole_seconds, cut)
    timer.daemon = True
    for thread in (*pumps, timer):
        thread.start()
    try:
        yield ours
    except Exception as exc:
        if not is_late.is_set():
            raise
        message = f"it was not done within {whole_seconds:.0f} s"
        raise TimeoutError(message) from exc
    finally:
        timer.cancel()
        # A client that wrapped our socket in TLS owns it, and may not have closed it.
        for end in (inner, channel):
            with contextlib.suppress(OSError, EOFError):
                end.shutdown(socket.SHUT_RDWR)
        ours.close()
        channel.close()
        for thread in pumps:
            thread.join()
        inner.close()


def pump(receive: Callable[[int], bytes], send: Callable[[bytes], object], inner: socket.socket) -> None:
    """Copy bytes until EOF or an error, then shut the socket down so that the other direction ends too."""
    with contextlib.suppress(OSError, EOFError):
        while chunk := receive(_CHUNK):
            send(chunk)
    with contextlib.suppress(OSError):
        inner.shutdown(socket.SHUT_RDWR)
