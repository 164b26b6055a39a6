"""Serves HTTP on the health port, to load balancers and other members.

One thread serves all requests, so the answers go on while the member can start no process or thread. These
requests are most of an idle member's work, and asyncio's streams would triple their cost.
"""

import asyncio
import socket
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus

_REQUEST_SECONDS, _REQUEST_BYTES = 30, 8192
#: Beyond these, the oldest is closed. Each holds a file descriptor, of which there may be only 1024.
_MAX_UNFINISHED = 256


@dataclass(frozen=True)
class Request:
    """headers: by their names in lower case."""

    address: str
    path: str
    headers: Mapping[str, str] = field(default_factory=dict)


class HealthPort:
    """Serves on the running loop. answer: returns a status and a text. headers: those of every response."""

    def __init__(
        self,
        listener: socket.socket,
        answer: Callable[[Request], Awaitable[tuple[int, str]]],
        headers: Mapping[str, str],
    ) -> None:
        self._listener, self._answer, self._loop = listener, answer, asyncio.get_running_loop()
        self._headers = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self._unfinished: list[asyncio.Task[None]] = []
        listener.setblocking(False)
        # With these, the loop takes one turn for a connection, its request and the answer (from Python 3.12).
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 1)
        self._loop.set_task_factory(getattr(asyncio, "eager_task_factory", None))
        self._listen()

    def _listen(self) -> None:
        self._loop.add_reader(self._listener, self._accept)

    def _accept(self) -> None:
        try:
            connection, (address, _) = self._listener.accept()
        except OSError:  # Without file descriptors, the loop would spin.
            self._loop.remove_reader(self._listener)
            self._loop.call_later(0.1, self._listen)
            return
        if not (serving := self._loop.create_task(self._serve(connection, address))).done():
            self._loop.call_later(_REQUEST_SECONDS, serving.cancel)
            self._unfinished = [*(task for task in self._unfinished if not task.done()), serving]
            if len(self._unfinished) > _MAX_UNFINISHED:
                self._unfinished.pop(0).cancel()

    async def _serve(self, connection: socket.socket, address: str) -> None:
        with connection, suppress(OSError):
            connection.setblocking(False)
            if head := await self._read_head(connection):
                reply = await self._answer(_parse(address, head))
                await self._loop.sock_sendall(connection, self._response(*reply))

    async def _read_head(self, connection: socket.socket) -> bytes:
        """Return nothing if it is incomplete or too long."""
        head = b""
        while b"\r\n\r\n" not in head:
            more = await self._loop.sock_recv(connection, _REQUEST_BYTES)
            head += more
            if not more or len(head) > _REQUEST_BYTES:
                return b""
        return head

    def _response(self, status: int, text: str) -> bytes:
        body = f"{text}\n".encode()
        start = (
            f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\n{self._headers}Content-Type: text/plain\r\n"
        )
        return f"{start}Connection: close\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


def _parse(address: str, head: bytes) -> Request:
    first, *lines = head.decode("latin-1").split("\r\n")
    fields = (line.partition(":") for line in lines)
    path = first.partition(" ")[2].partition(" ")[0]
    return Request(address, path, {name.lower(): value.strip() for name, _, value in fields})
