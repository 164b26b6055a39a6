"""Members that query each other on the loopback interface, each at an address and a port of its own."""

import asyncio
import socket
import threading
from collections.abc import Coroutine, Iterator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from unittest import mock

from galera_swarm.services.supervisor import network
from galera_swarm.services.supervisor.exchange.listener import Listener
from galera_swarm.services.supervisor.exchange.protocol import Exchange
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.wiring.parts import Parts
from tests.unit.services.supervisor.lifecycle.members import park, parts_in

_source: ContextVar[str] = ContextVar("source", default="127.0.0.1")
_open_connection = asyncio.open_connection


def _own_addresses() -> list[str]:
    return [_source.get()]


def listener_of(parts: Parts) -> Listener:
    own, peers = parts.own, parts.peers
    return Listener(
        state=parts.state,
        exchange=peers.exchange,
        addresses=peers.addresses,
        ballot=own.ballot,
        answer=own.answer,
    )


@dataclass
class Host:
    parts: Parts
    address: str
    listener: Listener

    def __post_init__(self) -> None:
        self.state, self.volume = self.parts.state, self.parts.state.volume

    def run[T](self, queries: Coroutine[Any, Any, T]) -> T:
        """Its connections come from this member's address."""
        with _source.set(self.address):
            return asyncio.run(queries)

    def answers(self, waited: float = 0) -> list[Answer]:
        return self.run(self.parts.peers.ask_each(waited))

    def asked(self, waited: float = 0) -> dict[str, Answer]:
        return {answer["member"]: answer for answer in self.answers(waited)}

    def use_token(self, token: str) -> None:
        self.parts.peers = replace(self.parts.peers, exchange=Exchange("test", token))
        self.listener = listener_of(self.parts)


class FakeNetwork:
    """dialled: every address that a member has tried. Only those of its hosts are connected to."""

    def __init__(self, root: Path, stack: ExitStack) -> None:
        self._root, self._stack = root, stack
        self.hosts: dict[str, Host] = {}
        self.dialled: list[str] = []
        self.has_dns = True

    def add(self, name: str, address: str) -> Host:
        parts = park(parts_in(self._root / address, name))
        # A busy machine is no reason to fail.
        parts.peers = replace(parts.peers, listed=lambda _: [*self.hosts] * self.has_dns, seconds=20)
        self.hosts[address] = Host(parts, address, listener_of(parts))
        return self.hosts[address]

    def three(self) -> list[Host]:
        return [self.add(f"galera-{n}", f"127.0.1.{n}") for n in (1, 2, 3)]

    def cut(self, host: Host) -> None:
        del self.hosts[host.address]

    async def open_connection(self, address: str, _port: int, *, limit: int) -> Any:
        self.dialled.append(address)
        if address not in self.hosts:
            raise ConnectionRefusedError
        with socket.create_server((address, 0)) as server:
            client = socket.create_connection(server.getsockname(), source_address=(_source.get(), 0))
            thread = threading.Thread(target=_serve, args=[self.hosts[address].listener, server.accept()[0]])
        thread.start()
        self._stack.callback(thread.join)
        return await _open_connection(sock=client, limit=limit)


def _serve(listener: Listener, connection: socket.socket) -> None:
    with connection, suppress(ConnectionError):
        listener.serve(connection)


@contextmanager
def fake_network(root: Path) -> Iterator[FakeNetwork]:
    with ExitStack() as stack:
        fake = FakeNetwork(root, stack)
        stack.enter_context(mock.patch.object(asyncio, "open_connection", fake.open_connection))
        stack.enter_context(mock.patch.object(network, "own_addresses", _own_addresses))
        stack.enter_context(
            mock.patch("galera_swarm.services.supervisor.exchange.peers._REMEMBERED_CONNECT_SECONDS", 20)
        )
        yield fake


@contextmanager
def connected(listener: Listener) -> Iterator[socket.socket]:
    """Yield the client's end of a connection that the listener serves."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        client = socket.create_connection(server.getsockname(), timeout=20)
        thread = threading.Thread(target=_serve, args=[listener, server.accept()[0]])
    thread.start()
    with client:
        yield client
    thread.join()


def reply_to(listener: Listener, request: bytes) -> bytes:
    """The client half-closes the connection after its request, as socat does in 0.7.0."""
    with connected(listener) as client, client.makefile("rb") as stream:
        client.sendall(request)
        # A request that is too long is left unread, which resets the connection.
        with suppress(OSError):
            client.shutdown(socket.SHUT_WR)
        with suppress(ConnectionResetError):
            return stream.read()
    return b""
