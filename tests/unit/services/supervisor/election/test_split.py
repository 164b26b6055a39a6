"""Split brain: which of two Primary components notices it, and which one stops."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.election.running import find_split
from tests.unit.services.supervisor.election.cases import primary
from tests.unit.services.supervisor.election.member import Member
from tests.unit.services.supervisor.election.tables import UUID_B, Answer, table_for

ALONE, TWO = ("g1",), ("g2", "g3")
PROMOTED = primary("g1", view=ALONE, lineage="7/aa,15/bb")
LEFT = primary("g2", view=TWO, lineage="7/aa")
LEFT_TOO = primary("g3", view=TWO, lineage="7/aa")


def judged(me: str, *answers: Answer) -> str:
    """Return the judgement of member `me`, given these answers."""
    split = find_split(table_for(me, answers))
    return f"{split.side} {split.reason}" if split else ""


def test_the_side_that_a_promotion_left_behind_stops() -> None:
    output = judged("g2", PROMOTED, LEFT, LEFT_TOO)
    assert output == "behind g1 continued as Primary without this component from seqno 15"
    assert judged("g3", PROMOTED, LEFT_TOO).startswith("behind ")


def test_the_promoted_side_stays() -> None:
    output = judged("g1", PROMOTED, LEFT, LEFT_TOO)
    assert output.startswith("ahead g2,g3 is also Primary")
    assert "seqno 15" in output


@pytest.mark.parametrize(
    ("mine", "theirs"), [("7/aa,15/bb", "7/aa,14/cc"), ("7/aa", "7/aa"), ("-", "-"), ("15/bb", "7/aa")]
)
def test_neither_side_stops_if_the_promoted_one_is_unknown(mine: str, theirs: str) -> None:
    output = judged("g2", PROMOTED.but(lineage=theirs), LEFT.but(lineage=mine))
    assert output.startswith("torn g1 ")


@pytest.mark.parametrize(
    "other",
    [
        PROMOTED.but(view=("g1", "g2", "g3")),  # has not yet noticed that we left or joined
        PROMOTED.but(view=("g1", "g3")),
        PROMOTED.but(view=("g4",)),  # its recorded view is stale
        PROMOTED.but(view=()),
        PROMOTED.but(uuid=UUID_B, view_uuid=UUID_B),
        PROMOTED.but(view_uuid=UUID_B),
        PROMOTED.but(phase="nonprimary"),
        PROMOTED.but(phase="joining"),
    ],
)
def test_no_other_component_of_this_history_is_primary(other: Answer) -> None:
    assert judged("g2", other, LEFT, LEFT_TOO) == ""


def test_a_member_that_missed_its_own_promotion_uses_its_peers_lineage() -> None:
    ours = ("g1", "g2")
    mate = PROMOTED.but(view=ours, lineage="7/aa,9/cc,15/bb")
    unlearnt = primary("g2", view=ours, lineage="7/aa")
    left = [primary(name, view=("g3", "g4", "g5"), lineage="7/aa,9/cc") for name in ("g3", "g4", "g5")]
    assert judged("g2", mate, unlearnt, *left).startswith("ahead g3,g4,g5 ")
    assert judged("g2", mate.but(phase="stopping"), unlearnt, *left).startswith("behind ")


def test_one_that_was_promoted_twice_outlives_the_rest() -> None:
    """Three components, each promoted without those before it, and seven members."""
    first = [primary(name, view=("g4", "g5", "g6", "g7")) for name in ("g4", "g5", "g6", "g7")]
    second = [primary(name, view=("g2", "g3"), lineage="15/bb") for name in ("g2", "g3")]
    third = primary("g1", view=("g1",), lineage="15/bb,18/cc")
    everybody = [third, *second, *first]
    words = [judged(f"g{n}", *everybody).split()[0] for n in range(1, 8)]
    assert words == ["ahead", *["behind"] * 6]


@pytest.mark.parametrize("mine", [LEFT.but(view=()), LEFT.but(view=("g3",)), LEFT.but(phase="joining")])
def test_a_member_with_a_doubtful_view_makes_no_judgement(mine: Answer) -> None:
    assert judged("g2", PROMOTED, mine) == ""


#: What the other component answers. It may also be gone, or this member may have lost quorum.
BEHIND, TORN, GONE, NO_QUORUM = [PROMOTED], [PROMOTED.but(lineage="7/aa")], [], None
STOPPING = "Stopping the server to compare positions"


@pytest.fixture
def member(tmp_path: Path) -> Member:
    """Return a Primary member that has compared its lineage with that of its peer."""
    member = Member(tmp_path, "g2")
    member.volume.write("lineage", "7/aa")
    member.become_primary("g2,g3", 10)
    member.network.answers, member.network.is_one_outside = [LEFT_TOO], True
    member.turns(3)
    member.network.asked.clear()
    return member


def checks(member: Member, *found: list[Answer] | None) -> list[str]:
    """Return what the member says about a split brain in consecutive checks."""
    for answers in found:
        if answers is NO_QUORUM:
            member.lose_quorum()
        else:
            member.network.answers = [*answers, LEFT_TOO]
        member.turns(3)
    return [line for line in member.said() if "split" in line or line == STOPPING]


def test_the_server_that_was_left_behind_is_stopped(member: Member) -> None:
    assert checks(member, BEHIND, BEHIND) == [
        "split brain: g1 continued as Primary without this component from seqno 15 [v1 split-brain]",
        STOPPING,
    ]
    assert member.process.stops == [None]
    assert member.history.members_ahead(PROMOTED.uuid) == ["g1"]


@pytest.mark.parametrize(
    "found", [[BEHIND], [BEHIND, GONE, BEHIND], [BEHIND, TORN, BEHIND], [BEHIND, NO_QUORUM]]
)
def test_a_server_is_stopped_only_after_two_equal_results(
    member: Member, found: list[list[Answer] | None]
) -> None:
    assert checks(member, *found) == []
    assert member.process.stops == []


def test_an_undecidable_split_is_reported_and_both_sides_stay(member: Member) -> None:
    (report,) = checks(member, TORN, TORN, TORN)
    assert report.startswith("split brain: g1 is also Primary, and it is unknown")
    assert checks(member, GONE, TORN, TORN) == [report] * 2, "another one, later"
    assert checks(member, *[TORN] * 20) == [report] * 3, "and again after a minute"
    assert member.process.stops == []


def test_no_peer_is_queried_while_all_are_in_the_view(member: Member) -> None:
    member.network.is_one_outside = False
    assert checks(member, BEHIND, BEHIND) == []
    assert member.network.asked == []
    member.network.is_one_outside = True
    assert checks(member, BEHIND, GONE) == []
    assert member.network.asked == [10, 10], "the time for an answer does not grow"
