"""A company's proxy that reaches nothing."""

import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field


@dataclass
class FakeProxy:
    """Answers 403 on a loopback port. requests: the method and target of each request."""

    url: str = ""
    requests: list[str] = field(default_factory=list)


@contextmanager
def refusing_proxy() -> Iterator[FakeProxy]:
    """Runs the proxy during the block."""
    proxy = FakeProxy()

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError):
                proxy.requests.append(" ".join(self.request.recv(65536).decode(errors="replace").split()[:2]))
                self.request.sendall(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        proxy.url = f"http://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield proxy
        finally:
            server.shutdown()
