"""When a member counts as stalled, what it does then, and what it must never do to a member that works."""

from dataclasses import replace

import pytest

from galera_swarm.services.agent_common.locks import IS_LOCKED
from galera_swarm.services.supervisor.member import Drain
from galera_swarm.services.supervisor.stalls.server import RELAXED_FLOW_LIMIT
from galera_swarm.services.supervisor.volume import Volume
from providers.galera.reports import parse_report
from tests.unit.services.supervisor.fakes import (
    DENIED,
    fill_directory,
)
from tests.unit.services.supervisor.stalls.fake_stall import (
    AHEAD,
    COMMIT,
    DUMP,
    LEVEL,
    RUNNING_DDL,
    WAITING_DDL,
    FakeStall,
    row,
)
from tests.unit.settings.config import WAN_ENVIRONMENT

STALLED = "applied=10 flow=pausing stalled=disk-full"
HANGS, FULL, LOCKED = "stalled " * 9, "disk-full " * 3, "stalled-lock " * 5
RESTART = "2: 404 stalled, 7: 503 stalled, 7: kill"


@pytest.mark.parametrize(
    ("samples", "flow", "others", "done"),
    [
        (HANGS, "pausing", [AHEAD, AHEAD], RESTART),
        (HANGS, "free", [AHEAD, AHEAD], "2: 404 stalled, 7: 503 stalled"),
        (HANGS * 4, "free", [AHEAD, AHEAD], "2: 404 stalled, 7: 503 stalled, 32: kill"),
        (HANGS, "mute", [LEVEL, LEVEL], "1: 404 stalled, 4: 503 stalled, 4: kill"),
        ("late " * 9, "mute", [LEVEL, LEVEL], "1: 404 stalled, 4: 503 stalled, 4: kill"),
        (FULL, "free", [AHEAD, AHEAD], "2: 503 disk-full, 2: kill"),
        (FULL, "pausing", [AHEAD], "2: 503 disk-full, 2: weight 0, 2: kill"),
        (FULL, "pausing", [AHEAD, STALLED], "2: 503 disk-full, 2: weight 0, 2: kill"),
        (FULL, "pausing", [AHEAD, AHEAD, AHEAD, ""], "2: 503 disk-full, 2: kill"),
    ],
)
def test_a_stall_escalates_step_by_step(tmp_path, samples, flow, others, done):
    assert FakeStall(tmp_path, samples, flow, others).examine() == done


def test_across_datacenters_each_step_waits_longer(tmp_path):
    patience = 2 + int(WAN_ENVIRONMENT["GALERA_EXTRA_STALL_SAMPLES"])
    stall = FakeStall(tmp_path, HANGS * 2, "pausing", [AHEAD, AHEAD], patience=patience)
    assert stall.examine() == "8: 404 stalled, 13: 503 stalled, 13: kill"


NO_STALLS = {
    "long work": ("work " * 30, "pausing", [AHEAD, AHEAD]),
    "slow work": ("stalled work " * 15, "pausing", [AHEAD, AHEAD]),
    "late samples": ("stalled" + " late" * 15, "pausing", [AHEAD, AHEAD]),
    "all wait": (HANGS, "pausing", [LEVEL, LEVEL]),
    "paused by another": (HANGS, "paused", [LEVEL, LEVEL]),
    "nobody answers": (HANGS, "pausing", ["", ""]),
    "peers without a position": (HANGS, "pausing", ["line=1011", "line=1011"]),
    "ahead in another component": (HANGS, "pausing", [f"{AHEAD} view=p0,p1"] * 2),
    "mute and harmless": (HANGS, "mute", ["applied=20 flow=free"] * 2),
    "mute while another one pauses": (HANGS, "mute", [AHEAD, "applied=20 flow=pausing"]),
    "mute and alone": (HANGS, "mute", []),
}


@pytest.mark.parametrize(("samples", "flow", "others"), NO_STALLS.values(), ids=NO_STALLS)
def test_no_stall(tmp_path, samples, flow, others):
    assert FakeStall(tmp_path, samples, flow, others).examine() == ""


