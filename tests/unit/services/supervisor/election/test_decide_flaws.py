"""Elections among members whose data has a flaw."""

import itertools

import pytest

from galera_swarm.services.supervisor.election.winner import SCHEMA_CHANGE_RANKS
from tests.unit.services.supervisor.election.tables import UUID_A, UUID_B, Answer, verdict_of

NAMES = ("a", "b", "c")
A, B, C = (Answer(member=name, view=NAMES, seqno=5) for name in NAMES)
VOTED_OUT = A.but(data="null", flaw="inconsistent")
WAITS, UNKNOWN = "peer-bootstraps", "peer-recovery-failed"


@pytest.mark.parametrize(
    ("first", "codes"),
    [
        (A.but(flaw="ddl", seqno=6), ["bootstrapping", WAITS, WAITS]),
        (A.but(flaw="ddl"), [WAITS, "bootstrapping", WAITS]),
        (A.but(flaw="unfilled", seqno=6), ["bootstrapping", WAITS, WAITS]),
        (A.but(data="lost"), ["position-lost", UNKNOWN, UNKNOWN]),
        (A.but(data="lost", discard=UUID_A), ["position-lost", UNKNOWN, UNKNOWN]),
        (A.but(data="lost", discard="unusable"), ["no-data", "bootstrapping", WAITS]),
        (A.but(data="lost", consent=f"{UUID_A}:5"), ["forced-bootstrap", UNKNOWN, UNKNOWN]),
        (VOTED_OUT, ["inconsistent", "bootstrapping", WAITS]),
        (VOTED_OUT.but(consent=f"{UUID_A}:4"), ["inconsistent", "bootstrapping", WAITS]),
        (VOTED_OUT.but(seqno=6), ["inconsistent"] * 3),
        (VOTED_OUT.but(seqno=6, discard="unusable"), ["inconsistent", "bootstrapping", WAITS]),
        (
            A.but(data="lost", discard="unusable", consent=f"{UUID_A}:5"),
            ["forced-bootstrap", UNKNOWN, UNKNOWN],
        ),
        (A.but(data="null"), ["no-data", "bootstrapping", WAITS]),
    ],
)
def test_beside_two_intact_members(first: Answer, codes: list[str]) -> None:
    assert [verdict_of(name, [first, B, C]).code for name in NAMES] == codes


def test_a_tie_goes_to_the_member_with_the_rows_of_a_copied_table() -> None:
    best_first = sorted(SCHEMA_CHANGE_RANKS, key=SCHEMA_CHANGE_RANKS.get, reverse=True)
    assert best_first == ["filled", "no", "ddl", "unfilled"]
    for better, worse in itertools.combinations(best_first, 2):
        answers = [A.but(flaw=worse), B.but(flaw=better), C.but(flaw=worse)]
        assert verdict_of(B.member, answers).action == "bootstrap", (better, worse)


@pytest.mark.parametrize("first", [A.but(phase="failed"), A.but(data="unknown")])
def test_an_uncertain_position_stops_the_election(first: Answer) -> None:
    assert verdict_of("b", [first, B, C]).code == UNKNOWN


@pytest.mark.parametrize(("discard", "parks"), [("-", True), ("unusable", False)])
def test_unusable_data_prevents_a_new_cluster_until_it_is_discarded(discard: str, parks: bool) -> None:
    answers = [Answer(member="a", data="none", permit=True), Answer(member="b", data="lost", discard=discard)]
    assert (verdict_of("a", answers).action == "park") == parks


def test_a_member_with_an_unknown_position_does_not_join() -> None:
    assert verdict_of("a", [A.but(data="unknown"), B.but(phase="primary")]).action == "wait"


@pytest.mark.parametrize(("discard", "code"), [("-", "two-clusters"), (UUID_B, "bootstrapping")])
def test_another_clusters_view_counts_until_it_is_discarded(discard: str, code: str) -> None:
    first = A.but(data="none", view_uuid=UUID_B, discard=discard)
    assert verdict_of("b", [first, B, C]).code == code


def test_a_view_without_a_seqno_is_enough_for_an_election() -> None:
    assert verdict_of("a", [answer.but(view_seqno=-1) for answer in (A, B, C)]).action == "bootstrap"


def test_an_older_view_counts_if_the_newest_views_members_are_absent() -> None:
    answers = [A.but(view=("d",), view_seqno=4), B.but(view_seqno=2), C.but(view_seqno=2)]
    assert verdict_of("a", answers, absent=["d"]).action == "bootstrap"
