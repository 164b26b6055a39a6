"""SQL through SSH: how errors are classified, and which member is used."""

import struct
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Any, ClassVar

import pymysql
import pytest
from pymysql._auth import scramble_native_password
from pymysql.constants import CLIENT

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.settings.model import OWN_PORT_OFFSET
from providers.galera import GaleraError, sql
from providers.galera.sql import NoSqlError, SqlBusyError, SqlDeniedError, any_member, execute
from providers.ssh import Completed, ConnectionLostError, Session, Target, UnreachableError


class FakeServer(Session):
    """A server whose channel is what the test says."""

    def __init__(self, name: str = "10.140.0.1", channel: Any = None, authority: str = "") -> None:
        self.name, self._channel, self._authority = name, channel, authority

    def run(self, command: str, **_how: Any) -> Completed:
        return Completed(exit_status=0, stdout=self._authority, stderr="")

    def open_channel(self, host: str, port: int) -> Any:
        assert host == "127.0.0.1"
        if isinstance(self._channel, Exception):
            raise self._channel
        return self._channel


class FakeChannel:
    """A member that sends these bytes, by default none."""

    def __init__(self, data: bytes = b"") -> None:
        self._data = data

    def settimeout(self, _seconds: float | None) -> None: ...

    def makefile(self, _mode: str) -> FakeChannel:
        return self

    def read(self, count: int) -> bytes:
        part, self._data = self._data[:count], self._data[count:]
        return part

    def sendall(self, _data: bytes) -> None: ...

    def close(self) -> None: ...


@pytest.mark.parametrize(
    ("trouble", "kind"),
    [
        (pymysql.err.OperationalError(1045, "Access denied for user 'root'"), SqlDeniedError),
        (pymysql.err.OperationalError(1047, "WSREP has not yet prepared node"), NoSqlError),
        (pymysql.err.OperationalError(1053, "Server shutdown in progress"), NoSqlError),
        (pymysql.err.OperationalError(2013, "Lost connection"), NoSqlError),
        (pymysql.err.InterfaceError(0, ""), NoSqlError),
        (pymysql.err.OperationalError(1205, "Lock wait timeout exceeded"), SqlBusyError),
        (pymysql.err.OperationalError(1213, "Deadlock found"), SqlBusyError),
        (pymysql.err.ProgrammingError(1064, "You have an error"), GaleraError),
        (pymysql.err.OperationalError(1227, "Access denied; you need SUPER"), GaleraError),
    ],
)
def test_errors_of_a_statement_become_ours(
    trouble: Exception, kind: type[GaleraError], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pymysql.connections.Connection, "connect", lambda _self, _sock: None)
    with pytest.raises(GaleraError) as caught, sql.sql(FakeServer(channel=FakeChannel()), 3306, "p"):
        raise trouble
    assert type(caught.value) is kind
    assert "10.140.0.1" in str(caught.value)


@pytest.mark.parametrize(("laid", "given"), [("an authority", ""), ("", "an authority")])
@pytest.mark.parametrize(("code", "kind"), [(2026, NoSqlError), (2003, NoSqlError), (1045, SqlDeniedError)])
def test_a_member_with_a_ca_is_never_retried_without_verification(
    laid: str, given: str, code: int, kind: type[GaleraError], monkeypatch: pytest.MonkeyPatch
) -> None:
    tried = []

    def connect(self: Any, _sock: object) -> None:
        tried.append(self.ssl)
        raise pymysql.err.OperationalError(code, "no")

    monkeypatch.setattr(pymysql.connections.Connection, "connect", connect)
    server = FakeServer(channel=FakeChannel(), authority=laid)
    with pytest.raises(kind), sql.sql(server, 3306, "p", authority=given):
        pytest.fail("the block must not run")
    assert tried == [True]


def test_a_closed_port_is_no_sql() -> None:
    server = FakeServer(channel=UnreachableError("no channel"))
    with (
        pytest.raises(NoSqlError, match=r"SQL on 10\.140\.0\.1:3306 does not answer: no channel"),
        sql.sql(server, 3306, "p"),
    ):
        pytest.fail("the block must not run")


def test_a_broken_session_is_not_taken_for_a_closed_port() -> None:
    with (
        pytest.raises(ConnectionLostError),
        sql.sql(FakeServer(channel=ConnectionLostError("broke")), 3306, "p"),
    ):
        pytest.fail("the block must not run")


@pytest.mark.parametrize("data", [b"", b"\x0a\x00\x00\x00\x0a5.5.5", b"HTTP/1.1 400 Bad Request\r\n"])
def test_a_server_that_is_not_mariadb_is_no_sql(data: bytes) -> None:
    with pytest.raises(NoSqlError), sql.sql(FakeServer(channel=FakeChannel(data)), 3306, "p"):
        pytest.fail("the block must not run")


