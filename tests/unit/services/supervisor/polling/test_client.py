"""The poll's session, and the logins that it leaves for the image's programs."""

import socket
import stat
from functools import partial

import pytest

from galera_swarm.services.supervisor import sql
from galera_swarm.services.supervisor.polling.answers import Down, Failure
from galera_swarm.services.supervisor.polling.client import Client
from galera_swarm.services.supervisor.sql import Login, SqlError
from tests.unit.services.supervisor.fakes import (
    fake_state,
)
from tests.unit.services.supervisor.polling.fake_server import EXPIRED, FULL, LATE, SYNCED, USERS, FakeServer

_PASSWORD = 'password="pass\\"word\\\\"'


def test_one_session_serves_ten_polls_and_a_closed_one_is_replaced_at_once(tmp_path):
    server = FakeServer(tmp_path)
    server.healths([SYNCED] * 10)
    assert len(server.connections) == 1
    server.poll()
    assert [connection.is_open for connection in server.connections] == [False, True]
    server.connections[-1].close()
    assert (server.poll(), len(server.connections)) == ("yes Synced", 3)


def test_a_session_whose_server_hangs_is_closed(tmp_path):
    server = FakeServer(tmp_path)
    server.healths([SYNCED, LATE])
    assert [connection.is_open for connection in server.connections] == [False]


@pytest.mark.parametrize("code", [1184, 2013, 2002])
@pytest.mark.parametrize(
    ("works", "health"),
    [("galera_swarm_monitor", "yes"), ("root", "yes"), ("galera_swarm_agent", "yes"), ("nobody", "spare")],
)
def test_no_error_closes_the_port_of_a_server_that_listens(tmp_path, code, works, health):
    server = FakeServer(tmp_path, has_tls=True)
    assert server.healths([lambda login: SYNCED if login.user == works else SqlError(code, "No")]) == [health]


def test_a_passing_error_does_not_leave_the_polls_with_an_administrator(tmp_path):
    server, errors = FakeServer(tmp_path), [EXPIRED]
    server.poll(lambda _: errors.pop() if errors else SYNCED)
    assert [connection.login.user for connection in server.connections] == ["galera_swarm_monitor"]


def test_the_extra_port_is_used_from_90_percent_until_below_80(tmp_path):
    server, used = FakeServer(tmp_path, has_extra_port=True), []
    (tmp_path / "crowded.cnf").touch()
    for connections in (89, 90, 80, 79, 89):
        server.poll(SYNCED | {"Threads_connected": str(connections)})
        used.append("port=3316" in (tmp_path / "crowded.cnf").read_text())
    assert used == [False, True, True, False, False]


@pytest.mark.parametrize(("refused", "user"), [("", "root"), ("root", "galera_swarm_agent")])
def test_a_full_server_is_polled_on_the_extra_port(tmp_path, refused, user):
    server, crowded = FakeServer(tmp_path, has_extra_port=True), tmp_path / "crowded.cnf"
    full = SYNCED | {"Threads_connected": "100"}
    server.answer = lambda login: FULL if login.on_socket else EXPIRED if login.user == refused else full
    assert [server.poll(), server.poll()] == ["yes full of clients", "yes Synced"]
    assert crowded.read_text().splitlines() == [
        "[client]",
        f"user={user}",
        _PASSWORD,
        "host=127.0.0.1",
        "port=3316",
    ]
    assert stat.S_IMODE(crowded.stat().st_mode) == 0o600


def test_the_next_server_is_polled_on_the_socket_again(tmp_path):
    server = FakeServer(tmp_path, has_extra_port=True)
    server.poll(FULL)
    assert server.state.is_crowded
    server.member.note(server_pid=0, activity="stopping")
    server.poll()
    assert (server.state.is_crowded, (tmp_path / "crowded.cnf").read_text()) == (False, "")


def test_a_flavor_without_an_extra_port_stays_on_the_socket(tmp_path):
    server = FakeServer(tmp_path)
    assert server.healths([FULL, SYNCED]) == ["yes", "yes"]
    assert server.connections[-1].login.on_socket
    assert not (tmp_path / "crowded.cnf").exists()


def test_pymysql_tells_a_silent_server_from_one_that_is_gone(tmp_path, monkeypatch):
    """The second poll finds the socket's backlog full."""
    monkeypatch.chdir(tmp_path)  # The path of a socket must be short.
    connect, logins = partial(sql.connect, "socket", seconds=0.01), [Login(user, "") for user in USERS]
    client = Client(fake_state(tmp_path), connect, logins, lambda: False, has_tls=False, has_extra_port=False)
    with socket.socket(socket.AF_UNIX) as silent:
        silent.bind("socket")
        silent.listen(0)
        assert [client.poll(), client.poll()] == [Failure.LATE] * 2
    assert isinstance(client.poll(), Down)
