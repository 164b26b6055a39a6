"""Calls Docker's API on a server, so that no secret appears in a process list.

`docker swarm join` accepts its token only as an argument. `docker system dial-stdio` connects the daemon's
socket to the SSH channel, so the same call can be sent as a request on stdin.
"""

import json
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any

from providers.ssh import Session
from providers.swarm.errors import SwarmError


def post(session: Session, path: str, body: Mapping[str, Any], *, timeout_seconds: float) -> tuple[int, str]:
    """Return the HTTP status and Docker's message, which is empty on success.

    Raises SwarmError if the response is not HTTP.
    """
    payload = json.dumps(body)
    head = (
        f"POST {path} HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: {len(payload.encode())}"
    )
    status, rest = _request(session, head, payload, timeout_seconds)
    return status, _message(rest)


def get(session: Session, path: str, *, timeout_seconds: float) -> Mapping[str, Any]:
    """Return the JSON response, for queries that the Docker CLI has no option for.

    Raises SwarmError if Docker does not answer, or returns an error.
    """
    status, rest = _request(session, f"GET {path} HTTP/1.1", "", timeout_seconds)
    if status != HTTPStatus.OK:
        message = f"Docker on {session.name} answers {path} with {status}: {_message(rest)}"
        raise SwarmError(message)
    return dict(json.loads(rest[rest.find("{") : rest.rfind("}") + 1]))


def _request(session: Session, head: str, payload: str, timeout_seconds: float) -> tuple[int, str]:
    """Return the status and the body of the response."""
    request = f"{head}\r\nHost: docker\r\nConnection: close\r\n\r\n{payload}"
    done = session.run(
        "docker system dial-stdio", stdin=request, timeout_seconds=timeout_seconds, close_stdin=False
    )
    first, _, rest = done.stdout.partition("\r\n\r\n")
    words = first.split(" ", 2)
    if len(words) < 2 or not words[0].startswith("HTTP/") or not words[1].isdigit():
        message = f"Docker on {session.name} does not answer on its socket: {done.reason()}"
        raise SwarmError(message)
    return int(words[1]), rest


def _message(body: str) -> str:
    start = body.find("{")
    if start < 0:
        return ""
    try:
        return str(json.loads(body[start : body.rfind("}") + 1]).get("message", ""))
    except json.JSONDecodeError:
        return body.strip()
