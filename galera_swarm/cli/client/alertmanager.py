"""Calls a stack's Alertmanager through SSH, for the commands that silence alerts or test their delivery."""

import base64
import http.client
import json
import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any
from urllib.parse import urlsplit

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.workstation.errors import ToolError
from providers.containers import require_container
from providers.ssh import Session, SshError, connect, local_end

SERVICE = "monitoring-alerts"
_SECONDS = 15.0
#: Alertmanager has only the hash of the password. Prometheus, on the same server, logs in to it.
_PASSWORD = f'{require_container("monitoring")}; docker exec "$c" cat /run/secrets/monitoring_page_password'
#: The CA certificate in Prometheus' container, and a test there for whether monitoring uses TLS, which it
#: does not up to 0.7.0. The outputs cannot tell: they lag during the `up` that adds TLS or rotates the CA.
AUTHORITY, HAS_TLS = "/etc/prometheus/authority.pem", "[ -e /run/secrets/monitoring_https.pem ]"
_TRUSTED = f'{require_container("monitoring")}; docker exec "$c" sh -c "! {HAS_TLS} || cat {AUTHORITY}"'


class AlertmanagerError(ToolError):
    """Alertmanager cannot be reached, or refuses a request."""


@dataclass(frozen=True, kw_only=True)
class Alertmanager:
    """A client for Alertmanager's API. Every method raises AlertmanagerError.

    authority: the CA certificate that verifies it; empty if it has no TLS.
    """

    server: Session
    port: int
    password: str = field(repr=False)
    authority: str

    def text(self, method: str, path: str, content: object = None) -> str:
        """Send a request, with `content` as JSON, and return the body of the response."""
        login = base64.b64encode(f"admin:{self.password}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        try:
            with (
                local_end(
                    self.server, "127.0.0.1", self.port, timeout_seconds=_SECONDS, whole_seconds=2 * _SECONDS
                ) as plain,
                self._secured(plain) as channel,
            ):
                connection = http.client.HTTPConnection("127.0.0.1", self.port)
                connection.sock = channel
                connection.request(method, path, None if content is None else json.dumps(content), headers)
                answer = connection.getresponse()
                text = answer.read().decode(errors="replace")
        except (OSError, EOFError, SshError, http.client.HTTPException) as exc:
            message = f"Alertmanager does not answer: {exc}"
            raise AlertmanagerError(message, f"galera-swarm logs {SERVICE}") from exc
        if answer.status != http.client.OK:
            message = f"Alertmanager answers {method} {path} with {answer.status}: {text.strip()[:200]}"
            raise AlertmanagerError(message, f"galera-swarm logs {SERVICE}")
        return text

    def _secured(self, plain: socket.socket) -> socket.socket:
        if not self.authority:
            return plain
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=self.authority)
        return context.wrap_socket(plain, server_hostname=SERVICE)

    def api(self, method: str, path: str, content: object = None) -> Any:
        """Send a request to version 2 of the API, and return the parsed JSON response."""
        return json.loads(self.text(method, f"/api/v2/{path}", content) or "null")


@contextmanager
def monitoring_server(outputs: Outputs) -> Iterator[Session]:
    """Yield a session to the server of a stack with monitoring. Raises SshError."""
    with connect(hosts(outputs)[outputs["monitoring"]["server"]].target(), deadline_seconds=10) as session:
        yield session


def alertmanager_on(server: Session, outputs: Outputs) -> Alertmanager:
    """Return a client for the monitoring server. Raises SshError if Prometheus does not run."""
    password = server.must(_PASSWORD, doing="reading the login from Prometheus", timeout_seconds=_SECONDS)
    authority = server.must(_TRUSTED, doing="reading the CA from Prometheus", timeout_seconds=_SECONDS)
    port = urlsplit(outputs["monitoring"]["alerts"]).port
    return Alertmanager(server=server, port=port or 80, password=password, authority=authority.strip())


def server_time(server: Session) -> int:
    """Return the server's time, by which Alertmanager judges; the workstation's may differ.

    Raises SshError.
    """
    return int(server.must("date +%s", doing="reading the clock", timeout_seconds=_SECONDS))


def timestamp(seconds: float) -> str:
    """Format a time as the API takes it."""
    return datetime.fromtimestamp(seconds, UTC).isoformat()
