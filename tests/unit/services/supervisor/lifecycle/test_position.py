"""Tests how a recovery that fails is retried, and when it is given up."""

from contextlib import suppress
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.lifecycle.position import Position
from galera_swarm.services.supervisor.member import NULL_UUID
from tests.unit.services.supervisor.data.volumes import CRASHED, UUID_A, ZERO, IdleMember, answer, recovered


class StillRetryingError(Exception):
    pass


@pytest.fixture
def member(tmp_path: Path) -> IdleMember:
    return IdleMember(tmp_path)


def recover(member: IdleMember, peer: str = "primary") -> tuple[Position, list[float]]:
    """Return after at most ten tries, with the delays between them."""
    delays: list[float] = []

    def fake_sleep(seconds: float) -> None:
        delays.append(seconds)
        if len(delays) == 10:
            raise StillRetryingError

    position = Position(
        own=member.own,
        recovery=member.recovery,
        bootstrap=member.bootstrap,
        ask_peers=lambda: [answer(2, peer)],
        sleep=fake_sleep,
    )
    with suppress(StillRetryingError):
        position.recover()
    return position, delays


@pytest.mark.parametrize(
    ("saved", "peer", "gives_up"),
    [(ZERO, "primary", True), (ZERO, "parked", False), (CRASHED, "primary", False)],
    ids=["interrupted SST", "no Primary member", "no SST"],
)
def test_when_recovery_is_given_up(member: IdleMember, saved: str, peer: str, gives_up: bool) -> None:
    member.with_data(saved)
    _, delays = recover(member, peer)
    outcome = (member.own.data.kind, member.state.phase(), len(delays))
    assert outcome == (("lost", "parked", 3) if gives_up else ("unknown", "failed", 10))


@pytest.mark.parametrize(
    ("replaced", "is_acknowledged", "gives_up"),
    [(f"{NULL_UUID}:-1", False, False), (f"{NULL_UUID}:-1", True, True), (f"{UUID_A}:7", False, True)],
    ids=["replaced before", "acknowledged", "voted out before"],
)
def test_copies_of_damaged_data_do_not_fill_the_disk(member, replaced, is_acknowledged, gives_up) -> None:
    member.with_data(ZERO)
    record = ".galera-swarm/voted-out/1"
    member.put({f"{record}/event": f"{replaced}\t-\t-\n", f"{record}/data/ibdata1": ""})
    member.kept.acknowledge([1] * is_acknowledged, deletes_data=False)
    recover(member)
    assert (member.own.data.kind == "lost") == gives_up


def test_recovery_is_not_given_up_without_room_for_a_copy(member: IdleMember) -> None:
    member.with_data(ZERO)
    member.kept.has_room_for_copy = lambda: False
    recover(member)
    assert member.state.phase() == "failed"


def test_recovery_resumes_if_the_cluster_stops_before_the_sst(member: IdleMember) -> None:
    member.with_data(ZERO)
    position, _ = recover(member)
    assert member.own.data == Data(kind="lost")
    without_primary = Verdict("park", "position-lost", "")
    assert not position.is_needed_again(Verdict("join", "joining", ""))
    assert position.is_needed_again(without_primary)
    member.flavor.log = recovered(UUID_A, 42)
    position.recover()
    assert (member.own.data.kind, member.own.data.position) == ("position", f"{UUID_A}:42")
    assert not position.is_needed_again(without_primary)


def test_a_repeatedly_killed_recovery_is_retried_soon(member: IdleMember) -> None:
    member.with_data(CRASHED)
    assert recover(member)[1][:8] == [1, 2, 4, 8, 16, 30, 30, 30]
