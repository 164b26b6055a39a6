"""Commands wait for a member for as long as it works."""

from unittest.mock import Mock

import pytest

from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.client.readiness import Readiness
from galera_swarm.cli.operations.consistency import repair
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.member_services import await_stopped
from galera_swarm.cli.operations.patch.rolling import await_ready
from providers import patience
from tests.unit.cli.operations.fake_galera import replied
from tests.unit.providers.galera.fake_server import FakeClock


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    fake = FakeClock()
    monkeypatch.setattr(patience, "time", fake.module())
    return fake


def test_resync_outlasts_a_long_shutdown(clock: FakeClock, monkeypatch: pytest.MonkeyPatch) -> None:
    def fake_query(_members: object) -> list[Answer]:
        return [Answer(facts={"phase": "stopping", "worked": str(min(int(clock.now), 3000))})]

    monkeypatch.setattr(repair, "query_all", fake_query)
    with pytest.raises(OperationError, match="is still restarting"):
        repair._await_return(Mock(), "start")
    assert 3600 < clock.now < 3610


def test_resync_reports_a_transfer_that_keeps_failing(
    clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    answer = Answer(notes={"epoch": "next"}, facts={"reason": "parked: failed 3 times [v1 sst-backoff]"})
    monkeypatch.setattr(repair, "query_all", lambda _members: [answer])
    with pytest.raises(OperationError, match="failed 3 times"):
        repair._await_return(Mock(), "start")


@pytest.mark.parametrize(("works", "left"), [(1000, None), (500, "galera-1")])
def test_a_stop_is_awaited_while_it_works(clock: FakeClock, works: int, left: str | None) -> None:
    fake_server = Mock()
    fake_server.must = lambda *_, **__: "container" * (clock.now < 1000)
    fake_server.run = lambda *_, **__: replied(worked=str(min(clock.now, works)))
    assert await_stopped({"galera-1": fake_server}, 120) == left


@pytest.mark.parametrize(("crashes_after", "end"), [(9000, 3900), (60, 2040)])
def test_patch_and_drill_outlast_a_crash_recovery_but_no_crash_loop(clock, crashes_after, end) -> None:
    def fake_readiness() -> Readiness:
        worked = str(clock.now // crashes_after), str(min(clock.now, 3000))
        return Readiness(obstacles=["galera-1 is recovering"], worked=[worked])

    with pytest.raises(OperationError, match="galera-1 is recovering"):
        await_ready(fake_readiness, 900)
    assert clock.now == pytest.approx(end, abs=10)


@pytest.mark.parametrize(("reported", "works"), [("", False), ("0", False), ("17", True)])
def test_a_member_works_only_if_it_reports_a_time(reported: str, works: bool) -> None:
    assert bool(Answer(facts={"worked": reported}).worked) == works