@pytest.mark.parametrize(
    ("others", "clients", "backlog"),
    [([LEVEL, LEVEL], [], 3), ([LEVEL, ""], [], None), ([], [WAITING_DDL], None)],
)
def test_a_backlog_is_harmless_only_if_all_peers_are_level(tmp_path, others, clients, backlog):
    stall = FakeStall(tmp_path, HANGS, "free", others, clients)
    stall.examine()
    assert (stall.poller.idle_backlog, stall.step) == (backlog, 1)


@pytest.mark.parametrize(("kilobytes", "backlog"), [(0, None), (2048, 3)])
def test_a_member_without_space_is_examined_without_a_backlog(tmp_path, kilobytes, backlog):
    stall = FakeStall(tmp_path, HANGS, "free", [LEVEL])
    stall.examine()
    stall.kilobytes = kilobytes
    stall.examiner.check_space()
    assert stall.poller.idle_backlog == backlog


@pytest.mark.parametrize(
    ("others", "keeps_weight", "status"),
    [
        ([], False, 200),
        ([STALLED, STALLED], False, 200),
        (["applied=20 stalled=disk-full", STALLED], False, 503),
        ([AHEAD, f"{STALLED} leaving=yes"], False, 503),
        ([AHEAD, ""], False, 503),
        ([AHEAD], True, 503),
    ],
    ids=["alone", "all", "all, and behind", "another leaves", "another has just left", "keeps its weight"],
)
def test_it_stays_where_leaving_could_cost_the_quorum_or_help_nobody(tmp_path, others, keeps_weight, status):
    stall = FakeStall(tmp_path, FULL, "pausing", others, keeps_weight=keeps_weight)
    assert stall.examine() == f"2: {status} disk-full"
    assert (stall.state.leaves_stalled, stall.state.steps_down, stall.state.stall) == (False, False, None)
    assert bool(stall.session.matching("pc.weight=1")) == keeps_weight


def test_it_announces_that_it_leaves_before_it_asks_its_peers(tmp_path):
    stall, announced = FakeStall(tmp_path, FULL, "pausing", [AHEAD, AHEAD]), []
    ask = stall.ask_peers
    stall.ask_peers = lambda: announced.append(stall.state.leaves_stalled) or ask()
    stall.examine()
    assert announced == [False, True]
    assert (stall.state.leaves_stalled, stall.state.steps_down) == (True, True)
    assert (stall.state.phase(), parse_report(stall.state.incident).code) == ("stopping", "disk-full")


def test_it_stays_if_its_position_advances_while_it_asks(tmp_path):
    stall = FakeStall(tmp_path, FULL, "pausing", [AHEAD, AHEAD])
    ask = stall.ask_peers

    def ask_and_advance():
        if stall.state.leaves_stalled:
            stall.poller.progress = replace(stall.poller.progress, position=11)
        return ask()

    stall.ask_peers = ask_and_advance
    assert stall.examine() == "2: 503 disk-full"


def test_a_full_member_serves_reads_again_when_the_one_ahead_of_it_has_gone(tmp_path):
    stall = FakeStall(tmp_path, FULL * 2, "pausing", ["applied=20 stalled=disk-full", STALLED])
    ask = stall.ask_peers
    stall.ask_peers = lambda: ask()[stall.step >= 3 :]
    assert stall.examine() == "2: 503 disk-full, 4: 200 disk-full"


def test_the_second_of_two_stalled_members_learns_from_a_peer_that_the_first_has_left(tmp_path):
    stall = FakeStall(tmp_path, FULL, "pausing", [AHEAD], has_left=",galera-2")
    assert stall.examine() == "2: 503 disk-full, 2: weight 0, 2: kill"


def test_a_desynced_member_only_leaves_the_pool(tmp_path):
    assert FakeStall(tmp_path, HANGS * 3, "free", [AHEAD, AHEAD], local_state=2).examine() == "2: 404 paused"


GLOBAL_LOCK = {"local_state": 2, "log": "WSREP: Desyncing and pausing the provider\n"}
TOLERATED = "2: 404 stalled-lock tolerated"


