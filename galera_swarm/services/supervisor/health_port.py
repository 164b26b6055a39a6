"""Speaks HTTP on port 9200, with load balancers and other members.

One thread serves all requests, so the answers go on while the member can start no process or thread.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http import HTTPStatus

from galera_swarm.services.supervisor.health import ANY
from galera_swarm.services.supervisor.rules import RESERVATION, SILENT, UNREACHABLE, Question

PORT = 9200
#: A peer in another datacenter gets this much more time.
EXTRA_SECONDS = int(os.environ.get("GALERA_EXTRA_ANSWER_SECONDS", "0"))
_REQUEST_SECONDS = 30


@dataclass(frozen=True)
class Request:
    """headers: by their names in lower case."""

    address: str
    path: str
    headers: Mapping[str, str] = field(default_factory=dict)


async def listen(
    answer: Callable[[Request], Awaitable[tuple[int, str]]], headers: Mapping[str, str], port: int = PORT
) -> asyncio.Server:
    """Start to serve. `answer` returns a status and a text. headers: those of every response."""
    common = "".join(f"{name}: {value}\r\n" for name, value in headers.items())

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError, EOFError, asyncio.LimitOverrunError):
            async with asyncio.timeout(_REQUEST_SECONDS):
                head = await reader.readuntil(b"\r\n\r\n")
                status, text = await answer(_parse(writer.get_extra_info("peername")[0], head))
            body = f"{text}\n".encode()
            start = f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\n{common}Content-Type: text/plain\r\n"
            writer.write(f"{start}Connection: close\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

    return await asyncio.start_server(serve, "0.0.0.0", port, limit=8192)  # noqa: S104 -- a container's


def _parse(address: str, head: bytes) -> Request:
    first, *lines = head.decode("latin-1").split("\r\n")
    fields = (line.partition(":") for line in lines)
    path = first.partition(" ")[2].partition(" ")[0]
    return Request(address, path, {name.lower(): value.strip() for name, _, value in fields})


async def ask(question: Question, port: int = PORT) -> int:
    """Return another member's status, UNREACHABLE or SILENT.

    No member can become the writer without every answer about reservations, so those get longer.
    """
    address, path = question
    try:
        async with asyncio.timeout(0.5 + EXTRA_SECONDS):
            reader, writer = await asyncio.open_connection(address, port)
    except OSError:
        return UNREACHABLE
    with closing(writer):
        try:
            async with asyncio.timeout((3 if path == RESERVATION else 1) + EXTRA_SECONDS):
                writer.write(f"GET {path} HTTP/1.1\r\nHost: member\r\n\r\n".encode())
                return int((await reader.readline()).partition(b" ")[2][:3])
        except (TimeoutError, ValueError):
            return SILENT
        except OSError:
            return UNREACHABLE


def ask_health(addresses: Sequence[str]) -> list[int]:
    """Return the statuses of these members' health checks. This blocks, so it is not for the main thread."""

    async def ask_each() -> list[int]:
        return await asyncio.gather(*(ask((address, ANY)) for address in addresses))

    return asyncio.run(ask_each())
