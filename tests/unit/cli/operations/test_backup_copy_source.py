"""The tunnel through which `backup-copy` reads a directory repository, to a fake REST server."""

import http.client
import os
import socket
import threading
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from galera_swarm.cli.operations.backup.copy_source import directory
from galera_swarm.cli.operations.errors import OperationError
from tests import https

PACK = os.urandom(3 << 20)


class FakeRestServer(BaseHTTPRequestHandler):
    """Answers every request with one pack."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(PACK)))
        self.end_headers()
        self.wfile.write(PACK)

    def log_message(self, *_: object) -> None:
        pass


@dataclass
class FakeSession:
    """A server with the REST server and an agent. authority: empty for a stack of 0.7.0."""

    port: int
    authority: str

    def must(self, command: str, **_: object) -> str:
        if command.endswith("backup_repository"):
            return f"rest:{'https' if self.authority else 'http'}://backup:hush@backup-store:8000/"
        return self.authority if command.endswith("backup_repository_authority") else "127.0.0.1"

    def open_channel(self, host: str, _port: int) -> socket.socket:
        return socket.create_connection((host, self.port))


@pytest.fixture
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[int]:
    """Yield the port of a server with a certificate for the name in the parameter, or without TLS."""
    with ThreadingHTTPServer(("127.0.0.1", 0), FakeRestServer) as server:
        if request.param:
            server.socket = https.serving(tmp_path, request.param).wrap_socket(
                server.socket, server_side=True
            )
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server.server_port
        server.shutdown()


@pytest.mark.parametrize(
    ("store", "authority"),
    [("backup-store", https.AUTHORITY), ("", "")],
    indirect=["store"],
    ids=["TLS", "0.7.0"],
)
def test_whole_files_arrive_one_after_another(store: int, authority: str) -> None:
    session: Any = FakeSession(store, authority)
    with directory(session, session, "backup-1") as source:
        url = urlsplit(source.repository.removeprefix("rest:"))
        with closing(http.client.HTTPConnection("127.0.0.1", url.port, timeout=30)) as connection:
            for _ in range(2):
                connection.request("GET", "/data/a")
                assert connection.getresponse().read() == PACK


@pytest.mark.parametrize(
    ("store", "authority"),
    [("backup-store", https.STRANGER), ("backup-mirror", https.AUTHORITY), ("", https.AUTHORITY)],
    indirect=["store"],
    ids=["another issuer", "another name", "no TLS"],
)
def test_an_unverified_server_is_refused_at_once(store: int, authority: str) -> None:
    session: Any = FakeSession(store, authority)
    with (
        pytest.raises(OperationError, match="no verified connection"),
        directory(session, session, "backup-1"),
    ):
        pass
