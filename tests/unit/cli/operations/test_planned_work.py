"""Tests what planned work silences, and for how long, against a fake Alertmanager."""

import io
import re
from contextlib import nullcontext
from typing import Any

import pytest

from galera_swarm.cli.client.alertmanager import AlertmanagerError, timestamp
from galera_swarm.cli.operations import planned_work as module
from galera_swarm.cli.operations.drill.plan import QUORUM_ALERTS
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.planned_work import (
    LEASE_SECONDS,
    OUTAGE,
    ROLLING,
    SETTLE_SECONDS,
    planned_work,
)
from tests.e2e.stack import await_condition
from tests.unit.docs.pages import ALERTS

OUTPUTS: Any = {"monitoring": {"server": "db-3"}, "database": {"endpoints": [{}, {}, {}]}}


class FakeAlertmanager:
    def __init__(self) -> None:
        self.now, self.until, self.is_down = 1000, 0, False
        self.forgets, self.state = False, "active"
        self.firing: list[str] = []
        self.silences: dict[str, Any] = {}

    def api(self, method: str, path: str, content: Any = None) -> Any:
        if self.is_down:
            message = "it is down"
            raise AlertmanagerError(message)
        if self.forgets and path == "silences" and method == "GET":
            self.silences, self.forgets = {}, False
        if path.startswith("alerts"):
            return [{"labels": {"alertname": name}} for name in self.firing]
        if method == "GET" and path.startswith("silence/"):
            return {"status": {"state": self.state}}
        if method == "DELETE":
            del self.silences[path.partition("/")[2]]
        if method == "POST":
            assert content.get("id") in (None, *self.silences), "404"
            key = content.get("id") or f"made-at-{self.now}"
            self.silences[key] = {**content, "id": key}
            return {"silenceID": key}
        return list(self.silences.values())

    def mutes(self, alertname: str, server: str = "") -> bool:
        labels = {"alertname": alertname, "server": server}
        return any(
            all(re.fullmatch(matcher["value"], labels[matcher["name"]]) for matcher in silence["matchers"])
            for silence in list(self.silences.values())
        )

    def ends(self) -> list[str]:
        return [silence["endsAt"] for silence in list(self.silences.values())]


@pytest.fixture
def manager(monkeypatch: pytest.MonkeyPatch) -> FakeAlertmanager:
    fake = FakeAlertmanager()
    monkeypatch.setattr(module, "monitoring_server", nullcontext)
    monkeypatch.setattr(module, "server_time", lambda _: fake.now)
    monkeypatch.setattr(module, "alertmanager_on", lambda *_: fake)
    monkeypatch.setattr(module, "_write_metric", lambda _, until: setattr(fake, "until", until))
    monkeypatch.setattr(module, "RENEW_SECONDS", 0.01)
    monkeypatch.setattr(module, "RETRY_SECONDS", 0.01)
    return fake


def test_the_silenced_alerts_exist() -> None:
    assert {*ROLLING, *OUTAGE, *QUORUM_ALERTS.values()} <= set(ALERTS)


def test_work_on_one_server_hides_neither_another_server_nor_an_outage(manager: FakeAlertmanager) -> None:
    with planned_work(OUTPUTS, "patch", server="db-1"):
        assert manager.mutes("MemberDown", "db-1")
        assert manager.mutes("ClusterTooSmall")
        assert not manager.mutes("MemberDown", "db-10")
        assert not manager.mutes("NoPrimary")


@pytest.mark.parametrize(("members", "stops"), [(3, True), (1, False)])
def test_an_outage_is_silenced_where_the_work_causes_it(
    manager: FakeAlertmanager, members: int, stops: bool
) -> None:
    with planned_work({**OUTPUTS, "database": {"endpoints": [{}] * members}}, "up", stops_database=stops):
        assert manager.mutes("NoPrimary")
        assert not manager.mutes("DiskFillsUp")


def test_an_alert_that_fired_before_can_still_be_resolved(manager: FakeAlertmanager) -> None:
    manager.firing = ["MemberDown"]
    with planned_work(OUTPUTS, "up"):
        assert (manager.mutes("MemberDown"), manager.mutes("ServerSilent")) == (False, True)


def test_one_short_silence_is_renewed_and_ends_soon_after_the_work(manager: FakeAlertmanager) -> None:
    with planned_work(OUTPUTS, "up"):
        assert (manager.ends(), manager.until) == ([timestamp(1000 + LEASE_SECONDS)], 1000 + LEASE_SECONDS)
        manager.now = 1200
        await_condition("a renewal", lambda: manager.ends() == [timestamp(1200 + LEASE_SECONDS)], 60, 0.01)
    assert (manager.ends(), manager.until) == ([timestamp(1200 + SETTLE_SECONDS)], 1200 + SETTLE_SECONDS)


def test_a_failure_ends_the_silence_at_once(manager: FakeAlertmanager) -> None:
    with pytest.raises(KeyboardInterrupt), planned_work(OUTPUTS, "up"):
        raise KeyboardInterrupt
    assert manager.ends() == []


def test_an_alertmanager_that_is_down_or_forgets_stops_no_work(
    manager: FakeAlertmanager, monkeypatch: pytest.MonkeyPatch
) -> None:
    manager.is_down, stderr = True, io.StringIO()
    monkeypatch.setattr("sys.stderr", stderr)
    with planned_work(OUTPUTS, "patch"):
        await_condition("a warning", lambda: "not silenced yet: it is down" in stderr.getvalue(), 60, 0.01)
        manager.is_down = False
        await_condition("a silence", lambda: manager.mutes("MemberDown"), 60, 0.01)
        manager.forgets = True
        await_condition("its restart", lambda: not manager.forgets, 60, 0.01)
        await_condition("another one", lambda: manager.mutes("MemberDown"), 60, 0.01)
        manager.is_down = True
    assert manager.ends() == [timestamp(1000 + LEASE_SECONDS)]


@pytest.mark.parametrize(
    ("is_down", "state", "why"), [(True, "active", "is down"), (False, "pending", "as pending")]
)
def test_work_that_requires_its_silence_does_not_begin_without_it(
    manager: FakeAlertmanager, is_down: bool, state: str, why: str
) -> None:
    manager.is_down, manager.state = is_down, state
    with pytest.raises(OperationError, match=why), planned_work(OUTPUTS, "drill", required=True):
        pytest.fail("the work began")
    assert manager.ends() == []


def test_a_required_silence_is_tried_again(
    manager: FakeAlertmanager, monkeypatch: pytest.MonkeyPatch
) -> None:
    outages = iter([True, True])
    monkeypatch.setattr(module, "_write_metric", lambda *_: setattr(manager, "is_down", next(outages, False)))
    with planned_work(OUTPUTS, "drill", also=["EtcdWithoutQuorum"], required=True):
        assert manager.mutes("EtcdWithoutQuorum")


def test_without_monitoring_nothing_happens(manager: FakeAlertmanager) -> None:
    with planned_work({}, "up"):
        assert (manager.ends(), manager.until) == ([], 0)
