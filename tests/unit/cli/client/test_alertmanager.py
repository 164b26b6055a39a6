"""The client sends Alertmanager's password only to a verified server, unless the stack has no TLS yet."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from galera_swarm.cli.client.alertmanager import SERVICE, Alertmanager, AlertmanagerError
from tests import https


class FakeAlertmanager(BaseHTTPRequestHandler):
    """Has no silences."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"[]")

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def client(directory: Path, name: str, authority: str) -> Iterator[Alertmanager]:
    """Yield the client of a server with a certificate for that name, or without TLS."""
    with ThreadingHTTPServer(("127.0.0.1", 0), FakeAlertmanager) as server:
        if name:
            server.socket = https.serving(directory, name).wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        session: Any = SimpleNamespace(open_channel=lambda *address: socket.create_connection(address))
        try:
            yield Alertmanager(server=session, port=server.server_port, password="hush", authority=authority)
        finally:
            server.shutdown()


@pytest.mark.parametrize(("name", "authority"), [(SERVICE, https.AUTHORITY), ("", "")], ids=["TLS", "0.7.0"])
def test_it_gets_an_answer(tmp_path: Path, name: str, authority: str) -> None:
    with client(tmp_path, name, authority) as manager:
        assert manager.api("GET", "silences") == []


@pytest.mark.parametrize(
    ("name", "authority"), [(SERVICE, https.STRANGER), ("other", https.AUTHORITY)], ids=["issuer", "name"]
)
def test_another_certificate_is_refused(tmp_path: Path, name: str, authority: str) -> None:
    with (
        client(tmp_path, name, authority) as manager,
        pytest.raises(AlertmanagerError, match="verify failed"),
    ):
        manager.api("GET", "silences")
