"""Only the dates of a member's certificate are ever excused."""

import socket
import ssl
import threading
from contextlib import suppress
from pathlib import Path

import pytest

from services.backup.backup_agent.outdated_tls import OutdatedTls
from tests.e2e.galera_service.authority import Authority


@pytest.mark.parametrize(
    ("days", "name", "is_ours", "is_excused"),
    [(-5, "m", True, True), (5, "m", True, False), (-5, "other", True, False), (-5, "m", False, False)],
)
def test_which_certificate_is_excused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, days: int, name: str, is_ours: bool, is_excused: bool
) -> None:
    ours = Authority(tmp_path)
    ours.put("ca", ours.certificate)
    (ours if is_ours else Authority(tmp_path)).lay("shown", days=days, names=(name,))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "shown")

    def fake_member(link: socket.socket) -> None:
        with link, suppress(OSError):
            link.sendall(b"\5\0\0\0hello")
            link.recv(36)
            context.wrap_socket(link, server_side=True).close()

    def connect(*_: object) -> socket.socket:
        near, far = socket.socketpair()
        threading.Thread(target=fake_member, args=(far,)).start()
        return near

    monkeypatch.setattr(socket, "create_connection", connect)
    tls = OutdatedTls("m", 1, tmp_path / "ca", tmp_path / "login")
    assert (tls.examine(), tls.is_excused) == (is_excused, is_excused)
