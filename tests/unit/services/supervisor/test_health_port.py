"""HTTP on the health port, over the loopback interface."""

import asyncio
import socket
import threading
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from functools import partial

import pytest

from galera_swarm.services.supervisor import health_client, health_port
from galera_swarm.services.supervisor.health_port import HealthPort, Request
from galera_swarm.services.supervisor.rules import SILENT, UNREACHABLE

HOST = "127.0.0.1"
REQUEST = b"GET /writer HTTP/1.1\r\nX-State:  UP: 1\r\n\r\n"


@pytest.fixture
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Waits as for another datacenter, so a busy machine is no reason to fail."""
    monkeypatch.setattr(health_client, "EXTRA_SECONDS", 20)


async def echo(request: Request, seconds: float = 0) -> tuple[int, str]:
    await asyncio.sleep(seconds)
    return 404, f"{request.address} {request.path} {request.headers.get('x-state')} ä"


@asynccontextmanager
async def listening(seconds: float = 0) -> AsyncIterator[int]:
    with socket.create_server((HOST, 0)) as listener:
        HealthPort(listener, partial(echo, seconds=seconds), {"Member": "m1"})
        yield listener.getsockname()[1]
        asyncio.get_running_loop().remove_reader(listener)


def ask(port: int, address: str = HOST) -> int:
    return health_client.ask([(address, "/")], port=port)[address, "/"]


async def response(port: int, request: bytes) -> bytes:
    """Half-closes after the request, as the scripts' socat does."""
    reader, writer = await asyncio.open_connection(HOST, port)
    with closing(writer):
        writer.write(request)
        writer.write_eof()
        try:
            return await reader.read()
        except ConnectionResetError:
            return b""


def test_the_response_names_the_member_and_counts_bytes() -> None:
    async def run() -> bytes:
        async with listening(0.01) as port:
            return await response(port, REQUEST)

    head, _, body = asyncio.run(run()).partition(b"\r\n\r\n")
    first, *fields = head.decode().split("\r\n")
    assert (first, body.decode()) == ("HTTP/1.1 404 Not Found", "127.0.0.1 /writer UP: 1 ä\n")
    assert {"Member: m1", f"Content-Length: {len(body)}"} <= set(fields)


@pytest.mark.parametrize("cut", [0, 8, len(REQUEST) - 2])
def test_a_late_or_fragmented_request_blocks_no_other(patient: None, cut: int) -> None:
    async def run() -> None:
        async with listening() as port:
            reader, slow = await asyncio.open_connection(HOST, port)
            with closing(slow):
                slow.write(REQUEST[:cut])
                assert await asyncio.to_thread(ask, port) == 404
                slow.write(REQUEST[cut:])
                assert b" /writer UP: 1 " in await reader.read()

    asyncio.run(run())


@pytest.mark.parametrize("sent", [b"", b"GET /", b"x" * 9000], ids=["nothing", "a part", "too much"])
def test_what_is_no_request_is_closed_quietly(
    patient: None, caplog: pytest.LogCaptureFixture, sent: bytes
) -> None:
    async def run() -> tuple[bytes, int]:
        async with listening() as port:
            return await response(port, sent), await asyncio.to_thread(ask, port)

    assert asyncio.run(run()) == (b"", 404)
    assert not caplog.records


def test_an_idle_connection_is_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health_port, "_REQUEST_SECONDS", 0.05)

    async def run() -> bytes:
        async with listening() as port, asyncio.timeout(20):
            reader, writer = await asyncio.open_connection(HOST, port)
            with closing(writer):
                return await reader.read()

    assert asyncio.run(run()) == b""


def test_the_oldest_of_too_many_unfinished_requests_is_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health_port, "_MAX_UNFINISHED", 2, raising=False)

    async def run() -> None:
        async with listening() as port, asyncio.timeout(20):
            clients = []
            for _ in range(3):
                assert await response(port, REQUEST), "finished requests do not count"
                clients.append(await asyncio.open_connection(HOST, port))
                clients[-1][1].write(REQUEST[:8])
            (oldest, _), *others = clients
            assert await oldest.read() == b""
            for reader, writer in others:
                writer.write(REQUEST[8:])
                assert b" /writer " in await reader.read()
            for _, writer in clients:
                writer.close()

    asyncio.run(run())


def test_a_member_that_accepts_the_connection_and_hangs_is_silent() -> None:
    with socket.create_server((HOST, 0)) as silent:
        assert ask(silent.getsockname()[1]) == SILENT


def test_a_closed_port_is_unreachable() -> None:
    with socket.socket() as closed:
        closed.bind((HOST, 0))
        assert ask(closed.getsockname()[1]) == UNREACHABLE


def test_a_member_that_accepts_no_connection_is_not_waited_for() -> None:
    """Simulates a machine that is off: the kernel drops packets for a port whose queue is full."""
    with socket.create_server((HOST, 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        assert ask(full.getsockname()[1]) == UNREACHABLE


def test_across_datacenters_a_slow_member_is_waited_for(patient: None) -> None:
    async def run() -> int:
        async with listening(1.2) as port:
            return await asyncio.to_thread(ask, port)

    assert asyncio.run(run()) == 404


@pytest.mark.parametrize("address", ["", "localhost"])
def test_what_is_no_address_is_unreachable(address: str) -> None:
    with socket.create_server((HOST, 0)) as silent:
        assert ask(silent.getsockname()[1], address) == UNREACHABLE


@pytest.mark.parametrize(
    ("parts", "status"),
    [([b"HTTP/1.1 4", b"09 Conflict\r\n"], 409), ([], SILENT), ([b"SSH-2.0\r\n"], SILENT)],
    ids=["in parts", "closed", "no HTTP"],
)
def test_the_status_is_read_from_a_whole_line(patient: None, parts: list[bytes], status: int) -> None:
    def respond() -> None:
        with listener.accept()[0] as connection:
            connection.recv(4096)
            for part in parts:
                connection.sendall(part)

    with socket.create_server((HOST, 0)) as listener:
        threading.Thread(target=respond).start()
        assert ask(listener.getsockname()[1]) == status


def test_a_silent_member_holds_up_no_other_answer_and_news_ends_the_wait(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(health_client, "EXTRA_SECONDS", 86400)
    news = threading.Event()

    async def answer(request: Request) -> tuple[int, str]:
        if request.path == "/silent":
            await asyncio.Event().wait()
        news.set()
        return 200, ""

    async def run() -> None:
        with socket.create_server((HOST, 0)) as listener:
            HealthPort(listener, answer, {})
            questions = [(HOST, "/silent"), (HOST, "/")]
            statuses = await asyncio.to_thread(health_client.ask, questions, news, listener.getsockname()[1])
            assert statuses[HOST, "/silent"] in (SILENT, UNREACHABLE)

    asyncio.run(run())
