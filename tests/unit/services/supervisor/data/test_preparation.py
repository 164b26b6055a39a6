"""Tests what becomes of the data before a bootstrap or a join."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.data.grastate import write_grastate
from galera_swarm.services.supervisor.data.preparation import prepare_bootstrap, prepare_join
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.lifecycle.obstacles import Obstacles
from galera_swarm.services.supervisor.member import NULL_UUID
from galera_swarm.services.supervisor.volume import DISCARD
from tests.unit.services.supervisor.data.volumes import (
    CRASHED,
    MARK,
    UUID_A,
    UUID_B,
    IdleMember,
    answer,
    grastate,
    recovered,
    round_of,
)


@pytest.fixture
def member(tmp_path: Path) -> IdleMember:
    return IdleMember(tmp_path)


@pytest.mark.parametrize(
    ("own", "others", "skips"),
    [
        ("filled", "no no", True),
        ("filled", "unfilled unfilled", True),
        ("no", "no unfilled", True),
        ("ddl", "filled no", True),
        ("no", "no ddl", False),
        ("filled", "unfilled filled", False),
        ("no", "unfilled filled", False),
        ("unfilled", "unfilled no", False),
    ],
)
def test_when_a_copied_table_gives_the_others_an_sst(member, own, others, skips) -> None:
    answers = (answer(number, "parked", flaw=flaw) for number, flaw in enumerate(others.split(), start=2))
    data = Data(kind="position", uuid=UUID_A, seqno=42, flaw=own)
    assert (
        prepare_bootstrap(member.recovery, data, round_of("bootstrap", *answers)) == f"{UUID_A}:{42 + skips}"
    )
    assert (member.data / "grastate.dat").read_text() == grastate(UUID_A, 42 + skips, 1)
    assert (member.data / MARK).read_text().split()[-1] == ("ddl" if skips else "no")


def test_a_restore_that_crashed_in_its_bootstrap_keeps_its_position(member: IdleMember) -> None:
    member.with_data(grastate(UUID_A, 0))
    member.put({f".galera-swarm/{DISCARD}": "unusable"})
    member.flavor.log = recovered(UUID_B, 42)
    prepare_bootstrap(member.recovery, member.find(), round_of("bootstrap"))
    write_grastate(member.volume, UUID_A)
    assert member.find() == Data(kind="position", uuid=UUID_A, seqno=0, safe="0")
    assert not member.volume.has(DISCARD), "it must not apply to a later crash"


@pytest.mark.parametrize(
    ("data", "position", "is_kept_aside"),
    [
        (Data(kind="position", uuid=UUID_A, seqno=42), f"{UUID_A}:42", False),
        (Data(kind="position", uuid=UUID_A, seqno=42, flaw="ddl"), "", False),
        (Data(kind="null"), "", False),
        (Data(kind="null", uuid=UUID_A, seqno=42, flaw="inconsistent"), "", True),
        (Data(kind="lost"), "", True),
    ],
)
def test_only_sound_data_joins_from_its_position(member, data, position, is_kept_aside) -> None:
    member.with_data(CRASHED)
    member.put({"galera.cache": ""})
    assert prepare_join(member.recovery, data, round_of("join", answer(2))) == position
    assert (member.data / "grastate.dat").read_text() == grastate(UUID_A if position else NULL_UUID, -1)
    assert (member.data / "galera.cache").exists() == bool(position)
    assert (member.data / "ibdata1").exists() != is_kept_aside
    assert [incident.data for incident in member.kept.incidents()] == ["kept"] * is_kept_aside


@pytest.mark.parametrize(
    ("donor", "expected"),
    [("galera-2", "galera-2"), ("", ""), ("galera-3", "donor-missing"), ("galera-4", "donor-missing")],
)
def test_every_attempt_of_a_resync_needs_its_donor(member: IdleMember, donor: str, expected: str) -> None:
    member.put({".galera-swarm/operator/donor": "of-an-earlier-request\n"})
    member.kept.request_resync(donor)
    held = round_of("join", answer(2), answer(3, "recovering"), answer(40))

    def attempt() -> str:
        if obstacle := Obstacles(member.own, member.recovery, lambda: 0).find(held):
            return obstacle.code
        prepare_join(member.recovery, Data(kind="null"), held)
        return member.kept.wanted_donor()

    assert [attempt(), attempt()] == [expected, expected]
