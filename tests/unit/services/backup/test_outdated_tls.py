"""The relay excuses only the dates of a member's certificate, and sends no login to anybody else."""

import socket
import ssl
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from galera_swarm.services.backup.backup_agent.outdated_tls import OutdatedTls
from tests.e2e.galera_service.authority import Authority

LOGIN = bytes(32) + b"user"
GREETING = b"\n11.8\0" + bytes(13)


def packet(number: int, payload: bytes) -> bytes:
    return bytes([len(payload), 0, 0, number]) + payload


def fake_member(listener: socket.socket, certificate: Path) -> list[bytes]:
    """Asks for another authentication method, accepts it, and answers one query. Returns what it read."""
    context, received = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    context.load_cert_chain(certificate)
    with listener.accept()[0] as plain, suppress(OSError):
        plain.sendall(packet(0, GREETING + b"\xff\xff"))
        plain.recv(36)
        with context.wrap_socket(plain, server_side=True) as link:
            for answer in (packet(3, b"\xfe"), packet(5, b"\0"), packet(1, b"row")):
                received.append(link.recv(99))
                link.sendall(answer)
    return received


@contextmanager
def relayed(tmp_path: Path, sent: list[bytes]) -> Iterator[Callable[[int, bytes], bytes]]:
    """Yield a function that exchanges a packet through the relay; the member must receive exactly `sent`."""
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        received = pool.submit(fake_member, listener, tmp_path / "shown")
        tls = OutdatedTls("127.0.0.1", listener.getsockname()[1], tmp_path / "ca", tmp_path / "login")
        with socket.create_connection(("127.0.0.1", int(tls.options[-1].partition("=")[2]))) as client:

            def exchange(number: int, payload: bytes) -> bytes:
                client.sendall(packet(number, payload))
                return client.recv(999)

            assert client.recv(99) == packet(0, GREETING + b"\xff\xf7")
            yield exchange
    assert received.result() == sent


def test_an_expired_certificate_is_accepted(tmp_path: Path) -> None:
    ours = Authority(tmp_path)
    ours.put("ca", ours.certificate)
    ours.lay("shown", "127.0.0.1", days=-5)
    sent = [packet(2, b"\0\x08" + LOGIN[2:]), packet(4, b"hash"), packet(0, b"query")]
    with relayed(tmp_path, sent) as exchange:
        answers = [exchange(1, LOGIN), exchange(3, b"hash"), exchange(0, b"query")]
        assert answers == [packet(2, b"\xfe"), packet(4, b"\0"), packet(1, b"row")]


@pytest.mark.parametrize(("address", "is_ours"), [("127.0.0.2", True), ("127.0.0.1", False)])
def test_the_name_and_ca_of_an_expired_certificate_are_still_verified(
    tmp_path: Path, address: str, is_ours: bool
) -> None:
    ours = Authority(tmp_path)
    ours.put("ca", ours.certificate)
    (ours if is_ours else Authority(tmp_path)).lay("shown", address, days=-5)
    with relayed(tmp_path, []) as exchange:
        assert b"certificate verify failed" in exchange(1, LOGIN)