@pytest.mark.parametrize(
    ("samples", "facts", "done"),
    [
        (LOCKED * 5, {}, TOLERATED),
        (HANGS * 3, GLOBAL_LOCK, "2: 404 paused tolerated"),
        (HANGS, {"local_state": 2, "log": GLOBAL_LOCK["log"] + "resuming provider at 7\n"}, "2: 404 paused"),
        (LOCKED * 5, {"clients": [COMMIT, DUMP]}, TOLERATED),
        (LOCKED * 5, {"clients": [WAITING_DDL, COMMIT, DUMP]}, TOLERATED),
    ],
    ids=["table", "global", "ended", "dump", "DDL behind a dump"],
)
def test_a_clients_lock_is_tolerated(tmp_path, samples, facts, done):
    stall = FakeStall(tmp_path, samples, "free", [AHEAD], **facts)
    assert stall.examine() == done
    assert stall.state.lock_spares_writer is None


SESSIONS = "5: sessions, 6: sessions, 7: 503 stalled-lock"


@pytest.mark.parametrize(
    ("samples", "others", "clients", "done"),
    [
        (LOCKED * 2, [AHEAD, AHEAD], [COMMIT], f"2: 404 stalled-lock, {SESSIONS}, 7: kill"),
        (LOCKED * 2, [AHEAD, AHEAD], [WAITING_DDL], f"{TOLERATED}, {SESSIONS}, 7: kill"),
        (HANGS, [AHEAD, AHEAD], [COMMIT], RESTART),
        (LOCKED * 2, [], [COMMIT, WAITING_DDL], f"{TOLERATED}, {SESSIONS}, 7: kill"),
        ("stalled-lock " * 7, [STALLED, STALLED], [COMMIT, WAITING_DDL], f"{TOLERATED}, {SESSIONS}"),
        (LOCKED * 2, [], [WAITING_DDL], ""),
        (LOCKED * 2, [], [COMMIT], ""),
    ],
    ids=["a commit", "DDL", "no lock", "alone", "on all members", "DDL that may be local", "a local lock"],
)
def test_waiting_writes_get_no_grace_period_although_no_peer_is_paused(
    tmp_path, samples, others, clients, done
):
    assert FakeStall(tmp_path, samples, "free", others, clients).examine() == done


@pytest.mark.parametrize(
    ("clients", "done"), [([], "2: 404 stalled"), ([RUNNING_DDL], "2: 404 stalled, 3: applying")]
)
def test_a_stall_stays_recorded_until_ddl_runs_or_the_position_advances(tmp_path, clients, done):
    stall = FakeStall(tmp_path, "stalled stalled work work work", "free", [AHEAD], clients)
    assert stall.examine() == done
    assert [parse_report(line).code for line in stall.state.log.read_text().splitlines()] == [
        "stalled",
        "applying",
    ]
    assert not stall.state.reason


@pytest.mark.parametrize(
    ("samples", "others", "facts", "done", "reason"),
    [
        (LOCKED * 5, [AHEAD], {"queue": 250001}, "2: sessions", "over 250000"),
        (HANGS * 3, [AHEAD], GLOBAL_LOCK | {"queue": 250001}, "2: sessions", "over 250000"),
        (LOCKED * 5, [AHEAD], {"kilobytes": 50 << 10}, "2: sessions", "less than 64 MiB"),
        (LOCKED * 5, ["applied=20 stalled=paused"], {}, f"{TOLERATED}, 17: sessions", "no other"),
    ],
    ids=["queue", "global queue", "space", "no peer"],
)
def test_a_clients_lock_beyond_its_limits_costs_the_sessions(tmp_path, samples, others, facts, done, reason):
    stall = FakeStall(tmp_path, samples, "free", others, **facts)
    assert stall.examine().startswith(done)
    assert f"sessions because {reason}" in stall.state.incident
    assert stall.state.lock_spares_writer is None


def test_a_lock_cannot_stay_if_flow_control_does(tmp_path):
    done = FakeStall(tmp_path, LOCKED * 5, "pausing", [AHEAD, AHEAD]).examine()
    assert done == f"{TOLERATED}, 5: 404 stalled-lock, {SESSIONS}, 7: kill"


