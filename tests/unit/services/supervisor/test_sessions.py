"""Logging in, and closing clients' sessions on both flavors."""

import sqlite3
from contextlib import closing
from typing import Any
from unittest import mock

import pymysql
import pytest

from galera_swarm.services.supervisor.sessions import close_between_transactions, find, from_hosts, kill
from galera_swarm.services.supervisor.sql import Session, SqlError, logins
from tests.unit.services.supervisor.fakes import DENIED, LOST, FakeSession, Rows

REMAIN = "galera-swarm: Sessions that were never idle between transactions and remain open: "


@pytest.mark.parametrize(
    ("patterns", "condition"), [([], "(FALSE)"), (["a:%", "%:2"], "(host LIKE 'a:%' OR host LIKE '%:2')")]
)
def test_the_condition_for_hosts(patterns: list[str], condition: str) -> None:
    assert from_hosts(patterns) == condition


@pytest.mark.parametrize(
    ("state", "is_found"),
    [
        (None, True),
        ("Waiting for table metadata lock", True),
        ("Waiting to execute in isolation", False),
        ("wsrep: initiating TOI for write set (-1)", False),
    ],
)
def test_ddl_that_waits_for_its_turn_is_spared(state: str | None, *, is_found: bool) -> None:
    with closing(sqlite3.connect(":memory:")) as server:
        server.execute("ATTACH ':memory:' AS information_schema")
        server.execute(
            "CREATE TABLE information_schema.processlist AS SELECT 7 id, 'h' host, ? state", [state]
        )
        session = FakeSession({"": lambda: server.execute(session.statements[-1]).fetchall()})
        assert find(session, "TRUE") == ({7: "h"} if is_found else {})


def test_a_session_that_has_ended_does_not_spare_the_next_but_a_lost_server_ends_the_attempt() -> None:
    session = FakeSession({" 1$": SqlError(1094, "Unknown thread"), " 2$": LOST})
    with pytest.raises(SqlError):
        kill(session, [1, 2, 3])
    assert session.statements == ["KILL CONNECTION 1", "KILL CONNECTION 2"]


@pytest.mark.parametrize(("is_urgent", "seconds"), [(True, 3), (False, 12)])
@pytest.mark.parametrize(
    ("left", "log"), [([(0,)], ""), ([(2,)], f"{REMAIN}2\n"), (LOST, f"{REMAIN}unknown\n")]
)
def test_mariadb_closes_sessions_from_within(
    capfd: pytest.CaptureFixture[str], left: Rows | SqlError, log: str, seconds: int, *, is_urgent: bool
) -> None:
    session = FakeSession({"VERSION": [("11.8.2-MariaDB",)], "NOT ATOMIC": left})
    close_between_transactions(session, "a OR b", is_urgent=is_urgent)
    assert f"start + INTERVAL {seconds} SECOND THEN" in session.statements[-1]
    assert "WHERE (a OR b) AND host LIKE '%:%'" in session.statements[-1]
    assert capfd.readouterr().out == log


def test_percona_closes_idle_sessions_until_none_is_left(capfd: pytest.CaptureFixture[str]) -> None:
    """Two sessions are idle at first, and a third ends by itself."""
    looks = iter([[(11, ""), (12, "")], [(13, "")], [], []])
    session = FakeSession({"VERSION": [("8.4.3",)], "processlist": lambda: next(looks)})
    close_between_transactions(session, "TRUE", is_urgent=False)
    assert session.matching("KILL") == ["KILL CONNECTION 11", "KILL CONNECTION 12"]
    assert session.matching(r"time_ms >= 100 AND NOT id IN \(SELECT trx_mysql_thread_id")
    assert not session.matching("NOT ATOMIC"), "MySQL has no such block"
    assert (next(looks, None), capfd.readouterr().out) == (None, "")


def test_a_percona_server_that_does_not_answer_is_reported(capfd: pytest.CaptureFixture[str]) -> None:
    close_between_transactions(
        FakeSession({"VERSION": [("8.4.3",)], "processlist": LOST}), "1", is_urgent=False
    )
    assert capfd.readouterr().out == f"{REMAIN}unknown\n"


@pytest.mark.parametrize(
    ("socket_error", "works", "attempts"),
    [
        (DENIED, "root", "root"),
        (DENIED, "galera_swarm_agent", "root galera_swarm_agent"),
        (SqlError(1040, "Too many connections"), "root:3316", "root galera_swarm_agent root:3316"),
        (DENIED, "mysql", "root galera_swarm_agent root:3316 galera_swarm_agent:3316 mysql"),
        (DENIED, "", "root galera_swarm_agent root:3316 galera_swarm_agent:3316 mysql fails"),
        (LOST, "mysql", "root fails"),
        (RuntimeError("ed25519 needs pynacl"), "galera_swarm_agent", "root galera_swarm_agent"),
        (SqlError(2059, "Plugin parsec not configured"), "galera_swarm_agent", "root galera_swarm_agent"),
    ],
)
def test_the_next_login_is_tried_unless_the_server_is_gone(
    monkeypatch: pytest.MonkeyPatch, socket_error: Exception, works: str, attempts: str
) -> None:
    """root may have another password by then than this container's secret."""
    tried = []

    def connect(*, user: str, password: bytes, unix_socket: str | None, port: int, **_: Any) -> object:
        assert password == (b"monitor's" if user == "mysql" else b"root's")
        tried.append(user if unix_socket else f"{user}:{port}")
        if tried[-1] != works:
            raise socket_error if unix_socket else SqlError(2003, "Cannot connect")
        return mock.MagicMock()

    monkeypatch.setattr(pymysql, "connect", connect)
    try:
        Session("socket", logins("root's", "monitor's"), 1).open()
    except SqlError:
        tried.append("fails")
    assert " ".join(tried) == attempts


@pytest.mark.parametrize(("code", "connections"), [(1205, 1), (1142, 2), (1227, 2), (2013, 2)])
def test_a_connection_is_kept_unless_it_is_lost_or_lacks_a_privilege(
    monkeypatch: pytest.MonkeyPatch, code: int, connections: int
) -> None:
    connect = mock.MagicMock()
    connect.return_value.cursor().__enter__().execute.side_effect = [SqlError(code, ""), None]
    monkeypatch.setattr(pymysql, "connect", connect)
    session = Session("socket", logins("", ""), 1)
    with pytest.raises(SqlError):
        session.rows("DO 0")
    session.rows("DO 0")
    assert connect.call_count == connections
