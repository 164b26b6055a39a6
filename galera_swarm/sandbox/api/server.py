"""The HTTP server of the sandbox's SoftLayer API, which `sandbox serve` and the contract tests start.

It serves XML-RPC under /xmlrpc, REST under /rest, and fault injection and counters under /control. It has a
thread for each connection, keeps connections open, and sends a Content-Length with every answer.
"""

import contextlib
import json
import logging
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from galera_swarm.sandbox.api import rest, wire
from galera_swarm.sandbox.api.answers import RequestContext, answer
from galera_swarm.sandbox.api.calls import CallLog
from galera_swarm.sandbox.api.cloud import GUEST_QUOTA, Cloud
from galera_swarm.sandbox.api.control import Control
from galera_swarm.sandbox.api.dispatch import Call
from galera_swarm.sandbox.api.driver import NodeDriver
from galera_swarm.sandbox.api.errors import unimplemented_message
from galera_swarm.sandbox.api.faults import Faults
from galera_swarm.sandbox.api.protocol import Credentials, Protocol
from galera_swarm.sandbox.api.store import Store
from galera_swarm.sandbox.api.transactions import Transactions
from galera_swarm.sandbox.api.wire import XML_RPC

log = logging.getLogger(__name__)

_STOP_SECONDS = 10.0


class Server:
    """A running server. `url` is the endpoint that clients are given."""

    def __init__(self, cloud: Cloud, host: str, port: int) -> None:
        self._cloud = cloud
        self._http = _HttpServer((host, port), cloud)
        self._thread = threading.Thread(target=self._http.serve_until_stopped, name="api", daemon=True)
        self._closed = False
        cloud.transactions.resume()
        self._thread.start()

    @property
    def port(self) -> int:
        """Return the port that is listened on, also when it was asked for as 0."""
        return int(self._http.server_address[1])

    @property
    def base_url(self) -> str:
        """Return the server's root; the control plane is `/control` below it."""
        return f"http://{self._http.server_address[0]!s}:{self.port}"

    @property
    def url(self) -> str:
        """Return the endpoint of the API."""
        return f"{self.base_url}/xmlrpc/v3.1"

    def close(self) -> None:
        """Stop at once: open connections are cut, unfinished transactions stay in the database."""
        if self._closed:
            return
        self._closed = True
        self._http.stop()
        self._thread.join()
        self._http.server_close()
        self._http.cut_connections()
        self._cloud.transactions.stop(_STOP_SECONDS)
        self._cloud.store.close()


@contextmanager
def serve(
    *,
    host: str,
    port: int,
    database: Path,
    driver: NodeDriver,
    provision_seconds: float,
    username: str,
    api_key: str,
    guest_quota: int = GUEST_QUOTA,
) -> Iterator[Server]:
    """Run the API until the block ends; unfinished transactions of the database are resumed first.

    Port 0 takes any free one. Raises OSError when the address is taken and ValueError when it is not
    loopback.
    """
    if host != "localhost" and not ip_address(host).is_loopback:
        message = f"The sandbox serves loopback addresses only, and {host} is not one."
        raise ValueError(message)
    store = Store(database)
    try:
        transactions = Transactions(store, driver, provision_seconds)
        cloud = Cloud(store, driver, transactions, username, api_key, guest_quota)
        server = Server(cloud, host, port)
    except BaseException:
        store.close()
        raise
    try:
        yield server
    finally:
        server.close()


class _HttpServer(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, address: tuple[str, int], cloud: Cloud) -> None:
        self.stopping = threading.Event()
        self.context = RequestContext(cloud=cloud, faults=Faults(), calls=CallLog(), stopping=self.stopping)
        self.control = Control(cloud, self.context.faults, self.context.calls)
        self._connections: set[socket.socket] = set()
        self._guard = threading.Lock()
        super().__init__(address, _Handler)

    def serve_until_stopped(self) -> None:
        """Unlike `serve_forever`, this does not poll, and ends at once."""
        while not self.stopping.is_set():
            self.handle_request()

    def stop(self) -> None:
        self.stopping.set()
        socket.create_connection(self.socket.getsockname()).close()  # ends the wait for a request

    def process_request(self, request: Any, client_address: Any) -> None:
        with self._guard:
            self._connections.add(request)
        super().process_request(request, client_address)

    def shutdown_request(self, request: Any) -> None:
        with self._guard:
            self._connections.discard(request)
        super().shutdown_request(request)

    def handle_error(self, request: Any, client_address: Any) -> None:
        log.debug("connection %s of %s broke", request, client_address, exc_info=True)

    def cut_connections(self) -> None:
        with self._guard:
            open_now = list(self._connections)
        for connection in open_now:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server_version = "galera-swarm-sandbox"
    disable_nagle_algorithm = True
    wbufsize = -1
    server: _HttpServer

    def do_POST(self) -> None:
        self._handle()

    def do_PUT(self) -> None:
        self._handle()

    def do_GET(self) -> None:
        self._handle()

    def do_DELETE(self) -> None:
        self._handle()

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 - the name of the base class
        log.debug("%s %s", self.address_string(), format % args)

    def _handle(self) -> None:
        length = self.headers.get("Content-Length")
        if length is None and self.command == "POST":
            self._send(411, b"", "text/plain")
            return
        body = self.rfile.read(int(length)) if length and length.isdigit() else b""
        path, _, query = self.path.partition("?")
        authorization = self.headers.get("Authorization")
        if path.startswith("/control/"):
            self._control(path, body)
        elif self.command == "POST" and path.startswith("/xmlrpc/"):
            service = path.rstrip("/").rpartition("/")[2]
            self._answer(XML_RPC, lambda: wire.decode(service, body, authorization))
        elif path.startswith(f"{rest.ROOT}/"):
            self._answer(rest.REST, lambda: rest.decode(self.command, path, query, body, authorization))
        else:
            message = unimplemented_message(f"the path {path}, but /xmlrpc/v3.1 and {rest.ROOT}")
            self._send(404, json.dumps({"error": message}).encode(), "application/json")

    def _control(self, path: str, body: bytes) -> None:
        if not ip_address(self.client_address[0]).is_loopback:
            self._send(403, b"{}", "application/json")
            return
        try:
            status, value = self.server.control.answer(self.command, path, body)
        except Exception:
            log.exception("%s %s failed", self.command, path)
            status, value = 500, {"error": "Internal error: see the log of the API."}
        self._send(status, json.dumps(value).encode(), "application/json")

    def _answer(self, protocol: Protocol, read: Callable[[], tuple[Credentials, Call]]) -> None:
        reply = answer(self.server.context, protocol, read)
        if reply.status is None:
            self.close_connection = True
        elif reply.truncated:
            self.close_connection = True
            self._send(reply.status, reply.body, protocol.content_type, sent=len(reply.body) // 2)
        else:
            self._send(reply.status, reply.body, protocol.content_type, total=reply.total)

    def _send(
        self, status: int, body: bytes, kind: str, *, total: int | None = None, sent: int | None = None
    ) -> None:
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        if total is not None:
            self.send_header("softlayer-total-items", str(total))
        self.end_headers()
        self.wfile.write(body[:sent])
        self.wfile.flush()
