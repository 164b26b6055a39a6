"""A member's coordination of events, with a real state and a fake register."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor import events
from galera_swarm.services.supervisor.event_rules import Reading, Scheduler
from galera_swarm.services.supervisor.events import Events
from galera_swarm.services.supervisor.register import Register
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.fakes import (
    DENIED,
    LOST,
    TIMED_OUT,
    FakeMember,
    fill_volume,
    notified,
)

ON, OFF, DISABLED = Scheduler


class FakeRegister(Register):
    """done: the changes so far. errors: by change, what is raised once after it has taken effect."""

    def __init__(self, table: Path) -> None:
        self.table, self.state = table, Reading(runner="m2")
        self.done: list[str] = []
        self.errors: dict[str, SqlError] = {}

    def _change(self, what: str, **values: object) -> list[str]:
        self.done.append(what)
        self.state = replace(self.state, **values)  # type: ignore[arg-type]
        self._fail(what)
        return []

    def _fail(self, what: str) -> None:
        if what in self.errors:
            raise self.errors.pop(what)

    def log_in(self) -> None:
        self._fail("log in")

    def scheduler(self) -> Scheduler:
        return self.state.scheduler

    def read(self) -> Reading:
        return self.state

    def record(self, *, starts: bool) -> None:
        if starts and self.state.scheduler is OFF:
            self.done.append("record")
        self._fail("record")

    def create(self) -> None:
        self.table.touch()
        self._change("create", runner="-", is_on=True)

    def stop_scheduler(self) -> None:
        self._change("stop", scheduler=OFF)

    def start_scheduler(self) -> list[str]:
        return self._change("start", scheduler=ON)

    def apply_statuses(self) -> list[str]:
        return self._change("apply")

    def switch(self, *, is_on: bool) -> None:
        self._change("switch", is_on=is_on)

    def want(self, member: str) -> None:
        self._change(f"want {member}", wanted=member)

    def replace_runner(self, former: str, member: str) -> None:
        self._change(f"{former} to {member}", runner=member)

    def forget_wanted(self) -> None:
        self.state = replace(self.state, wanted="-")


class FakeEventMember(FakeMember):
    """Member m2 of m1, m2 and m3. The register names it as the runner."""

    def __init__(self, root: Path, *, has_single_writer: bool = False) -> None:
        super().__init__(root, scheduler="ON")
        self.kept = self.state.volume.keep / "scheduler"
        self.register = FakeRegister(root / "data/mysql/galera_swarm_events.ibd")
        self.register.table.parent.mkdir()
        self.register.table.touch()
        self.events = Events(self.state, self.register, self.clock, has_single_writer=has_single_writer)

    def turns(self, count: int = 1, **changes: object) -> list[str]:
        """Change the register or the scheduler from outside, and return what the member then does."""
        self.register.state, self.register.done = replace(self.register.state, **changes), []  # type: ignore[arg-type]
        for _ in range(count):
            self.events.turn()
        return self.register.done


@pytest.fixture
def member(tmp_path: Path) -> FakeEventMember:
    return FakeEventMember(tmp_path)


@pytest.fixture
def runner(member: FakeEventMember) -> FakeEventMember:
    assert member.turns(2) == ["start", "apply"]
    assert member.state.runs_events
    return member


@pytest.mark.parametrize(
    ("setting", "scheduler", "done"),
    [
        ("ON", OFF, ["create"]),
        ("OFF", ON, ["create"]),  # switched on manually
        ("OFF", OFF, []),  # nobody wants events: no table
        ("DISABLED", DISABLED, []),
    ],
)
def test_enabled_events_get_their_register(
    member: FakeEventMember, setting: str, scheduler: Scheduler, done: list[str]
) -> None:
    member.register.table.unlink()
    member.note(scheduler=setting)
    assert member.turns(scheduler=scheduler) == done


def test_the_setting_of_a_bootstrap_does_not_undo_the_switch_that_creates_the_register(
    member: FakeEventMember,
) -> None:
    member.register.table.unlink()
    member.note(scheduler="OFF", activity="bootstrapping", is_scheduler_new=True)
    member.turns(3, scheduler=ON)
    assert member.register.state.is_on


@pytest.mark.parametrize(
    ("noted", "phase", "applies"),
    [
        ("", "joining", False),  # a new member follows the others
        ("ON", "joining", False),
        ("OFF", "joining", True),  # my.cnf was changed
        ("ON", "bootstrapping", True),  # a whole cluster starts, which resets a manual setting
    ],
)
def test_the_configuration_counts_once_when_it_changed_and_when_the_cluster_starts(
    member: FakeEventMember, noted: str, phase: str, *, applies: bool
) -> None:
    member.note(activity=phase, is_scheduler_new=True)
    if noted:
        member.kept.write_text(f"{noted}\n")
    member.turns(is_on=False)
    assert (member.register.state.is_on, member.kept.read_text()) == (applies, "ON\n")
    assert member.turns(is_on=False) == []


def test_a_full_volume_does_not_stop_the_events(
    member: FakeEventMember, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill_volume(monkeypatch)
    member.note(activity="bootstrapping", is_scheduler_new=True)
    assert member.turns(2, is_on=False) == ["switch", "start", "apply"]


def test_a_younger_member_claims_only_after_the_older_one_has_had_its_time(member: FakeEventMember) -> None:
    member.turns(runner="gone", is_on=False)
    member.clock.now += 60
    assert member.turns(is_on=True) == []
    member.clock.now += 1.9
    assert member.turns() == []
    member.clock.now += 0.2
    assert member.turns(2) == ["gone to m2", "start", "apply"]


def test_the_runner_records_its_starts_before_an_older_member_takes_over(runner: FakeEventMember) -> None:
    assert runner.turns(2, wanted="m1") == ["stop", "record", "want -", "m2 to m1"]
    assert not runner.state.runs_events


def test_a_single_writer_takes_the_events_and_releases_them(tmp_path: Path) -> None:
    member = FakeEventMember(tmp_path, has_single_writer=True)
    member.state.is_writer = True
    assert member.turns(2, runner="m1") == ["m1 to m2", "start", "apply"]
    member.state.is_writer = False
    assert member.turns(2) == ["stop", "record", "want m1", "m2 to -"]


@pytest.mark.parametrize("is_runner", [True, False])
def test_only_the_runner_waits_before_it_leaves(
    member: FakeEventMember, monkeypatch: pytest.MonkeyPatch, *, is_runner: bool
) -> None:
    done: list[str] = []

    def wait_for(condition: Callable[[], object], *_: float, **__: float) -> object:
        if not condition():
            done.extend(member.turns())
        return condition()

    monkeypatch.setattr(events, "wait_for", wait_for)
    member.turns(runner="m2" if is_runner else "m1")
    events.hand_over_events(member.state)
    assert done == ["stop", "record", "want m1", "m2 to -"] * is_runner
    assert member.turns(runner="-", wanted="m2") == []


def test_a_member_without_quorum_runs_no_events(runner: FakeEventMember) -> None:
    runner.note(notified=notified("initialized no"))
    assert runner.turns(2) == ["stop"]
    runner.note(notified=notified("synced yes"))
    assert runner.turns() == ["start", "apply"]


def test_a_standby_does_not_switch_the_cluster_off(runner: FakeEventMember) -> None:
    runner.register.table.with_name("galera_swarm_read_only.frm").touch()
    runner.turns(2, scheduler=OFF)
    assert (runner.register.state.is_on, runner.state.runs_events) == (True, False)


def test_a_manual_switch_on_the_runner_applies_to_the_cluster(runner: FakeEventMember) -> None:
    runner.turns(2, scheduler=OFF)
    assert (runner.register.state.is_on, runner.state.runs_events) == (False, False)


def test_an_interrupted_stop_is_not_a_manual_switch(runner: FakeEventMember) -> None:
    runner.register.errors["stop"] = LOST
    runner.turns(wanted="m1")
    runner.turns(2)
    assert runner.register.state == Reading(runner="m1", is_on=True)


def test_an_interrupted_start_is_repeated(member: FakeEventMember) -> None:
    member.register.errors["start"] = LOST
    assert member.turns(3) == ["start", "stop", "record", "start", "apply"]


def test_a_runner_that_cannot_record_still_learns_of_its_successor(runner: FakeEventMember) -> None:
    runner.register.errors["record"] = TIMED_OUT
    assert runner.turns(runner="m1") == ["stop", "record"]


@pytest.mark.parametrize(
    ("during", "error", "logged"),
    [
        ("record", TIMED_OUT, ["ERROR 1205: Timeout"]),
        ("log in", DENIED, ["ERROR 1045: no event runs here until root@localhost has the stack's password"]),
        ("record", SqlError(1213, "Deadlock"), []),
        ("record", SqlError(1047, "WSREP has not yet prepared node"), []),
        ("record", SqlError(1105, "Not connected to Primary"), []),
    ],
)
def test_an_unexpected_error_is_logged_once(
    member: FakeEventMember,
    capfd: pytest.CaptureFixture[str],
    during: str,
    error: SqlError,
    logged: list[str],
) -> None:
    for _ in range(2):
        member.register.errors[during] = error
        member.turns(runner="m1")
    assert [line.partition("failed: ")[2] for line in capfd.readouterr().out.splitlines()] == logged