def test_only_clients_are_closed_and_no_ddl_that_is_already_replicated(tmp_path):
    spared = [
        row(20, "galera_swarm_monitor"),
        row(21, "event_scheduler"),
        row(22, state="Waiting to execute in isolation"),
        row(23, state="wsrep: initiating TOI for write set (-1)"),
    ]
    stall = FakeStall(tmp_path, LOCKED, "free", [AHEAD], [*spared, row(30), row(31)])
    stall.session.replies["KILL CONNECTION 30"] = DENIED
    stall.examine()
    assert stall.session.matching("KILL") == ["KILL CONNECTION 30", "KILL CONNECTION 31"]


@pytest.mark.parametrize("notes", [{"joiner": "10.0.0.9"}, {"drain": Drain.READERS}])
def test_the_pause_of_a_transfer_or_backup_is_no_clients_lock(tmp_path, notes):
    stall = FakeStall(tmp_path, HANGS, "free", [AHEAD], **GLOBAL_LOCK)
    stall.member.note(**notes)
    assert stall.examine() == "2: 404 paused"


@pytest.mark.parametrize("was_writer", [True, False])
def test_a_member_that_becomes_the_writer_while_it_is_locked_yields(tmp_path, was_writer):
    stall, keeps = FakeStall(tmp_path, LOCKED, "free", [AHEAD]), []
    stall.state.is_writer = was_writer
    sleep = stall.sleep

    def claim(seconds):
        stall.state.is_writer = True
        keeps.append(stall.state.observe().is_locked)
        sleep(seconds)

    stall.sleep = claim
    stall.examine()
    assert keeps[-1] == was_writer


def test_flow_control_is_relaxed_for_a_table_lock_and_restored_after_it(tmp_path):
    stall = FakeStall(tmp_path, LOCKED, "free", [AHEAD])
    stall.examine()
    stall.poller.progress = replace(stall.poller.progress, is_stuck=False, has_caught_up=True)
    stall.examine()
    assert [statement.partition(" = ")[2] for statement in stall.session.matching("^SET")] == [
        *(f"'gcs.fc_limit={RELAXED_FLOW_LIMIT}'", "5"),
        *("'gcs.fc_limit=16'", "4"),
    ]
    assert not stall.state.is_relaxed
    assert f"gcs.fc_limit = {RELAXED_FLOW_LIMIT};" in IS_LOCKED


@pytest.mark.parametrize(
    ("kilobytes", "log"),
    [(0, "galera-swarm: the data volume has only 0 KiB left [v1 disk-low]\n"), (65536, "")],
)
def test_a_running_member_reports_a_full_volume(tmp_path, kilobytes, log):
    stall = FakeStall(tmp_path, "", "free", [], kilobytes=kilobytes)
    stall.examine()
    stall.examiner.report_low_space()
    assert stall.state.log.read_text() == log


def test_a_server_that_has_exited_is_not_killed(tmp_path):
    """The life cycle has gone on by then, and must keep its phase."""
    stall = FakeStall(tmp_path, FULL, "pausing", [AHEAD, AHEAD])
    stall.state.running_server = lambda: "" if stall.state.leaves_stalled or stall.step > 2 else "epoch/100"
    assert stall.examine() == "2: 503 disk-full"
    assert stall.state.activity == "joining"


@pytest.mark.parametrize(
    ("samples", "clients", "done"),
    [
        (FULL, [], "2: 503 disk-full, 2: kill"),
        (HANGS, [], RESTART),
        (LOCKED * 2, [WAITING_DDL], f"{TOLERATED}, {SESSIONS}, 7: kill"),
    ],
)
def test_a_full_directory_stops_no_remedy(tmp_path, monkeypatch, samples, clients, done):
    stall = FakeStall(tmp_path, samples, "pausing", [AHEAD, AHEAD], clients)
    fill_directory(monkeypatch)
    assert stall.examine() == done
    assert bool(stall.session.matching("fc_limit=")) == stall.state.is_relaxed, (
        "nothing else would restore it"
    )


def test_nor_does_a_volume_that_cannot_be_read(tmp_path):
    stall = FakeStall(tmp_path, HANGS, "pausing", [AHEAD, AHEAD])
    stall.state.volume.keep = stall.state.log
    stall.state.volume.space_kib = Volume(stall.state.log / "data").space_kib
    assert stall.examine() == RESTART
