"""A client for a Consul agent's HTTP API on its server's loopback address.

Requests go through an SSH channel, so the token is in no process list and no port has to be open.
"""

import http.client
import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, cast

from providers.consul.errors import ConsulError, NoAnswerError
from providers.ssh import ConnectionLostError, Session, SshError, Target, UnreachableError, connect

if TYPE_CHECKING:
    import socket

#: The timeout for one response. An agent without a leader delays some requests for several seconds.
REPLY_SECONDS = 15.0
#: How long to wait for a server before trying the next one.
PATIENCE_SECONDS = 8.0


@dataclass(frozen=True, kw_only=True)
class Answer:
    """An HTTP response. Content that is not JSON stays text."""

    status: int
    content: Any

    @property
    def ok(self) -> bool:
        """Return whether the request succeeded."""
        return self.status == 200

    def summary(self) -> str:
        """Return the status and the content on one line, for messages."""
        text = self.content if isinstance(self.content, str) else json.dumps(self.content)
        return f"{self.status} {' '.join(text.split())[:200]}".strip()


class Api:
    """Sends requests to one agent, one at a time."""

    def __init__(self, server: Session, port: int, token: str = "") -> None:
        self._server, self._port, self._token = server, port, token

    @property
    def server(self) -> str:
        """Return the name of the agent's server."""
        return self._server.name

    def with_token(self, token: str) -> Api:
        """Return a client for the same agent with another token."""
        return Api(self._server, self._port, token)

    def get(self, path: str) -> Answer:
        """Raises NoAnswerError if no agent answers; SshError if the session is gone."""
        return self._request("GET", path, None)

    def put(self, path: str, body: object = None) -> Answer:
        return self._request("PUT", path, body)

    def delete(self, path: str) -> Answer:
        return self._request("DELETE", path, None)

    def must_get(self, path: str, *, doing: str) -> Any:
        """Return the content of a GET that must succeed. Raises ConsulError."""
        return self._content_of(self.get(path), doing)

    def must_put(self, path: str, body: object, *, doing: str) -> Any:
        """Return the content of a PUT that must succeed. Raises ConsulError."""
        return self._content_of(self.put(path, body), doing)

    def _content_of(self, answer: Answer, doing: str) -> Any:
        if not answer.ok:
            message = f"{doing} was refused by Consul on {self.server}: {answer.summary()}"
            raise ConsulError(message)
        return answer.content

    def leader(self) -> str:
        """Return the leader's address, or an empty string without a leader."""
        answer = self.get("/v1/status/leader")
        return str(answer.content) if answer.ok else ""

    def peers(self) -> list[str]:
        """Return the addresses of the servers that vote or are about to."""
        answer = self.get("/v1/status/peers")
        return [str(peer) for peer in answer.content or ()] if answer.ok else []

    def _request(self, method: str, path: str, body: object) -> Answer:
        connection = http.client.HTTPConnection("127.0.0.1", self._port, timeout=REPLY_SECONDS)
        headers = {"Connection": "close"} | ({"X-Consul-Token": self._token} if self._token else {})
        try:
            channel = self._server.open_channel("127.0.0.1", self._port)
            channel.settimeout(REPLY_SECONDS)
            connection.sock = cast("socket.socket", channel)
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            return Answer(status=answer.status, content=_content(answer.read()))
        except ConnectionLostError:
            raise
        except (UnreachableError, OSError, EOFError, http.client.HTTPException) as exc:
            message = f"Consul on {self.server} does not answer at 127.0.0.1:{self._port}: {exc or type(exc)}"
            raise NoAnswerError(message) from exc
        finally:
            connection.close()


@contextmanager
def any_agent(servers: Sequence[Mapping[str, Any]], port: int, token: str) -> Iterator[Api]:
    """Yield a client for the first server (given by its `ssh` input) whose agent answers and knows a leader.

    Raises ConsulError, with each server's reason, if there is none.
    """
    reasons: list[str] = []
    for ssh in servers:
        found = False
        try:
            with connect(Target.from_inputs(ssh), deadline_seconds=PATIENCE_SECONDS) as server:
                api = Api(server, port, token)
                if api.leader():
                    found = True
                    yield api
                    return
                reasons.append(f"{server.name}: no leader")
        except (SshError, NoAnswerError) as exc:
            if found:
                raise
            reasons.append(str(exc))
    message = f"no Consul server answers with a leader ({'; '.join(reasons) or 'none is named'})"
    raise ConsulError(message)


def _content(raw: bytes) -> Any:
    text = raw.decode(errors="replace")
    try:
        return json.loads(text) if text.strip() else None
    except json.JSONDecodeError:
        return text
