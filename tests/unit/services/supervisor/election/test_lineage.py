"""A member's lineage: the points at which its cluster was bootstrapped again."""

from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from galera_swarm.services.supervisor.election.lineage import (
    Lineage,
    Point,
    extended,
    fork_of,
    parse_lineage,
)
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.member import Phase
from tests.unit.services.supervisor.election.cases import primary
from tests.unit.services.supervisor.election.member import Member
from tests.unit.services.supervisor.election.tables import UUID_A, UUID_B, Answer

KEPT = 24


def bootstraps(member: Member, *seqnos: int) -> list[int]:
    """Return the lineage's seqnos after bootstraps at these positions, each followed by a first view."""
    for seqno in seqnos:
        member.history.extend_lineage(UUID_A, seqno)
        member.volume.write("view", f"{UUID_A} {seqno + 1} g1")
    return [point.seqno for point in member.history.lineage()]


def test_bootstraps_are_remembered_in_order(member: Member) -> None:
    assert bootstraps(member, 5, 9, 9, 30) == [5, 9, 9, 30]


def test_the_oldest_and_the_newest_are_kept() -> None:
    lineage: Lineage = ()
    for seqno in range(100, 100 + 2 * KEPT + 12):
        lineage = extended(lineage, Point(seqno, "aa"))
    numbers = [point.seqno for point in lineage]
    assert numbers[:KEPT] == list(range(100, 100 + KEPT))
    assert lineage[KEPT] == Point(100 + KEPT, "0")
    assert numbers[KEPT + 1 :] == list(range(100 + KEPT + 12, 100 + 2 * KEPT + 12))


def test_a_point_that_the_data_never_reached_is_forgotten(member: Member) -> None:
    """The member was about to join a Primary component that had been bootstrapped at 12, and did not."""
    member.volume.write("lineage", "7/aa,12/bb")
    assert bootstraps(member, 10) == [7, 10]


def own(member: Member, phase: Phase, seqno: int) -> str:
    return member.history.lineage_text(phase, Data(kind="position", uuid=UUID_A, seqno=seqno))


def test_bootstraps_that_never_got_a_view_leave_nothing(member: Member) -> None:
    """A server that fails to start is retried often, which must not push out points that peers have."""
    member.volume.write("lineage", "7/aa,9/bb")
    member.volume.write("view", f"{UUID_A} 11 g1,g2")
    for _ in range(5):
        member.history.extend_lineage(UUID_A, 12)
    lineage = member.volume.read("lineage")
    assert lineage.startswith("7/aa,9/bb,12/")
    assert lineage.count(",") == 2
    assert own(member, "parked", 12) == "7/aa,9/bb"
    assert own(member, "primary", 12) == lineage


@pytest.mark.parametrize(
    ("view", "seqno"),
    [
        (f"{UUID_A} 13 g1", 12),
        (f"{UUID_A} 13 g1", 13),
        (f"{UUID_A} 11 g1,g2", 13),
        (f"{UUID_A} -1 g1", 12),
        (f"{UUID_B} 11 g1", 12),
        ("", 12),
    ],
)
def test_a_point_that_a_peer_may_have_seen_is_kept(member: Member, view: str, seqno: int) -> None:
    member.volume.write("view", f"{UUID_A} 11 g1,g2")
    member.history.extend_lineage(UUID_A, 12)
    member.volume.write("view", view)
    assert own(member, "parked", seqno).startswith("12/")


def test_peers_get_the_effective_lineage(member: Member) -> None:
    member.park(12, "g1,g2", 11)
    member.history.extend_lineage(UUID_A, 12)
    assert member.own.answer()["lineage"] == "-"
    member.volume.write("view", f"{UUID_A} 13 g1")
    assert member.own.answer()["lineage"].startswith("12/")


@pytest.mark.parametrize(
    ("own_lineage", "peer_lineages", "learnt"),
    [
        ("5/aa", ["5/aa,12/bb"], "5/aa,12/bb"),
        ("-", ["12/bb"], "12/bb"),
        ("5/aa", ["5/aa", "5/aa,12/bb"], "5/aa,12/bb"),
        ("5/aa,12/bb", ["5/aa"], "5/aa,12/bb"),
        ("5/aa,12/bb", ["-"], "5/aa,12/bb"),
        ("5/aa,11/cc", ["5/aa,12/bb"], "5/aa,11/cc"),
        ("5/aa", [], "5/aa"),
    ],
)
def test_a_joiner_learns_the_last_point_it_missed(
    member: Member, own_lineage: str, peer_lineages: list[str], learnt: str
) -> None:
    member.volume.write("lineage", own_lineage)
    assert member.history.update_lineage(map(parse_lineage, peer_lineages), -1)
    assert member.volume.read("lineage") == learnt


def test_a_member_that_has_voted_meanwhile_does_not_join(member: Member) -> None:
    """Its answers predate the vote, whose candidate may be bootstrapping by now."""
    ballot, epoch = member.own.ballot, member.state.epoch
    seen = ballot.current()
    assert ballot.grant("g2/ee/aa", epoch) == "granted"
    assert not ballot.begin_joining(seen)
    assert member.state.phase() == "parked"
    assert ballot.begin_joining(ballot.current())
    assert member.state.phase() == "joining"
    assert ballot.grant("g2/ee/aa", epoch) == "not-now", "a member that joins grants no vote"


