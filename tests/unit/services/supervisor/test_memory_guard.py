"""The guard on a fake server. An end-to-end module ends real sessions."""

import os
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.memory_guard import GuardSession
from galera_swarm.services.supervisor.memory_rules import MIB
from galera_swarm.services.supervisor.sql import SqlError
from providers.galera.reports import parse_report
from tests.unit.services.supervisor.fake_kernel import RESERVE, FakeLoadedServer
from tests.unit.services.supervisor.fakes import (
    DENIED,
    LOST,
    FakeSession,
    fill_directory,
)


def burst(server: FakeLoadedServer, sessions: int, statements: list[float], seconds: float) -> None:
    for megabytes in statements:
        for id_ in range(sessions):
            server.take(id_, megabytes)
            server.wait(seconds / sessions / len(statements))
    server.wait(10)


@pytest.mark.parametrize("seconds", [0.2, 2, 85])
@pytest.mark.parametrize(("statements", "spare"), [([4], 341), ([1] * 4, 341), ([6], 560)])
def test_a_burst_that_fits_loses_no_session(
    tmp_path: Path, seconds: float, statements: list[float], spare: int
) -> None:
    server = FakeLoadedServer(tmp_path, spare)
    burst(server, 85, statements, seconds)
    assert not server.killed


def test_a_burst_that_does_not_fit_loses_only_what_the_shortage_needs(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 300)
    burst(server, 85, [4], 2)
    assert 10 <= len(server.killed) <= 10 + RESERVE // 4 + 3


def test_a_runaway_crowd_is_ended_before_the_reserve(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 500)
    burst(server, 60, [1] * 20, 2)
    assert len(server.killed) == 60
    assert server.least_spare > 0


def test_a_warming_buffer_pool_is_charged_to_no_session(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 1000)
    for id_ in range(60):
        server.take(id_, 4)
    for id_ in [*range(60)] * 12:
        server.take(id_, 1, kind="pool")
        server.wait(0.002)
    assert not server.killed


def test_an_idle_session_answers_for_its_memory_table(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 300)
    server.take(1, 270, kind="table")
    server.wait(20)
    server.take(2, 50)
    server.wait(1)
    assert server.killed == [1]


def test_a_session_that_cannot_be_killed_frees_nothing(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 300)
    server.unkillable = {1}
    server.take(1, 200, account="migration")
    server.take(2, 110)
    server.wait(1)
    assert server.killed == [2]
    assert "migration" not in server.state.incident


def test_our_own_sessions_and_long_rollbacks_are_left_out(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 500)
    for id_, size in ((1, 230), (2, 230), (3, 50)):
        server.take(id_, size)
    server.rows |= {1: replace(server.rows[1], may_end=False), 2: replace(server.rows[2], is_killed=True)}
    server.wait(1)
    assert server.killed == [3]


@pytest.mark.parametrize("account", ["reports", "", "a\"b\\ $(false) ] ü'", "a\nb"])
def test_the_account_that_held_most_is_named(tmp_path: Path, account: str) -> None:
    server = FakeLoadedServer(tmp_path, 60)
    for id_, size, owner in ((1, 30, "shop"), (2, 20, account), (3, 20, account)):
        server.take(id_, size, account=owner)
    server.wait(1)
    report, shown = parse_report(server.state.incident), account.replace("\n", "?")
    assert report.code == "memory-short"
    assert (
        f"2 session(s) of the account {shown} that had allocated about 40 MiB, and sessions of 1 other"
        in report.text
    )
    assert server.state.ended_for_memory[1] == shown


def test_sessions_are_ended_although_no_file_can_be_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = FakeLoadedServer(tmp_path, 100)
    fill_directory(monkeypatch)
    server.take(1, 120)
    server.wait(1)
    assert server.killed == [1]


def test_a_silent_server_is_flagged_and_asked_again(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 100)
    server.error = LOST
    server.take(1, 120)
    server.wait(1)
    assert server.state.is_memory_short
    server.error = None
    server.wait(0.5)
    assert server.killed == [1]
    assert not server.state.is_memory_short


def test_the_flag_outlasts_the_server_until_the_next_one_starts(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, -10)
    server.state.server_pid = 0
    server.wait(3)
    assert server.state.is_memory_short
    server.state.server_pid = 8
    server.state.was_primary = False
    server.wait(1)
    assert not server.state.is_memory_short


def test_the_session_is_open_only_while_memory_may_soon_be_short(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 3000)
    assert not server.questions
    for spare, is_open in ((2000, True), (3000, True), (5000, False)):
        server.spare = spare * MIB
        server.wait(6)
        assert server.is_open == is_open


def test_a_server_that_lists_no_memory_is_asked_once(tmp_path: Path) -> None:
    server = FakeLoadedServer(tmp_path, 3000)
    server.lists_memory = False
    server.take(1, 3020)
    server.wait(30)
    assert (server.questions, server.is_open, server.killed) == (1, False, [])


@pytest.mark.parametrize("version", ["11.8.3-MariaDB", "8.4.2"])
@pytest.mark.parametrize(
    ("grants", "is_own"),
    [
        ("GRANT PROCESS, CONNECTION ADMIN ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket", True),
        ("GRANT CONNECTION_ADMIN,SYSTEM_USER ON *.* TO `mysql`@`localhost`", True),
        ("GRANT RELOAD, PROCESS ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket", False),
        (DENIED, False),
    ],
)
def test_sessions_are_killed_as_mysql_or_else_as_root(
    version: str, grants: str | SqlError, *, is_own: bool
) -> None:
    """root may have another password by then than this container's secret."""
    own, other = (FakeSession({"VERSION": [(version,)], "BEGIN": [("",)]}) for _ in range(2))
    own.replies["GRANTS"] = grants if isinstance(grants, SqlError) else [(grants,)]
    assert not GuardSession(own, other).kill([5])
    assert (bool(own.matching("KILL")), bool(other.matching("KILL"))) == (is_own, not is_own)


def test_the_servers_thread_is_favoured_only_while_it_serves_the_guard(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    priorities: dict[int, int] = {}
    monkeypatch.setattr(os, "setpriority", lambda _, thread, value: priorities.update({thread: value}))
    server = FakeSession({"VERSION": [("MariaDB",)]})
    session = GuardSession(FakeSession(), server)
    for thread in (40, 41):
        server.replies["processlist"] = [(9, thread, "mysql", 70, 0, 0, 1, 0)]
        session.census()
    assert priorities == {40: 0, 41: -20}
    session.close()
    assert priorities == {40: 0, 41: 0}
