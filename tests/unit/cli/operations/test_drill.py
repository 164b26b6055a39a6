"""Tests which steps a drill runs, and that it reports no success that it has not seen."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from typing import Any, cast

import pymysql
import pytest

from components.galera.timeouts import galera_environment
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.readiness import Readiness
from galera_swarm.cli.operations.drill import report, run, steps
from galera_swarm.cli.operations.drill.crash import NotCarriedOutError, Victim, crash
from galera_swarm.cli.operations.drill.plan import Step, plan, warning
from galera_swarm.cli.operations.drill.report import Outcome
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.database import Database
from providers.ssh import SshError
from tests.unit.cli.operations.drill_outputs import MEMBER, outputs

ALL = ["kill-reader", "kill-writer", "kill-all", "reboot", "restore-table", "compare"]


@pytest.mark.parametrize(
    ("stack", "environment", "safe", "skipped"),
    [
        (outputs(), {}, False, []),
        (outputs(), {}, True, ["kill-all"]),
        (outputs(2), {}, False, []),
        (outputs(2), {}, True, ALL[:4]),
        (outputs(1), {}, False, ["kill-reader", "kill-writer", "compare"]),
        (outputs(managers=1), {}, True, ["kill-all", "reboot"]),
        (outputs(), {"GALERA_STORAGE": "ephemeral"}, False, ["kill-all"]),
        (outputs(managers=1), {"GALERA_STORAGE": "ephemeral"}, False, ["kill-all", "reboot"]),
        (outputs(loadBalancer={}), {}, False, ["reboot"]),
        (outputs(backup={"kind": "directory"}), {}, False, ["restore-table"]),
        (outputs(database={"version": "8.4.5-5.1"}), {}, False, ["compare"]),
    ],
)
def test_what_is_skipped(stack: Outputs, environment: dict[str, str], safe: bool, skipped: list[str]) -> None:
    found = plan(stack, [MEMBER | environment], safe=safe)
    assert [step.name for step in found] == ALL
    assert [step.name for step in found if step.skipped] == skipped
    assert ("WILL BE DOWN" in warning("prod", found)) == ("kill-all" not in skipped)


def test_all_members_are_not_killed_if_that_may_lose_the_users_data() -> None:
    found = plan(outputs(), [MEMBER], safe=False, logs_commits=False)
    assert [step.name for step in found if step.skipped] == ["kill-all"]
    with pytest.raises(OperationError, match="does not show"):
        plan(outputs(), [{}], safe=False)


@pytest.mark.parametrize(
    ("key", "wan", "seconds"), [("fast", False, 3), ("tolerant", False, 10), ("fast", True, 10)]
)
def test_the_targets_follow_the_members_timeouts(key: str, wan: bool, seconds: int) -> None:
    database = Database.model_validate({"failureDetection": key})
    found = plan(outputs(), [MEMBER | galera_environment(database, wan=wan)], safe=False)
    assert [step.target for step in found] == [seconds, seconds, 45, seconds, None, None]


@pytest.mark.parametrize(
    ("answers", "problem"),
    [
        ([""], "nothing was killed"),
        (["a:7", "7"], "survived"),
        (["a:7", "", "a:7"], "no new database server"),
        (["a:7", "", ""], "no new database server"),
    ],
)
def test_a_kill_is_read_back(answers: list[str], problem: str) -> None:
    with pytest.raises(NotCarriedOutError, match=problem):
        crash([Victim("galera-1", "galera-1", lambda _: answers.pop(0))], lambda: None)


@dataclass
class FakeCluster:
    """Fakes the drill's access, client and connection in one object. The client writes to the member b."""

    members: dict[str, set[int]] = field(default_factory=lambda: {name: set() for name in "abc"})
    databases: set[str] = field(default_factory=lambda: {f"{run.PREFIX}mine"})
    outputs: dict[str, Any] = field(default_factory=dict)
    killed: list[str] = field(default_factory=list)
    after_kill: Callable[[], object] = lambda: None
    breaks: bool = True
    member: str = "b"
    address: str = "writer:6446"
    was_cut_off: bool = False
    broken: threading.Event = field(default_factory=threading.Event)

    def sql_on(self, member: str) -> Any:
        return nullcontext(FakeConnection(self, member))

    def connect(self, _refusals: int) -> Any:
        return self.sql_on("client")

    @contextmanager
    def victims(self, names: list[str]) -> Iterator[list[Victim]]:
        def shell(name: str, command: str) -> str:
            if "kill -9" not in command:
                return f"container:{self.killed.count(name)}"
            self.killed.append(name)
            if self.breaks and name == self.member:
                self.broken.set()
            self.after_kill()
            return ""

        yield [Victim(name, name, lambda command, name=name: shell(name, command)) for name in names]  # type: ignore[misc]


@dataclass
class FakeConnection:
    cluster: FakeCluster
    member: str
    found: list[tuple[Any, ...]] = field(default_factory=list)

    def cursor(self) -> Any:
        return nullcontext(self)

    def fetchall(self) -> list[tuple[Any, ...]]:
        return self.found

    def execute(self, statement: str, arguments: Any) -> None:
        cluster = self.cluster
        match statement.split():
            case ["INSERT", *_] if cluster.broken.is_set():
                cluster.broken.clear()
                raise pymysql.err.OperationalError(2013, "Lost connection")
            case ["INSERT", *_]:
                for held in cluster.members.values():
                    held.add(arguments[0])
            case ["SELECT", "n", *_]:
                self.found = [(number,) for number in cluster.members[self.member]]
            case ["CREATE", "DATABASE", name]:
                cluster.databases.add(name)
            case ["DROP", "DATABASE", *_, name]:
                cluster.databases.discard(name)
            case ["SHOW", "DATABASES"]:
                self.found = [(name,) for name in cluster.databases]


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeCluster]:
    """Provide a cluster, and check after every test that only the user's database is left."""
    made, wait = FakeCluster(), steps.Ledger.await_writes
    monkeypatch.setattr(steps, "Client", lambda *_: nullcontext(made))
    monkeypatch.setattr(steps, "DATA_SECONDS", 0.0)
    monkeypatch.setattr(steps.Ledger, "await_writes", lambda self, **_: wait(self, 3))
    yield made
    assert made.databases == {f"{run.PREFIX}mine"}


