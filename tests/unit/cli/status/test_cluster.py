"""Tests when a stack's members are one healthy cluster, and the faults that are reported otherwise."""

import pytest

from galera_swarm.cli.status.cluster import faults, is_whole
from galera_swarm.cli.status.live import MemberNow

UUID, OTHER, NONE = (f"{digit * 8}-0000-0000-0000-{digit * 12}" for digit in "120")
RECORDED = {"clusterUuid": UUID}


def member(number: int, **facts: str) -> MemberNow:
    """Return one of three healthy members, apart from these facts."""
    well = {"state": "Synced", "status": "Primary", "size": "3", "uuid": UUID}
    return MemberNow(member=f"galera-{number}", server=f"db-{number}", **{**well, **facts})


def three(*facts: dict[str, str]) -> list[MemberNow]:
    """Return three members; the last ones have these facts."""
    return [member(n, **overrides) for n, overrides in enumerate(({}, {}, {})[len(facts) :] + facts, 1)]


@pytest.mark.parametrize(
    ("members", "recorded"),
    [
        (three(), RECORDED),
        (three(*[{"size": "4"}] * 3), RECORDED),
        (three(*[{"uuid": OTHER}] * 3), {}),
        ([member(1, size="1")], RECORDED),
    ],
    ids=["as recorded", "one more than is known", "nothing recorded yet", "a single one"],
)
def test_whole(members: list[MemberNow], recorded: dict[str, str]) -> None:
    assert is_whole(recorded, members)
    assert list(faults(recorded, members)) == []


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        ([], ["no member is known"]),
        (three({"state": "Donor/Desynced"}), []),
        (three({"state": "unreachable", "status": "", "size": "", "uuid": ""}), []),
        (three({"status": "non-Primary"}), ["galera-3 is non-Primary"]),
        (three({"status": ""}), ["galera-3 is not Primary"]),
        (three({"uuid": OTHER, "size": "1"}), ["in 2 clusters"]),
        (three({"uuid": OTHER, "state": "Joined"}), ["in 2 clusters"]),
        (three({"uuid": NONE}), ["galera-3 reports no cluster UUID"]),
        (three({"uuid": ""}), ["galera-3 reports no cluster UUID"]),
        (three({"size": "1"}), ["galera-3 is in a component of 1"]),
        (three({"size": ""}), ["galera-3 is in a component of 0"]),
        (three(*[{"uuid": OTHER}] * 3), [f"in cluster {OTHER}, while the stack recorded {UUID}"]),
    ],
)
def test_not_whole(members: list[MemberNow], expected: list[str]) -> None:
    assert not is_whole(RECORDED, members)
    assert list(faults(RECORDED, members)) == expected


def test_two_that_hold_together_without_the_third_are_no_fault_of_theirs() -> None:
    gone = {"state": "parked", "status": "", "size": "", "uuid": ""}
    members = three({"size": "2"}, {"size": "2"}, gone)
    assert not is_whole(RECORDED, members)
    assert list(faults(RECORDED, members)) == []
