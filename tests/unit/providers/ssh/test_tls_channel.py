"""TLS over a channel: all bytes arrive, however many records they take, and the peer is verified."""

import secrets
import socket
import ssl
import threading
from contextlib import nullcontext, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from providers.pki.x509 import Names, new_key, self_signed, signed
from providers.ssh.tls_channel import OverChannel


@pytest.mark.parametrize("size", [1, 16384, 300_000])
def test_data_is_echoed_intact(tmp_path: Path, size: int) -> None:
    key, now = new_key(), datetime.now(UTC)
    both = tmp_path / "both.pem"
    both.write_text(self_signed(key, "t", begins=now - timedelta(1), ends=now + timedelta(1)) + key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(both)
    near, far = socket.socketpair()
    sent = secrets.token_bytes(size)

    def answer() -> None:
        with context.wrap_socket(far, server_side=True) as client:
            received = b""
            while len(received) < size:
                received += client.recv(65536)
            client.sendall(received)

    thread = threading.Thread(target=answer, daemon=True)
    thread.start()
    made: Any = OverChannel().wrap_socket(near, server_hostname=None)
    made.settimeout(10)
    made.sendall(sent)
    reader = made.makefile("rb")
    assert reader.read(size) == sent
    assert reader.read(1) == b""
    made.close()
    thread.join(10)


@pytest.mark.parametrize(
    ("name", "days", "is_ours", "refusal"),
    [
        ("localhost", 0, True, ""),
        ("localhost", -400, True, ""),
        ("localhost", 400, True, ""),
        ("localhost", 0, False, "certificate verify failed"),
        ("db.test", 0, True, "Hostname mismatch"),
    ],
    ids=["good", "ended", "not begun by this clock", "of a stranger", "for another name"],
)
def test_verification_checks_signature_and_name_but_not_dates(
    tmp_path: Path, name: str, days: int, is_ours: bool, refusal: str
) -> None:
    key, middle = new_key(), datetime.now(UTC) + timedelta(days)
    life = {"begins": middle - timedelta(1), "ends": middle + timedelta(1)}
    ours, another = self_signed(key, "t", **life), self_signed(new_key(), "t", **life)
    names = Names(common_name="member", dns_names=(name,), addresses=(), usages=("server",))
    both = tmp_path / "both.pem"
    both.write_text(signed(key, names, authority_certificate=ours, authority_key=key, **life) + key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(both)
    near, far = socket.socketpair()

    def greet() -> None:
        with suppress(OSError), context.wrap_socket(far, server_side=True) as client:
            client.sendall(b"hello")

    thread = threading.Thread(target=greet, daemon=True)
    thread.start()
    with near, pytest.raises(ssl.SSLError, match=refusal) if refusal else nullcontext():
        assert OverChannel(ours if is_ours else another).wrap_socket(near).read(5) == b"hello"
    thread.join(10)
