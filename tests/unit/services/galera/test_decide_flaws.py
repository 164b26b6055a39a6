"""Elections among members whose data has a flaw."""

import itertools

import pytest

from operations.galera.overrides import SCHEMA_CHANGE_RANKS
from tests.unit.services.galera.tables import UUID_A, Answer, Decider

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
        (A.but(data="null", flaw="-"), ["no-data", "peer-outdated", "peer-outdated"]),
    ],
)
def test_beside_two_intact_members(decider: Decider, first: Answer, codes: list[str]) -> None:
    assert [decider.decide(name, [first, B, C]).words["code"] for name in NAMES] == codes


def test_the_operator_may_pass_over_a_member_of_an_earlier_release(decider: Decider) -> None:
    answers = [A.but(data="null", flaw="-"), B.but(consent=f"{UUID_A}:5"), C]
    assert decider.decide("b", answers).verdict == "bootstrap"


def test_a_tie_goes_to_the_member_with_the_rows_of_a_copied_table(decider: Decider) -> None:
    as_force_bootstrap_ranks = sorted(SCHEMA_CHANGE_RANKS, key=SCHEMA_CHANGE_RANKS.get, reverse=True)
    assert as_force_bootstrap_ranks == ["filled", "no", "ddl", "unfilled"]
    for better, worse in itertools.combinations(as_force_bootstrap_ranks, 2):
        answers = [A.but(flaw=worse), B.but(flaw=better), C.but(flaw=worse)]
        assert decider.decide(B.member, answers).verdict == "bootstrap", (better, worse)


def test_a_tie_has_one_winner_while_some_members_ignore_flaws(decider: Decider) -> None:
    for flaws in itertools.product(("-", "filled", "no", "ddl", "unfilled"), repeat=3):
        answers = [one.but(flaw=flaw) for one, flaw in zip((A, B, C), flaws, strict=True)]
        as_in_0_4 = [one.but(flaw="-") for one in answers]
        verdicts = [decider.decide(one.member, as_in_0_4 if one.flaw == "-" else answers) for one in answers]
        assert [one.verdict for one in verdicts].count("bootstrap") == 1, flaws
