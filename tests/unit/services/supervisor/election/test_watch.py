"""When a running server is stopped, and the container's health check."""

import subprocess
import time
from importlib.resources import files
from pathlib import Path
from signal import SIGTERM

import pytest

from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.election.running import should_step_down
from galera_swarm.services.supervisor.lifecycle.resources import ResourceGuard
from galera_swarm.services.supervisor.lifecycle.server_process import ServerProcess
from galera_swarm.services.supervisor.member import NO_ANSWER, Health, Result
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.settings import Paths
from tests.unit.services.supervisor.election.cases import crashed, primary
from tests.unit.services.supervisor.election.member import Member
from tests.unit.services.supervisor.election.tables import Answer, table_for
from tests.unit.services.supervisor.fakes import FakeSession

#: Members that run without quorum, and report the cluster's UUID.
G1, G2, G3 = (crashed(name, 0, phase="nonprimary") for name in ("g1", "g2", "g3"))


@pytest.mark.parametrize(
    ("peers", "seconds", "stops", "reason"),
    [
        ([G2, crashed("g3", 5)], 2, True, "these are parked: g3"),
        ([G2, G3], 59, False, "all required members run, and should reconnect"),
        ([G2, G3], 60, True, "have not reconnected in 60 s"),
        ([crashed("g2", 5)], 600, False, "g3 did not answer"),
        ([crashed("g2", 5), primary("g3")], 59, False, "g3 is Primary, and this member should reconnect"),
        ([primary("g3")], 60, True, "g3 is Primary, and this member has not reconnected in 60 s"),
        ([G2, G3.but(phase="bootstrapping")], 600, False, "g3 is bootstrapping"),
        ([G2, G3.but(phase="birth")], 600, False, "g3 is bootstrapping"),
        ([crashed("g2", 5), G3.but(phase="recovering")], 600, False, "g3 is recovering"),
    ],
)
def test_a_server_without_quorum_stops_only_if_quorum_cannot_return(
    peers: list[Answer], seconds: int, stops: bool, reason: str
) -> None:
    must_stop, why = should_step_down(table_for("g1", [G1, *peers]), seconds)
    assert must_stop == stops
    assert reason in why


def test_a_primary_member_counts_even_if_two_containers_have_its_name() -> None:
    ours = [each.but(view=("g1", "g2")) for each in (G1, crashed("g2", 5))]
    twice = [primary("g3", view=("g3",)), crashed("g3", 5, epoch="fedcba98")]
    assert not should_step_down(table_for("g1", [*ours, *twice]), 2)[0]


def test_a_server_waits_without_quorum_until_all_required_members_answer(member: Member) -> None:
    member.become_primary("g1,g2,g3", 10)
    member.lose_quorum()
    member.network.answers = [crashed("g2", 5)]
    member.turns(2)
    assert member.network.asked == [], "a short loss of quorum needs no query"
    member.turns(9)
    assert member.state.reason.startswith("No quorum for 10 s: cannot bootstrap: g3 did not answer")
    assert member.process.stops == []
    member.network.answers.append(crashed("g3", 5))
    member.turns()
    assert member.process.stops == [None]


@pytest.mark.parametrize(
    ("log", "seconds"),
    [
        ("nothing", 10),
        ("mariadbd: Normal shutdown", None),
        ("[MY-013172] [Server] Received SHUTDOWN from user root. Shutting down mysqld", None),
    ],
)
def test_a_shutdown_over_sql_gets_time_to_flush_pages(member: Member, log: str, seconds: int | None) -> None:
    member.start_server()
    member.turns()
    member.log(f"WSREP: Shifting OPEN -> CLOSED (TO: 3)\n{log}\n")
    assert member.process.stops == []
    member.turns()
    assert member.process.stops == [seconds]


@pytest.mark.parametrize("quote", ["Access denied for user '{}'@'10.0.0.2'", "Query: 'CREATE\n{}\n'"])
def test_a_clients_text_stops_no_joiner(member: Member, quote: str) -> None:
    member.start_server()
    member.state.is_in_group = lambda: True
    member.log(f"[Warning] {quote.format('Shifting OPEN -> CLOSED')}\n")
    member.turns(2)
    assert member.process.stops == []


def test_a_restart_drains_before_it_stops_the_server(member: Member) -> None:
    member.become_primary("g1", 1)
    state, steps = member.state, []
    state.kill = lambda _pid, signal: (steps.append(signal), state.has_exited.set())
    ServerProcess(state, log=None, drain=lambda: steps.append("drain")).restart_donor()
    assert steps == ["drain", SIGTERM]
    assert state.steps_down


def test_the_log_is_searched_only_after_it_has_changed(
    member: Member, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    member.start_server()
    guard, searched = ResourceGuard(member.state, member.process, FakeSession(), str(tmp_path)), []
    monkeypatch.setattr(inconsistency, "is_logged", lambda state: searched.append(state.log.read_text()))
    texts = ["first", "first and more", "cut"]
    for text in texts:
        member.paths.log.write_text(text)
        for _ in range(10):
            guard.turn()
    assert searched == texts


@pytest.mark.parametrize(
    ("age_seconds", "reason", "restarts"),
    [(-60, "Synced", False), (-60, NO_ANSWER, True), (4, "Synced", True)],
)
def test_only_a_fresh_poll_shows_that_the_server_has_descriptors(
    member: Member, tmp_path: Path, age_seconds: int, reason: str, restarts: bool
) -> None:
    """A timestamp in the future stays fresh on a slow machine."""
    member.become_primary("g1", 1)
    state, fake_process = member.state, tmp_path / str(member.state.server_pid)
    (fake_process / "fd/0").mkdir(parents=True)
    (fake_process / "limits").write_text("Max open files  1  1  files\n")
    state.progress, state.last_poll = (time.monotonic() - age_seconds, 1, ""), Result(Health.YES, reason)
    guard = ResourceGuard(state, member.process, FakeSession(), str(tmp_path))
    for _ in range(10):
        guard.turn()
    assert member.process.stops == [None] * restarts


@pytest.mark.parametrize(
    ("wants", "has_started", "was_synced", "is_well"),
    [
        ("", False, False, False),
        ("", True, False, True),
        ("synced", True, False, False),
        ("synced", True, True, True),
    ],
)
def test_a_container_is_healthy_from_its_start_or_once_synced(
    member: Member, wants: str, has_started: bool, was_synced: bool, is_well: bool
) -> None:
    if has_started:
        member.state.publish = RunFiles(member.paths.run).publish
        member.state.activity, member.state.was_synced = "joining", was_synced
    script = (files("galera_swarm.services") / "galera/health").read_text()
    assert str(Paths().run) in script
    done = subprocess.run(
        ["/bin/bash", "-c", script.replace(str(Paths().run), str(member.paths.run))],
        env={"GALERA_WELL_WHEN": wants},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stdout) == (int(not is_well), "joining\n" * has_started)
