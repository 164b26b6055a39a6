"""The requests on the member's socket, and the threads that serve a listener."""

import json
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

from galera_swarm.services.supervisor import tasks
from galera_swarm.services.supervisor.control.requests import RefusedError, Requests
from galera_swarm.services.supervisor.wiring import life
from tests.unit.services.supervisor.lifecycle.members import parts_in, run_fake_server

UNKNOWN = {"error": "it does not know this request"}
Connect = Callable[[], socket.socket]
Serve = Callable[..., Connect]


def fail(kind: str) -> None:
    message = "it cannot"
    raise {"refusal": RefusedError, "disk": OSError, "fault": TypeError}[kind](message)


REQUESTS = Requests({"add": lambda a, b=1: {"sum": a + b}, "nothing": lambda: None, "fail": fail})


@pytest.mark.parametrize(
    ("line", "reply"),
    [
        (b'{"request": "add", "a": 2, "b": 3}\n', {"sum": 5}),
        (b'{"request": "add", "a": 2}', {"sum": 3}),
        (b'{"request": "nothing"}', {}),
        (b'{"request": "fail", "kind": "refusal"}', {"error": "it cannot"}),
        (b'{"request": "fail", "kind": "disk"}', {"error": "it cannot"}),
        (b'{"request": "add"}', UNKNOWN),
        (b'{"request": "add", "a": 2, "newer": 3}', UNKNOWN),
        (b'{"request": "newer"}', UNKNOWN),
        (b'{"request": ["add"]}', UNKNOWN),
        *((line, UNKNOWN) for line in (b"", b"{}", b"7", b"null", b'"add"', b"\xff", b'{"request": "add"')),
    ],
)
def test_the_reply_to_a_request(line: bytes, reply: dict[str, object]) -> None:
    assert REQUESTS.answer(line) == reply


@seed(1)
@given(st.binary() | st.text('{}[]":,a1 ').map(str.encode))
def test_noise_is_an_unknown_request(line: bytes) -> None:
    assert REQUESTS.answer(line) == UNKNOWN


def test_a_fault_in_a_handler_is_not_mistaken_for_an_unknown_request() -> None:
    with pytest.raises(TypeError):
        REQUESTS.answer(b'{"request": "fail", "kind": "fault"}')


def ask(client: socket.socket, **request: object) -> object:
    """Return None if there is no reply."""
    client.sendall(json.dumps(request).encode() + b"\n")
    with client.makefile("rb") as stream:
        return json.loads(stream.read() or "null")


def test_every_request_of_the_commands_and_the_server_is_known(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)  # A socket's path must be short.
    parts, handlers = parts_in(Path()), []
    monkeypatch.setattr(
        life, "serve", lambda _doing, listener, handle, **_: (listener.close(), handlers.append(handle))
    )
    life._serve_requests(parts, stop=list)
    run_fake_server(parts.state)

    def reply_to(**request: object) -> object:
        client, connection = socket.socketpair()
        with client, connection, client.makefile("rb") as stream:
            client.sendall(json.dumps(request).encode() + b"\n")
            handlers[0](connection)
            return json.loads(stream.readline())

    assert reply_to(request="notify", words="--status donor") == {}
    assert parts.state.notified.status == "donor"
    assert reply_to(request="transfers") == {"lines": []}
    assert reply_to(request="acknowledge", times=[], deletes_data=True) == {"incidents": []}
    assert "it is primary" in reply_to(request="promote", root_password="new")["error"]
    assert "it is primary" in reply_to(request="override", name="discard", value="x", acts_now=True)["error"]
    assert "donor's name" in reply_to(request="resync", donor="no name")["error"]


@pytest.fixture
def serve(monkeypatch: pytest.MonkeyPatch) -> Iterator[Serve]:
    """Yield what serves a listener until the test ends, and returns a way to connect to it."""
    has_ended = threading.Event()

    def repeat(_doing: str, task: Callable[[], None], _seconds: float) -> None:
        def until_the_end() -> None:
            while not has_ended.is_set():
                with suppress(OSError, RuntimeError):
                    task()

        threading.Thread(target=until_the_end, daemon=True).start()

    def start(handle: Callable[[socket.socket], None], **options: bool) -> Connect:
        tasks.serve("answer", listener, handle, **options)
        return lambda: clients.enter_context(socket.create_connection(listener.getsockname(), timeout=20))

    monkeypatch.setattr(tasks, "repeat", repeat)
    monkeypatch.setattr(tasks, "_MAX_CONNECTIONS", 2)
    with socket.create_server(("127.0.0.1", 0)) as listener, ExitStack() as clients:
        yield start
        has_ended.set()
        listener.shutdown(socket.SHUT_RDWR)


def test_a_silent_client_holds_up_no_other(serve: Serve) -> None:
    connect = serve(REQUESTS.serve)
    silent = connect()
    assert ask(connect(), request="add", a=1) == {"sum": 2}
    assert ask(silent, request="add", a=2) == {"sum": 3}


def test_further_clients_wait_while_there_are_many(serve: Serve) -> None:
    connect = serve(lambda connection: (connection.sendall(b"!"), connection.recv(1)))
    first, second, third = connect(), connect(), connect()
    assert first.recv(1) == second.recv(1) == b"!"
    third.settimeout(0.05)
    with pytest.raises(TimeoutError):
        third.recv(1)
    first.close()
    third.settimeout(20)
    assert third.recv(1) == b"!"


def test_a_fault_concerns_only_its_request(serve: Serve) -> None:
    connect = serve(REQUESTS.serve)
    assert [ask(connect(), request="fail", kind="fault") for _ in range(3)] == [None] * 3
    assert ask(connect(), request="nothing") == {}


@pytest.mark.parametrize(("must_answer", "reply"), [(False, b""), (True, b"!")])
def test_a_lack_of_threads_lasts_no_longer_than_its_cause(
    serve: Serve, monkeypatch: pytest.MonkeyPatch, reply: bytes, *, must_answer: bool
) -> None:
    def refuse(_thread: threading.Thread) -> None:
        raise RuntimeError

    connect = serve(lambda connection: connection.sendall(b"!"), must_answer=must_answer)
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse)
        assert [connect().recv(1) for _ in range(3)] == [reply] * 3
    assert connect().recv(1) == b"!"
