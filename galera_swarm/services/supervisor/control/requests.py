"""Answers requests on a socket that only the container's root and the server's user can reach.

A request is one line of JSON, with its name under "request". The reply is one JSON object, which has only the
key "error" if the request was refused. services/galera/ask is the client.
"""

import json
import socket
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from inspect import signature
from typing import Any

Reply = Mapping[str, Any]
_MAX_BYTES = 65536


class RefusedError(Exception):
    """The message completes a sentence about the member, for the operator."""


@dataclass(frozen=True)
class Requests:
    """handlers: by the requests' names. Each takes the request's other keys as its arguments."""

    handlers: Mapping[str, Callable[..., Reply | None]]

    def serve(self, connection: socket.socket) -> None:
        with connection.makefile("rb") as stream:
            line = stream.readline(_MAX_BYTES)
        connection.sendall(json.dumps(self.answer(line)).encode() + b"\n")

    def answer(self, line: bytes) -> Reply:
        try:
            arguments = dict(json.loads(line))
            handler = self.handlers[arguments.pop("request")]
            signature(handler).bind(**arguments)
        except (ValueError, TypeError, KeyError):
            return {"error": "it does not know this request"}
        try:
            return handler(**arguments) or {}
        except (RefusedError, OSError) as exc:
            return {"error": str(exc)}
