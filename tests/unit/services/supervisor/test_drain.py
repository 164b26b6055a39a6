"""How clients are moved away before a stop, before a backup, and for a load balancer that stops."""

import time
from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

from galera_swarm.services.supervisor import drain
from galera_swarm.services.supervisor.drain import Drains
from galera_swarm.services.supervisor.member import Drain
from galera_swarm.services.supervisor.rules import Stage
from tests.unit.services.supervisor.fakes import (
    BALANCER,
    FakeMember,
    FakeSession,
    Rows,
)


class Drained:
    """While a drain waits, a load balancer checks both ports. steps: their statuses, and the closings."""

    def __init__(self, member: FakeMember, monkeypatch: pytest.MonkeyPatch) -> None:
        self.member, self.others, self.is_checking = member, 200, True
        self.steps: list[str] = []
        self.conditions: list[str] = []
        self.session = FakeSession()
        self.drains = Drains(
            state=member.state, role=member.role, balancers=member.balancers, connect=lambda: self.session
        )
        self.backup = member.state.volume.keep / "backup"
        self.backup.mkdir(parents=True)
        monkeypatch.setattr(time, "monotonic", member.balancers_clock)
        monkeypatch.setattr(drain, "wait_for", self._wait_for)
        monkeypatch.setattr(drain, "close_between_transactions", self._close)
        monkeypatch.setattr(drain, "ask_health", lambda addresses: [self.others for _ in addresses])

    def check(self) -> str:
        return "/".join(self.member.answer(path)[:3] for path in ("/", "/writer"))

    def _wait_for(self, condition: Callable[[], object], seconds: float, every: float = 0) -> bool:
        for _ in range(2):
            if condition():
                return True
            self.member.balancers_clock.now += 0.1
            if self.is_checking:
                self.steps.append(self.check())
        return bool(condition())

    def _close(self, _: object, condition: str, *, is_urgent: bool) -> None:
        self.steps.append("closes soon" if is_urgent else "closes")
        self.conditions.append(condition)
        self.member.role.act(self.member.state.observe(), None)

    def stop(self) -> list[str]:
        self.drains.drain_for_stop()
        return self.steps

    def wish(self, text: object) -> bool:
        """Return whether the agent may begin."""
        (self.backup / "wish").write_text(f"{text}\n")
        self.drains.follow_backup_request()
        return (self.backup / "aside").exists()


@pytest.fixture
def follower(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Drained:
    return Drained(FakeMember(tmp_path), monkeypatch)


@pytest.fixture
def writer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Drained:
    return Drained(FakeMember(tmp_path, stage=Stage.WRITER), monkeypatch)


def test_nothing_is_drained_without_a_request(writer: Drained) -> None:
    writer.check()
    writer.drains.follow_backup_request()
    assert (writer.check(), list(writer.backup.iterdir())) == ("200/200", [])


def test_without_load_balancers_a_drain_does_not_wait(writer: Drained) -> None:
    assert writer.stop() == []


def test_readers_leave_first_and_sessions_are_closed_last(writer: Drained) -> None:
    writer.check()
    assert writer.stop() == ["404/200", "404/404", "closes soon"]


def test_a_long_transaction_ends_before_the_writer_port_is_paused(writer: Drained) -> None:
    looks: list[Rows] = [[], [(7, "a:1")]]
    writer.session.replies["innodb_trx"] = looks.pop
    writer.check()
    assert writer.stop() == ["404/200", "404/200", "404/404", "closes soon"]


def test_a_load_balancer_that_has_died_does_not_prevent_a_stop(
    writer: Drained, capfd: pytest.CaptureFixture[str]
) -> None:
    writer.check()
    writer.is_checking = False
    assert writer.stop() == ["closes soon"]
    assert "A load balancer has not repeated its health check" in capfd.readouterr().out


def test_a_leaving_load_balancer_has_only_its_own_sessions_closed(follower: Drained) -> None:
    follower.check()
    follower.member.answer("/writer", address="172.16.100.21")
    follower.member.answer("/", address="172.16.100.9")
    for address in (BALANCER, "172.16.100.9"):
        follower.drains.close_balancer(address)
    assert follower.conditions == [f"(host LIKE '{BALANCER}:%') AND id < CONNECTION_ID()"]


def test_the_drain_before_a_backup_spares_the_backup_agent(follower: Drained) -> None:
    follower.check()
    assert [follower.wish(int(time.time())) for _ in range(2)] == [True, True]
    assert (follower.steps, follower.conditions) == (["404/404", "closes"], ["user <> 'galera_swarm_agent'"])


def test_the_writer_keeps_its_clients_during_a_backup(writer: Drained) -> None:
    writer.check()
    assert writer.wish(int(time.time()))
    assert (writer.steps, writer.check()) == ([], "200/200")


@pytest.mark.parametrize("others", [203, 503])
def test_the_last_healthy_member_keeps_its_clients_during_a_backup(follower: Drained, others: int) -> None:
    follower.check()
    follower.others = others
    assert follower.wish(int(time.time()))
    assert (follower.steps, follower.check()) == ([], "200/404")


@pytest.mark.parametrize("wish", ["", "1"], ids=["withdrawn", "old"])
@pytest.mark.parametrize(("drained", "status"), [(Drain.READERS, "200"), (Drain.ALL, "404")])
def test_clients_return_after_a_backup_unless_the_member_stops(
    follower: Drained, wish: str, drained: Drain, status: str
) -> None:
    follower.check()
    follower.wish(int(time.time()))
    follower.member.note(drain=drained)
    assert not follower.wish(wish)
    assert follower.check() == f"{status}/404"


@pytest.mark.parametrize("wish", ["", "1"], ids=["withdrawn", "old"])
def test_clients_do_not_return_if_a_backup_ends_as_a_stop_begins(
    follower: Drained, monkeypatch: pytest.MonkeyPatch, wish: str
) -> None:
    follower.check()
    follower.wish(int(time.time()))
    seen = []
    monkeypatch.setattr(
        drain, "hand_over_events", lambda _: seen.extend([follower.wish(wish), follower.check()])
    )
    follower.stop()
    assert seen == [False, "404/404"]


def test_clients_return_after_a_backup_whose_drain_could_not_be_confirmed(
    follower: Drained, monkeypatch: pytest.MonkeyPatch
) -> None:
    follower.check()
    monkeypatch.setattr(Path, "touch", Mock(side_effect=OSError("No space left on device")))
    with pytest.raises(OSError, match="No space"):
        follower.wish(int(time.time()))
    assert follower.check() == "404/404"
    follower.wish("")
    assert follower.check() == "200/404"


def test_a_failed_drain_does_not_prevent_a_stop(writer: Drained, capfd: pytest.CaptureFixture[str]) -> None:
    writer.check()
    writer.session.open = Mock(side_effect=MemoryError)
    assert writer.stop() == []
    assert "Cannot drain clients" in capfd.readouterr().out
