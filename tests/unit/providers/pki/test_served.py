"""Reading the certificate that a port presents, valid or not."""

import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from providers.pki import served_until, sql_served_until
from providers.pki.x509 import Names, new_key, self_signed, signed
from providers.ssh import ConnectionLostError, Session, UnreachableError

NOW = datetime.now(UTC).replace(microsecond=0)
Serve = Callable[[Callable[[socket.socket], None]], int]


class FakeServer(Session):
    """Opens channels to ports of this machine."""

    def __init__(self, trouble: Exception | None = None) -> None:
        self.name, self.trouble = "db-1", trouble

    def open_channel(self, host: str, port: int) -> Any:
        if self.trouble:
            raise self.trouble
        return socket.create_connection((host, port))


@pytest.fixture
def serve() -> Iterator[Serve]:
    """Starts a listener that handles one connection with the given function."""
    threads: list[threading.Thread] = []

    def made(treat: Callable[[socket.socket], None]) -> int:
        listener = socket.create_server(("127.0.0.1", 0))

        def wait() -> None:
            with listener:
                treat(listener.accept()[0])

        threads.append(threading.Thread(target=wait, daemon=True))
        threads[-1].start()
        return int(listener.getsockname()[1])

    yield made
    for thread in threads:
        thread.join(10)


def context(directory: Path, ends: datetime) -> ssl.SSLContext:
    """Return a server that requires client certificates, as etcd and Consul do."""
    root, key, begins = new_key(), new_key(), NOW - timedelta(days=900)
    authority = self_signed(root, "authority", begins=begins, ends=ends)
    names = Names(common_name="etcd-1", dns_names=("localhost",), addresses=(), usages=("server",))
    leaf = signed(key, names, authority_certificate=authority, authority_key=root, begins=begins, ends=ends)
    (directory / "both.pem").write_text(leaf + key)
    (directory / "authority.pem").write_text(authority)
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    made.load_cert_chain(directory / "both.pem")
    made.load_verify_locations(directory / "authority.pem")
    made.verify_mode = ssl.CERT_REQUIRED
    return made


@pytest.mark.parametrize("days", [-100, -1, 700])
def test_its_expiry_is_read_even_after_it_has_expired(serve: Serve, tmp_path: Path, days: int) -> None:
    ends = NOW + timedelta(days=days)
    tls = context(tmp_path, ends)

    def treat(visitor: socket.socket) -> None:
        with visitor, pytest.raises(ssl.SSLError):
            tls.wrap_socket(visitor, server_side=True)

    assert served_until(FakeServer(), "127.0.0.1", serve(treat)) == ends


def test_a_database_shows_its_own_once_it_is_asked_for_tls(serve: Serve, tmp_path: Path) -> None:
    ends, greeting = NOW + timedelta(days=9), b"\x0a10.11.14-MariaDB\0" + bytes(60)
    tls = context(tmp_path, ends)
    tls.verify_mode = ssl.CERT_NONE

    def treat(visitor: socket.socket) -> None:
        with visitor:
            visitor.sendall(len(greeting).to_bytes(3, "little") + b"\0" + greeting)
            request = visitor.recv(36)
            assert (request[:4], len(request), request[5] & 0x08) == (b"\x20\0\0\x01", 36, 0x08)
            with tls.wrap_socket(visitor, server_side=True):
                pass

    assert sql_served_until(FakeServer(), "127.0.0.1", serve(treat)) == ends


def test_a_database_that_is_full_shows_none(serve: Serve) -> None:
    def treat(visitor: socket.socket) -> None:
        with visitor:
            visitor.sendall(b"\x05\0\0\0\xff\x10\x04no")

    assert sql_served_until(FakeServer(), "127.0.0.1", serve(treat)) is None


@pytest.mark.parametrize("words", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n"])
def test_a_server_without_tls_shows_none(serve: Serve, words: bytes) -> None:
    def treat(visitor: socket.socket) -> None:
        with visitor:
            visitor.recv(4096)
            visitor.sendall(words)

    assert served_until(FakeServer(), "127.0.0.1", serve(treat)) is None


@pytest.mark.parametrize("trouble", [UnreachableError("refused"), ConnectionLostError("broke off")])
def test_an_unreachable_port_shows_none(trouble: Exception) -> None:
    assert served_until(FakeServer(trouble), "127.0.0.1", 1) is None
