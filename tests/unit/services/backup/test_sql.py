"""The agent's SQL client against a fake server: time limits, errors, lost connections and TLS."""

import gc
import shutil
import socketserver
import ssl
import struct
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.backup.backup_agent.config import Config
from galera_swarm.services.backup.backup_agent.outdated_tls import OutdatedTls
from galera_swarm.services.backup.backup_agent.sql import Client, Cluster, SqlError
from tests.e2e.galera_service.authority import Authority

pytestmark = pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")

OK, END = b"\0\0\0\2\0\0\0", b"\xfe\0\0\2\0"
COLUMN = b"\3def\0\0\0\1c\0\x0c" + struct.pack("<HIBHBxx", 45, 9, 253, 0, 0)
PROTOCOL_41, TLS = 0x200, 0x800


class FakeSession(socketserver.BaseRequestHandler):
    """Answers `ROW text` with that value, and takes a statement's other words as listed in `answer`."""

    server: FakeServer

    def handle(self) -> None:
        self.number = 0
        with suppress(OSError):
            if self.server.greets:
                self.log_in()
            while statement := self.receive()[1:]:
                self.answer(statement)
        self.request.close()

    def log_in(self) -> None:
        offers = struct.pack("<H", PROTOCOL_41 | TLS * bool(self.server.tls))
        self.send(b"\n11.8\0" + bytes(13) + offers + bytes(29))
        login = self.receive()
        if is_encrypted := bool(self.server.tls and login[1] << 8 & TLS):
            self.request = self.server.tls.wrap_socket(self.request, server_side=True)
            login = self.receive()
        self.server.logins.append(is_encrypted)
        self.send(OK)

    def answer(self, statement: bytes) -> None:
        verb, _, text = statement.partition(b" ")
        if verb == b"FAIL":
            self.send(b"\xff" + struct.pack("<H", 1146) + b"#42S02" + text)
        elif verb == b"NULL":
            self.send(b"\1", COLUMN, END, b"\xfb", END)
        elif verb in (b"ROW", b"CUT", b"ENDLESS"):
            self.send(b"\1", COLUMN, END, row := bytes([len(text)]) + text)
            while verb == b"ENDLESS":
                time.sleep(0.01)
                self.send(row)
            if verb == b"CUT":
                raise ConnectionError
            self.send(END)
        elif verb != b"HANG":
            self.send(OK)

    def send(self, *packets: bytes) -> None:
        for packet in packets:
            self.request.sendall(len(packet).to_bytes(3, "little") + bytes([self.number % 256]) + packet)
            self.number += 1

    def receive(self) -> bytes:
        if not (head := self.request.recv(4)):
            raise ConnectionError
        self.number = head[3] + 1
        return self.request.recv(int.from_bytes(head[:3], "little"))


class FakeServer(socketserver.ThreadingTCPServer):
    """logins: whether each one was encrypted."""

    daemon_threads, greets = True, True
    tls: ssl.SSLContext | None = None

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), FakeSession)
        self.logins: list[bool] = []

    def show(self, issuer: Authority, address: str = "127.0.0.1", days: int = 5) -> None:
        issuer.lay("shown", address, days=days)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(issuer.directory / "shown")


@pytest.fixture
def server() -> Iterator[FakeServer]:
    with FakeServer() as fake:
        threading.Thread(target=fake.serve_forever, args=(0.01,), daemon=True).start()
        yield fake
        fake.shutdown()
    gc.collect()  # PyMySQL's finalizers must not print anything


@pytest.fixture
def client(server: FakeServer, tmp_path: Path) -> Client:
    (tmp_path / "password").write_text("hush\n")
    address = ("127.0.0.1", server.server_address[1])
    tls = OutdatedTls(*address, tmp_path / "ca", tmp_path / "relayed")
    return Client("galera-1", address, AGENT_USER, tmp_path / "password", tls, ["--direct"])


@pytest.fixture
def ours(tmp_path: Path) -> Authority:
    authority = Authority(tmp_path)
    authority.put("ca", f"# Zürich\n{authority.certificate}")
    return authority