def drill(cluster: FakeCluster, *chosen: Step, obstacles: Callable[[], list[str]] = list) -> list[Outcome]:
    return run.drill("prod", cast("Any", cluster), chosen, lambda: Readiness(obstacles=obstacles())).outcomes


def test_the_writer_is_the_clients_member_and_a_slow_step_still_passes(cluster: FakeCluster) -> None:
    outcomes = drill(cluster, Step("kill-reader", target=30), Step("kill-writer", target=0.01))
    assert cluster.killed == ["c", "b"]
    assert [(outcome.result, outcome.lost) for outcome in outcomes] == [("passed", 0), ("slow", 0)]
    assert report.exit_status(outcomes) == 0
    assert report.screen(outcomes)[-1].endswith("Steps: 1 passed, 1 slow.")


@pytest.mark.parametrize("member", "abc")
def test_a_row_lost_on_any_member_ends_the_drill(cluster: FakeCluster, member: str) -> None:
    cluster.after_kill = lambda: cluster.members[member].discard(1)
    outcomes = drill(cluster, Step("kill-reader"), Step("kill-all"))
    assert [(outcome.result, outcome.lost) for outcome in outcomes] == [("failed", 1), ("skipped", None)]
    assert outcomes[0].detail.endswith(f"1 on {member}")
    assert cluster.killed == ["c"]
    assert (report.exit_status(outcomes), report.document("prod", outcomes)["passed"]) == (2, False)


def test_a_member_that_stays_away_fails_the_step(cluster: FakeCluster) -> None:
    (outcome,) = drill(cluster, Step("kill-reader"), obstacles=lambda: ["c is parked"] * len(cluster.killed))
    assert (outcome.result, outcome.lost) == ("failed", None)
    assert "c is parked" in outcome.detail


def test_a_client_that_did_not_notice_the_writers_death_proves_nothing(cluster: FakeCluster) -> None:
    cluster.breaks = False
    outcomes = drill(cluster, Step("kill-writer"))
    assert (outcomes[0].result, outcomes[0].pause, report.exit_status(outcomes)) == ("incomplete", None, 1)


def test_no_pause_is_reported_after_ssh_broke(cluster: FakeCluster) -> None:
    cluster.was_cut_off = True
    (outcome,) = drill(cluster, Step("kill-writer", target=3))
    assert (outcome.pause, outcome.lost) == (None, 0)


def test_a_workstation_that_loses_ssh_proves_nothing(cluster: FakeCluster) -> None:
    def unplug() -> None:
        message = "no route"
        raise SshError(message)

    cluster.after_kill = unplug
    assert [outcome.result for outcome in drill(cluster, Step("kill-reader"))] == ["incomplete"]


def test_it_needs_a_silence_that_covers_the_quorums_it_warns_of(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fake_planned_work(*_: object, also: list[str], required: bool, stops_database: bool) -> None:
        message = f"{also} {required} {stops_database}"
        raise OperationError(message)

    monkeypatch.setattr(run, "planned_work", fake_planned_work)
    found = plan(outputs(managers=1), [MEMBER], safe=False)
    assert "may stop the swarm" in warning("prod", found)
    with pytest.raises(OperationError, match=r"\['SwarmWithoutQuorum'\] True True"):
        drill(cluster, *found)
    assert cluster.killed == []


def test_an_interrupt_that_was_swallowed_prevents_the_next_step(cluster: FakeCluster) -> None:
    def obstacles() -> list[str]:
        if cluster.killed:
            with suppress(KeyboardInterrupt):
                signal.raise_signal(signal.SIGTERM)
        return []

    with pytest.raises(KeyboardInterrupt):
        drill(cluster, Step("kill-reader"), Step("kill-all"), obstacles=obstacles)
    assert cluster.killed == ["c"]


def test_a_reboot_that_did_not_happen_fails(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    class FakeServer:
        def reboot(self) -> None:
            message = "it has not shut down"
            raise OperationError(message)

    monkeypatch.setattr(steps, "hosts", lambda _: {"db-1": None})
    monkeypatch.setattr(steps, "Server", lambda _: FakeServer())
    result = run.drill("prod", cast("Any", cluster), [Step("reboot")], lambda: Readiness(virtual_ip="db-1"))
    assert [(outcome.result, outcome.detail) for outcome in result.outcomes] == [
        ("failed", "it has not shut down")
    ]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_the_drill_and_a_second_one_does_not_end_the_cleanup(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, number: signal.Signals
) -> None:
    cluster.after_kill = lambda: os.kill(os.getpid(), number)
    monkeypatch.setattr(steps.Steps, "stop_restore", lambda _: os.kill(os.getpid(), number))
    before = signal.signal(number, lambda *_: pytest.fail("the drill did not handle the signal"))
    try:
        with pytest.raises(KeyboardInterrupt):
            drill(cluster, Step("kill-reader"), Step("kill-all"))
    finally:
        signal.signal(number, before)
    assert cluster.killed == ["c"]
