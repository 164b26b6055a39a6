"""What the state publishes for other programs, and what ends with a run of the server."""

import time
from dataclasses import fields
from signal import SIGTERM
from unittest.mock import Mock

import pytest

from galera_swarm.services.supervisor.member import Drain, Mark
from galera_swarm.services.supervisor.state import OfRun
from tests.unit.services.supervisor.fakes import PID, FakeMember, fake_state, fill_directory, notified, polled


def published(root):
    return {path.name: path.read_text() for path in root.iterdir() if path.is_file()}


def test_a_change_is_published_at_once(tmp_path):
    state = fake_state(tmp_path)
    state.is_memory_short = True
    assert published(tmp_path) == {"memory_short": "yes\n"}
    state.is_memory_short = False
    assert published(tmp_path) == {"memory_short": ""}


@pytest.mark.parametrize(
    ("attribute", "file"),
    [("was_primary", "was_primary"), ("was_synced", "once_synced"), ("steps_down", "step_down")],
)
def test_the_file_of_a_flag_exists_while_it_is_set(tmp_path, attribute, file):
    state, exists = fake_state(tmp_path), []
    for is_set in (True, False):
        setattr(state, attribute, is_set)
        exists.append((tmp_path / file).exists())
    assert exists == [True, False]


def test_every_poll_is_published_with_its_time_in_microseconds(tmp_path):
    state = fake_state(tmp_path)
    for _ in range(2):
        before = time.time_ns() // 1000
        state.last_poll = polled("no read only")
        stamp, _, result = published(tmp_path)["serves"].partition(" ")
        assert before <= int(stamp) <= time.time_ns() // 1000
        assert result == "no read only\n"


def test_the_rest_stays_in_memory(tmp_path):
    state = fake_state(tmp_path, wake_role=Mock())
    state.permit, state.is_writer, state.stall, state.mark = "secret", True, (503, "disk-full"), Mark.NEW
    state.reason, state.view_now, state.drain = "Parked [v1 parked]", "u a/m1/own:1", Drain.ALL
    assert (published(tmp_path), state.wake_role.called) == ({}, False)


def test_the_health_check_and_the_role_learn_of_each_change_of_phase(tmp_path):
    state, woken = fake_state(tmp_path), []
    state.wake_role = lambda: woken.append(published(tmp_path)["health"].strip())
    state.activity = "joining"
    state.notified = notified("synced yes")
    state.notified = notified("connected no")
    state.was_primary = True
    assert published(tmp_path)["phase"] == "joining\n"
    state.step_down()
    assert woken == ["joining", "primary", "joining", "nonprimary", "stopping"]
    assert published(tmp_path)["phase"] == "stopping\n"


@pytest.mark.parametrize(
    ("tables", "status", "is_synced"),
    [
        ("fit", "synced yes", True),
        ("behind", "synced yes", False),
        ("fit", "synced no", False),
        ("fit", "donor yes", False),
    ],
)
def test_a_member_has_been_synced_only_with_fit_tables_and_then_stays_so(tmp_path, tables, status, is_synced):
    state = fake_state(tmp_path, tables=tables, notified=notified(status))
    state.record_if_synced()
    state.begin_run()
    state.record_if_synced()
    assert (tmp_path / "once_synced").exists() == is_synced


def test_a_run_begins_without_anything_of_the_previous_server(tmp_path):
    state = fake_state(tmp_path)
    state.activity, state.incident, state.has_reserved, state.is_different = "joining", "earlier", True, True
    for each in fields(OfRun):
        setattr(
            state,
            each.name,
            {"notified": notified("synced yes"), "last_poll": polled("yes Synced")}.get(each.name, "old"),
        )
    state.begin_run()
    assert {name: getattr(state, name) for name in vars(OfRun())} == vars(OfRun())
    assert published(tmp_path) == {"phase": "joining\n", "health": "joining\n"}
    assert (state.incident, state.has_reserved, state.is_different) == ("earlier", True, True)


def test_a_stall_ends_with_the_run_but_the_reason_for_the_exit_does_not(tmp_path):
    state = fake_state(tmp_path, steps_down=True, is_join_cancelled=True, is_memory_short=True, died_at=10)
    state.progress, state.stall, state.relaxed = (1.0, 10, "free"), (404, "stalled-lock"), (16, 4)
    state.lock_spares_writer = state.leaves_stalled = True
    state.end_run()
    assert (state.progress, state.stall, state.relaxed, state.lock_spares_writer) == (None,) * 4
    assert not state.leaves_stalled
    assert (state.steps_down, state.is_join_cancelled, state.is_memory_short, state.died_at) == (
        True,
        True,
        True,
        10,
    )


@pytest.mark.parametrize(("pid", "signals"), [(PID, [(PID, SIGTERM)]), (0, [])])
def test_only_a_running_server_is_signalled(tmp_path, pid, signals):
    """A signal to PID 0 would reach the supervisor's own process group."""
    member = FakeMember(tmp_path, server_pid=pid)
    member.state.signal_server(SIGTERM)
    assert (member.signals, bool(member.state.running_server())) == (signals, bool(pid))


def test_a_server_may_exit_just_before_its_signal(tmp_path):
    state = fake_state(tmp_path, server_pid=PID)
    state.kill = Mock(side_effect=ProcessLookupError)
    state.signal_server(SIGTERM)
    state.kill.assert_called_once_with(PID, SIGTERM)


def test_in_a_full_directory_existing_files_are_overwritten_and_removed(tmp_path, monkeypatch):
    state = fake_state(tmp_path)
    state.activity, state.was_primary = "bootstrapping", True
    fill_directory(monkeypatch)
    state.activity, state.was_primary, state.worked = "parked", False, 7
    assert published(tmp_path) == {"phase": "parked\n", "health": "parked\n"}
    assert state.worked == 7


def test_a_step_down_is_published_although_the_directory_is_full(tmp_path, monkeypatch):
    """components/host/shell/thrashing.sh looks for the file."""
    state = fake_state(tmp_path)
    fill_directory(monkeypatch)
    state.steps_down = True
    assert (tmp_path / "step_down").exists()