def test_a_text_is_split_and_a_list_is_sent_byte_for_byte(client: Client) -> None:
    assert client.query("ROW ';'; DO 0; NULL;\n") == [["';'"], ["NULL"]]
    assert list(client.stream(["ROW a;\t\udcff%s"])) == [["a;\t\udcff%s"]]


def test_an_error_ends_the_statements_and_shows_no_password(client: Client) -> None:
    with pytest.raises(SqlError, match=r"^galera-1: ERROR 1146: near IDENTIFIED BY \*\*\*$"):
        client.query("FAIL near IDENTIFIED BY 'hush'; HANG")


@pytest.mark.parametrize("last", ["HANG", "CUT b"])
def test_with_force_errors_only_leave_rows_out(client: Client, last: str) -> None:
    assert client.query(["FAIL", "ROW a", last, "ROW c"], 2, force=True) in ([["a"]], [["a"], ["b"]])


@pytest.mark.parametrize("statement", ["HANG", "ENDLESS a"])
def test_the_time_limit_is_for_the_whole_call(client: Client, statement: str) -> None:
    with pytest.raises(SqlError, match="galera-1 did not answer within 1 s"):
        client.query(statement, 1)


def test_a_frozen_server_fails_the_login_of_a_call_without_limit(client: Client, server: FakeServer) -> None:
    server.greets = False
    with pytest.raises(SqlError, match=r"ERROR 2013.*timed out"):
        client.query("ROW a", None)


def test_a_result_that_is_cut_off_is_an_error(client: Client) -> None:
    with pytest.raises(SqlError, match="ERROR 2013"):
        list(client.stream("CUT a"))


def test_an_abandoned_result_is_not_read_to_its_end(client: Client) -> None:
    assert next(client.stream("ENDLESS a")) == ["a"]


def test_a_missing_socket_is_an_sql_error(client: Client, tmp_path: Path) -> None:
    with pytest.raises(SqlError, match="ERROR 2003"):
        replace(client, address=tmp_path / "socket", tls=None).query("ROW a")


def test_without_a_ca_tls_is_used_if_offered(client: Client, server: FakeServer, tmp_path: Path) -> None:
    client.query("DO 0")
    server.show(Authority(tmp_path))
    client.query("DO 0")
    assert server.logins == [False, True]


@pytest.mark.parametrize(("days", "is_direct"), [(5, True), (-5, False)])
def test_only_an_expired_certificate_sends_programs_through_the_relay(
    client: Client, server: FakeServer, ours: Authority, days: int, is_direct: bool
) -> None:
    server.show(ours, days=days)
    assert client.value("ROW a") == "a"
    options = client.login()
    assert ("--direct" in options, options[-1]) == (is_direct, f"--user={AGENT_USER}")


@pytest.mark.parametrize("fault", ["no TLS", "another name", "another CA"])
def test_with_a_ca_nobody_else_gets_a_login(
    client: Client, server: FakeServer, ours: Authority, tmp_path: Path, fault: str
) -> None:
    if fault != "no TLS":
        server.show(*((ours, "127.0.0.2") if fault == "another name" else (Authority(tmp_path),)))
    for call in (client.login, lambda: client.query("DO 0")):
        with pytest.raises(SqlError, match="SSL"):
            call()
    assert server.logins == []


@pytest.mark.parametrize(
    ("authority", "last"), [("", "disable-ssl-verify-server-cert"), ("a CA", "ssl-verify-server-cert")]
)
def test_the_programs_login_is_private_and_verifies_if_there_is_a_ca(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, authority: str, last: str
) -> None:
    monkeypatch.setattr(shutil, "chown", lambda *_: None)
    config = Config(
        member="m", cluster="c", peers="p", member_host="m", secrets_dir=tmp_path, run_dir=tmp_path
    )
    (tmp_path / "galera_root_password").write_text('a "b" \\\n')
    config.secret("authority").write_text(authority)
    Cluster(config).write_login()
    for path, end in ((config.login, last), (tmp_path / "root.relayed.cnf", "skip-ssl")):
        lines = path.read_text().splitlines()
        assert {f"user={AGENT_USER}", r'password="a \"b\" \\"'} <= set(lines)
        assert (lines[-1], path.stat().st_mode & 0o777) == (end, 0o600)
