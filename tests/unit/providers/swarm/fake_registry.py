"""A fake image registry on loopback."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

TOKEN = "a stranger's"


@dataclass
class Registry:
    """A registry with `library/mariadb:11.8`.

    realm: where anonymous tokens come from; empty if none is needed.
    """

    address: str = ""
    realm: str = ""
    status: int = 0
    asked: list[str] = field(default_factory=list)

    def answer(self, path: str, authorization: str) -> tuple[int, dict[str, str], bytes]:
        self.asked.append(path)
        if path.startswith("/token?"):
            return 200, {}, json.dumps({"token": TOKEN}).encode()
        if self.realm and authorization != f"Bearer {TOKEN}":
            return 401, {"WWW-Authenticate": f'Bearer realm="{self.realm}",service="here"'}, b""
        there = path == "/v2/library/mariadb/manifests/11.8"
        return self.status or (200 if there else 404), {"Location": f"{self.address}/elsewhere"}, b""


@contextmanager
def running_registry() -> Iterator[Registry]:
    made = Registry()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, headers, body = made.answer(self.path, self.headers.get("Authorization", ""))
            self.send_response(status)
            for name, value in {**headers, "Content-Length": str(len(body))}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_HEAD = do_GET  # noqa: N815

        def log_message(self, *_: Any) -> None:
            return

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        made.address = f"http://127.0.0.1:{server.server_port}"
        yield made
        server.shutdown()