@settings(derandomize=True)
@given(steps=st.lists(st.integers(0, 3), min_size=1, max_size=130), away=st.integers(0, 129))
@example(steps=[1] * 130, away=60)
def test_a_member_that_was_away_never_counts_as_diverged(steps: list[int], away: int) -> None:
    """A member leaves after some bootstraps, at their last position, so its data is a prefix of the history.
    It must not count as diverged, unless the deciding points have been omitted."""
    lineages: list[Lineage] = [()]
    for number in range(1, len(steps) + 1):
        lineages.append(extended(lineages[-1], Point(sum(steps[:number]), f"{number:x}a")))
    left, lineage = lineages[min(away + 1, len(steps))], lineages[-1]
    fork = fork_of(left, lineage)
    assert fork is None or fork >= left[-1].seqno or lineage[KEPT] == Point(fork, "0")


#: A Primary peer through which the operator has promoted its component.
PROMOTED = primary("g2", view=("g1", "g2"), view_seqno=13, lineage="5/aa,12/bb")


@pytest.fixture
def bootstrapped(member: Member) -> Member:
    """Return a Primary member that has not joined, and so learns only when its view changes."""
    member.volume.write("lineage", "5/aa")
    member.become_primary("g1,g2", 13)
    member.state.activity = "bootstrapping"
    return member


@pytest.mark.parametrize(
    ("peer", "learnt", "queries"),
    [
        (PROMOTED, "5/aa,12/bb", 1),
        (PROMOTED.but(view_seqno=14), "5/aa", 4),
        (PROMOTED.but(lineage="5/aa"), "5/aa", 1),
    ],
    ids=["promoted", "in another component", "nothing new"],
)
def test_a_component_learns_the_point_of_its_promotion(
    bootstrapped: Member, peer: Answer, learnt: str, queries: int
) -> None:
    bootstrapped.network.answers = [peer]
    bootstrapped.turns(10)
    assert bootstrapped.volume.read("lineage") == learnt
    assert len(bootstrapped.network.asked) == queries


@pytest.mark.parametrize(
    ("peer", "learnt"),
    [
        (PROMOTED, "5/aa,12/bb"),
        (PROMOTED.but(view=("g2", "g3")), "5/aa"),
        (PROMOTED.but(view=("g2",)), "5/aa"),
        (PROMOTED.but(phase="parked", data="position"), "5/aa"),
        (PROMOTED.but(uuid=UUID_B), "5/aa"),
    ],
    ids=["its Primary", "another component", "promoted alone", "not Primary", "another cluster"],
)
def test_a_new_primary_member_learns_only_from_its_own_component(
    member: Member, peer: Answer, learnt: str
) -> None:
    """Two resumed members are Primary again and reach the promoted one, whose point is not theirs."""
    member.volume.write("lineage", "5/aa")
    member.become_primary("g1,g2", 14)
    member.network.answers = [peer]
    member.turns()
    assert member.volume.read("lineage") == learnt


def test_a_slow_peer_is_asked_for_its_lineage_again_periodically(bootstrapped: Member) -> None:
    network, asked_in = bootstrapped.network, []
    for turn in range(1, 181):
        network.answers, network.asked = [PROMOTED] * (turn >= 90), []
        bootstrapped.turns()
        asked_in += [turn] * len(network.asked)
    assert asked_in == [1, 2, 3, 4, 30, 60, 90]
    assert bootstrapped.volume.read("lineage") == "5/aa,12/bb"


BEYOND = "5/aa,12/bb"


@pytest.mark.parametrize(
    ("theirs", "lost", "mate", "stops"),
    [
        (BEYOND, 13, "5/aa", True),
        (BEYOND, -1, "5/aa", False),  # it was g1 that had lost the quorum
        (BEYOND, 11, "5/aa", False),  # long ago
        ("5/aa,13/bb", 13, "5/aa", False),  # from where this member stands
        (BEYOND, 13, BEYOND, False),  # learnt from its peer
        (BEYOND, 13, None, False),  # it may have been there, and not have learnt of it
    ],
)
def test_a_member_that_was_left_behind_and_merges_again_stops_its_server(
    tmp_path: Path, theirs: str, lost: int, mate: str | None, stops: bool
) -> None:
    """It is in a view with g3; then without quorum; then found by g1, which was promoted meanwhile."""
    member = Member(tmp_path, "g2")
    member.volume.write("lineage", "5/aa")
    member.become_primary("g2,g3", 13)
    member.network.answers = [primary("g3", view_seqno=13, lineage=mate)] if mate else []
    member.turns()
    member.lose_quorum()
    member.state.lost_after_view = lost
    member.turns()
    member.become_primary("g1,g2", 20)
    member.network.answers.append(primary("g1", view=("g1", "g2"), view_seqno=20, lineage=theirs))
    member.turns()
    assert member.process.stops == [None] * stops
    assert member.volume.read("lineage") == ("5/aa" if stops else theirs)