SALT = b"abcdefghijklmnopqrst"


class FakeMaria(FakeChannel):
    """A server that sends a greeting and records the client's answer."""

    def __init__(self, *, offers_tls: bool = False) -> None:
        capabilities = 0xFFFF if offers_tls else 0xFFFF & ~CLIENT.SSL
        greeting = b"\x0a10.11.6-MariaDB\0" + struct.pack("<I", 7) + SALT[:8] + b"\0"
        greeting += struct.pack("<HBHHB", capabilities, 45, 2, 0x00FF, 21) + bytes(10) + SALT[8:] + b"\0"
        greeting += b"mysql_native_password\0"
        super().__init__(struct.pack("<I", len(greeting)) + greeting)
        self.received = b""

    def sendall(self, data: bytes) -> None:
        self.received += data

    def recv(self, _count: int) -> bytes:
        return b""


def test_a_member_that_offers_tls_gets_no_login_in_plain_text() -> None:
    server = FakeMaria(offers_tls=True)
    with pytest.raises(NoSqlError), sql.sql(FakeServer(channel=server), 3306, "p"):
        pytest.fail("the server says nothing more")
    assert b"\x16\x03" in server.received, "a TLS handshake"
    assert b"root" not in server.received


@pytest.mark.parametrize("password", ["plain", "Grüße-1789", "Żółw-100€", "🐢 'quoted\\"])
def test_a_password_is_sent_as_the_utf8_that_the_members_were_given(password: str) -> None:
    server = FakeMaria()
    with pytest.raises(NoSqlError), sql.sql(FakeServer(channel=server), 3306, password):
        pytest.fail("the server says nothing more")
    assert scramble_native_password(password.encode(), SALT) in server.received


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Provide four members: one gone, one without SQL, one not ready, and one ready."""
    log: list[str] = []

    @contextmanager
    def connect(target: Target, *, deadline_seconds: float) -> Iterator[Session]:
        log.append(target.host)
        if target.host == "one":
            message = "one is gone"
            raise UnreachableError(message)
        yield FakeServer(target.host)

    @contextmanager
    def connection(server: Session, _port: int, _password: str, **_: bool) -> Iterator[str]:
        if server.name == "two":
            message = "two has no SQL"
            raise NoSqlError(message)
        yield server.name

    monkeypatch.setattr(sql, "connect", connect)
    monkeypatch.setattr(sql, "sql", connection)
    monkeypatch.setattr(
        sql, "values", lambda name, _statement: {"wsrep_ready": "ON" if name == "four" else "OFF"}
    )
    return log


def way(*hosts: str) -> dict[str, Any]:
    return {
        "members": [{"host": host, "privateKey": "p"} for host in hosts],
        "port": 3306.0,
        "root_password": "r",
    }


def test_the_first_member_that_is_ready_is_used(asked: list[str]) -> None:
    with any_member(way("one", "two", "three", "four", "five")) as connection:
        assert connection == "four"  # type: ignore[comparison-overlap]
    assert asked == ["one", "two", "three", "four"]


def test_no_ready_member_is_reported_with_each_reason(asked: list[str]) -> None:
    with (
        pytest.raises(GaleraError, match="one is gone; two has no SQL; three: not ready"),
        any_member(way("one", "two", "three")),
    ):
        pytest.fail("the block must not run")


@pytest.mark.parametrize("trouble", [NoSqlError("lost"), UnreachableError("lost"), GaleraError("failed")])
def test_what_fails_in_the_block_is_not_tried_elsewhere(asked: list[str], trouble: Exception) -> None:
    with pytest.raises(type(trouble), match=str(trouble)), any_member(way("four", "five")):
        raise trouble
    assert asked == ["four"]


class FakeMember(Session):
    """A member whose container returns its own root password, or fails to."""

    def __init__(self, secret: Completed) -> None:
        self.name, self._secret = "10.140.0.1", secret
        self.commands: list[str] = []

    def run(self, command: str, **_how: Any) -> Completed:
        self.commands.append(command)
        return self._secret


OWN_PASSWORD = Completed(exit_status=0, stdout="own\n", stderr="")
NO_CONTAINER = Completed(exit_status=1, stdout="", stderr="no such container")
WITH_PASSWORD = {**way("one"), "root_password": "given"}


def member_accepting(accepted: str, secret: Completed, monkeypatch: pytest.MonkeyPatch) -> FakeMember:
    """Install a member that accepts one password. A connection to it is the password that was used."""
    member = FakeMember(secret)

    @contextmanager
    def connection(_server: Session, _port: int, password: str, **_: bool) -> Iterator[str]:
        if password != accepted:
            message = "refused"
            raise SqlDeniedError(message)
        yield password

    monkeypatch.setattr(sql, "connect", lambda _target, deadline_seconds: nullcontext(member))
    monkeypatch.setattr(sql, "current_port", lambda _server, port: port)
    monkeypatch.setattr(sql, "sql", connection)
    monkeypatch.setattr(sql, "values", lambda _connection, _statement: {"wsrep_ready": "ON"})
    return member


@pytest.mark.parametrize("or_its_own", [True, False])
def test_an_accepted_password_needs_no_other(or_its_own: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    member = member_accepting("given", OWN_PASSWORD, monkeypatch)
    with any_member(WITH_PASSWORD, or_its_own=or_its_own) as used:
        assert used == "given"  # type: ignore[comparison-overlap]
    assert member.commands == []


def test_a_refused_password_gives_way_to_the_members_own(monkeypatch: pytest.MonkeyPatch) -> None:
    member = member_accepting("own", OWN_PASSWORD, monkeypatch)
    with any_member(WITH_PASSWORD, or_its_own=True) as used:
        assert used == "own"  # type: ignore[comparison-overlap]
    assert len(member.commands) == 1


@pytest.mark.parametrize(("accepted", "secret"), [("own", NO_CONTAINER), ("neither", OWN_PASSWORD)])
def test_the_login_fails_if_the_members_own_password_is_unreadable_or_refused(
    accepted: str, secret: Completed, monkeypatch: pytest.MonkeyPatch
) -> None:
    member = member_accepting(accepted, secret, monkeypatch)
    with pytest.raises(SqlDeniedError), any_member(WITH_PASSWORD, or_its_own=True):
        pytest.fail("the block must not run")
    assert len(member.commands) == 1


def test_the_members_own_password_is_not_read_by_default(monkeypatch: pytest.MonkeyPatch) -> None:
    member = member_accepting("own", OWN_PASSWORD, monkeypatch)
    with pytest.raises(SqlDeniedError), any_member(WITH_PASSWORD):
        pytest.fail("the block must not run")
    assert member.commands == []


BALANCER = "3306/tcp, 0.0.0.0:6446->6446/tcp, 0.0.0.0:3306->6500/tcp, [::]:3306->6500/tcp\n"


def listing(ports: str) -> FakeMember:
    return FakeMember(Completed(exit_status=0, stdout=ports, stderr=""))


@pytest.mark.parametrize(
    ("ports", "given", "expected"),
    [
        ("0.0.0.0:3306->3306/tcp\n", 3306, 3306),
        ("0.0.0.0:3306->3306/tcp\n", 13306, 3306),
        (f"{BALANCER}0.0.0.0:13306->3306/tcp\n", 3306, 3306 + OWN_PORT_OFFSET),
        (f"{BALANCER}0.0.0.0:13307->3306/tcp\n0.0.0.0:13306->3306/tcp\n", 13306, 13306),
        (BALANCER, 13306, 13306),
        ("", 3306, 3306),
    ],
)
def test_a_member_is_found_before_and_after_its_port_has_moved(ports: str, given: int, expected: int) -> None:
    assert sql.current_port(listing(ports), given) == expected


def test_a_load_balancer_is_not_taken_for_a_member() -> None:
    with pytest.raises(NoSqlError, match="no member runs there"):
        sql.current_port(listing(BALANCER), 3306)


@pytest.mark.parametrize(("name", "quoted"), [("app", "`app`"), ("a`b", "`a``b`"), ("", "``")])
def test_identifiers_are_quoted(name: str, quoted: str) -> None:
    assert identifier(name) == quoted


class TestExecute:
    """A cluster that has just started, on a busy machine."""

    PROPS: ClassVar = {"members": [], "port": 3306, "root_password": "p"}

    @pytest.fixture(autouse=True)
    def _ready(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(sql, "any_member", lambda _props, **_how: nullcontext("a member"))
        monkeypatch.setattr("providers.patience.time.sleep", lambda _seconds: None)

    def test_transient_errors_are_retried(self) -> None:
        troubles = [SqlBusyError("Lock wait timeout exceeded"), NoSqlError("WSREP has not yet prepared node")]

        def statements(_connection: object) -> None:
            if troubles:
                raise troubles.pop()

        execute(self.PROPS, "user shop", statements)
        assert troubles == []

    def test_an_error_that_persists_is_raised_with_its_own_text(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(sql, "ANSWER_SECONDS", 0)
        trouble = SqlBusyError("Lock wait timeout exceeded")

        def statements(_connection: object) -> None:
            raise trouble

        with pytest.raises(GaleraError, match="Lock wait timeout exceeded"):
            execute(self.PROPS, "user shop", statements)

    def test_a_permanent_error_is_raised_at_once(self) -> None:
        calls, trouble = [], GaleraError("You have an error in your SQL syntax")

        def statements(_connection: object) -> None:
            calls.append("once")
            raise trouble

        with pytest.raises(GaleraError, match="syntax"):
            execute(self.PROPS, "user shop", statements)
        assert calls == ["once"]
