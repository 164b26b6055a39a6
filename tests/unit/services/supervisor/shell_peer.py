"""Serves the peer protocol with a member's real scripts, on the loopback interface."""

import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE


@contextmanager
def serving(peer: Shell, address: str = "127.0.0.1", port: int = 0) -> Iterator[int]:
    """Yield the port."""

    def serve() -> None:
        with suppress(OSError):
            while True:
                with listener.accept()[0] as stream:
                    subprocess.run(
                        [SERVICE / "answer"], stdin=stream, stdout=stream, env=peer.environment(), check=False
                    )

    with socket.create_server((address, port)) as listener:
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()
