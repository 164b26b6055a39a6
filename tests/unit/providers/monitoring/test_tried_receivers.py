"""Testing alert receivers, against real mail and HTTP servers on the loopback address."""

import http.server
import re
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import nullcontext, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

from providers.monitoring import TriedReceiversProvider
from providers.monitoring import tried_receivers as module
from providers.pki.x509 import Names, new_key, self_signed, signed
from providers.ssh import UnreachableError

MAIL: dict[str, Any] = {
    "tls": True,
    "user": "galera",
    "password": "a-word",
    "sender": "galera@example.com",
    "to": ["dba@example.com"],
}


class FakeServer:
    """A server from which this machine's loopback address is seen."""

    name = "db-2"

    def open_channel(self, host: str, port: int) -> socket.socket:
        try:
            return socket.create_connection((host, port), timeout=5)
        except OSError as exc:
            message = f"no channel from db-2 to {host}:{port}: Connect failed"
            raise UnreachableError(message) from exc


class FakeMailHandler:
    """Accepts recipients of one domain, and counts the mails, of which there must be none."""

    mails = 0

    async def handle_RCPT(  # noqa: N802 -- the library's name
        self, _server: SMTP, _session: Session, envelope: Envelope, address: str, _options: list[str]
    ) -> str:
        if not address.endswith("@example.com"):
            return "550 no such user here"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server: SMTP, _session: Session, _envelope: Envelope) -> str:  # noqa: N802
        self.mails += 1
        return "250 OK"


@pytest.fixture(scope="module")
def certificate(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a certificate for `localhost`, with its key in the same file."""
    key, root_key, now = new_key(), new_key(), datetime.now(UTC)
    ends = now + timedelta(days=1)
    file = tmp_path_factory.mktemp("mail") / "both.pem"
    names = Names(common_name="localhost", dns_names=("localhost",), addresses=(), usages=("server",))
    root = self_signed(root_key, "tried", begins=now, ends=ends)
    made = signed(key, names, authority_certificate=root, authority_key=root_key, begins=now, ends=ends)
    file.write_text(made + key)
    (file.parent / "root.pem").write_text(root)
    return file


@pytest.fixture(scope="module")
def taking(certificate: Path) -> Iterator[tuple[int, FakeMailHandler]]:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate)

    def known(
        _server: object, _session: object, _envelope: object, _how: str, reported: object
    ) -> AuthResult:
        return AuthResult(success=reported == LoginPassword(b"galera", b"a-word"), handled=False)

    handler = FakeMailHandler()
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = int(free.getsockname()[1])
    server = Controller(
        handler,
        hostname="127.0.0.1",
        port=port,
        tls_context=context,
        require_starttls=True,
        authenticator=known,
        auth_required=True,
    )
    server.start()
    yield port, handler
    server.stop()


@pytest.fixture
def tried(monkeypatch: pytest.MonkeyPatch, certificate: Path) -> TriedReceiversProvider:
    monkeypatch.setattr(module, "connect", lambda *_, **__: nullcontext(FakeServer()))
    monkeypatch.setattr(module.Target, "from_inputs", lambda _: None)
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate.parent / "root.pem"))
    return TriedReceiversProvider()


@pytest.mark.parametrize(
    ("other", "reason"),
    [
        ({}, None),
        (
            {"password": "another"},
            r"it answers 535 .*; fix that, or change monitoring\.alerts\.mail",
        ),
        ({"tls": False}, "it refuses galera@example.com: Must issue a STARTTLS command first"),
        ({"to": ["dba@example.com", "me@elsewhere.org"]}, "it refuses me@elsewhere.org: no such user here"),
        ({"to": ["müller@example.com"]}, None),
    ],
)
def test_a_mail_server(
    other: dict[str, Any],
    reason: str | None,
    tried: TriedReceiversProvider,
    taking: tuple[int, FakeMailHandler],
) -> None:
    port, handler = taking
    props = {"ssh": {}, **MAIL, **other, "mail_server": f"localhost:{port}"}
    reported = "\n".join(tried.create(props).outs["troubles"])
    wanted = f"the mail server localhost:{port} does not accept alerts from db-2: {reason}" if reason else "$"
    assert re.match(wanted, reported), reported
    assert handler.mails == 0


def test_unreachable_receivers_are_warned_about_without_secrets(
    tried: TriedReceiversProvider, capsys: pytest.CaptureFixture[str]
) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        endpoint = f"127.0.0.1:{closed.getsockname()[1]}"
        props = {"ssh": {}, **MAIL, "mail_server": endpoint, "webhook": f"http://{endpoint}/a-key"}
        outs = tried.create(props).outs
    assert len(outs["troubles"]) == 2
    output = capsys.readouterr().err
    assert output.count("warning: ") == 2
    assert "a-key" not in output
    assert "a-word" not in output
    assert tried.diff("tried", outs, props).changes, "the next run tries them again"


def test_a_mail_server_that_answers_byte_by_byte_times_out(
    tried: TriedReceiversProvider, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "WHOLE_SECONDS", 0.5)

    def stutter(listening: socket.socket) -> None:
        with suppress(OSError), listening.accept()[0] as endpoint:
            for _ in range(100):
                endpoint.sendall(b"2")
                time.sleep(0.05)

    with socket.create_server(("127.0.0.1", 0)) as listening:
        threading.Thread(target=stutter, args=(listening,), daemon=True).start()
        begun = time.monotonic()
        props = {"ssh": {}, **MAIL, "mail_server": f"127.0.0.1:{listening.getsockname()[1]}"}
        (reported,) = tried.create(props).outs["troubles"]
    assert time.monotonic() - begun < 3
    assert "does not accept alerts from db-2: it was not done within" in reported


@pytest.mark.parametrize("key", ["a-key", "a key", "clé"])
def test_any_response_of_a_webhook_counts_as_an_answer(tried: TriedReceiversProvider, key: str) -> None:
    requests: list[str] = []

    class Refusing(http.server.BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            requests.append(self.path)
            self.send_error(405)

        def log_message(self, *_: object) -> None:
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Refusing) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        props = {"ssh": {}, "webhook": f"http://127.0.0.1:{server.server_port}/{key}"}
        outs = tried.create(props).outs
        server.shutdown()
    assert (requests, outs["troubles"]) == ([f"/{quote(key)}"], [])
    assert not tried.diff("tried", outs, props).changes


def test_a_chat_that_does_not_answer_is_named_by_its_key(tried: TriedReceiversProvider) -> None:
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        props = {"ssh": {}, "services": {"slack": f"http://127.0.0.1:{deaf.getsockname()[1]}/hush"}}
        (trouble,) = tried.create(props).outs["troubles"]
    assert ("monitoring.alerts.slack" in trouble, "hush" in trouble) == (True, False)
