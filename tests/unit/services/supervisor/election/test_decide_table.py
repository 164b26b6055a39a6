"""A verdict's input: its own answer, malformed answers, and those of later versions."""

import pytest

from tests.unit.services.supervisor.election.cases import Case, check, crashed, primary
from tests.unit.services.supervisor.election.tables import UUID_A, verdict_of

CASES = [
    Case(name="our own answer is missing", answers=(crashed("g2", 50),), verdict="wait"),
    Case(
        name="our own position is not final",
        answers=(crashed("g1", 50, phase="recovering"), primary("g2")),
        verdict="wait",
    ),
]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name.replace(" ", "-"))
def test_case(case: Case) -> None:
    check(case)


HEAD = "answer member=g3 epoch=0123456789abcdef phase=parked"


@pytest.mark.parametrize(
    "line",
    [
        "answer",
        "answer member=g3",
        "answer member=g3 epoch=xyz phase=parked data=none",
        f"answer member=g3 epoch={'0' * 7} phase=parked data=none",
        f"answer member=g3 epoch={'0' * 65} phase=parked data=none",
        "answer member=g3 epoch=0123456789abcdef phase=dead data=none",
        "answer member=g3 epoch=0123456789abcdef phase=primary data=unknown uuid=-",
        "answer member=a[$(id)] epoch=0123456789abcdef phase=parked data=none",
        f"{HEAD} data=position uuid={UUID_A} seqno=-1",
        f"{HEAD} data=position uuid={UUID_A} seqno=08",
        f"{HEAD} data=position uuid={UUID_A} seqno=9999999999999999999",
        f"{HEAD} data=position uuid=- seqno=5",
        f"{HEAD} data=position uuid={UUID_A} seqno=5 seqno=5",
        f"{HEAD} data=none view_uuid={UUID_A} view_seqno=x view=g3",
        f"{HEAD} data=none view_uuid={UUID_A} view_seqno=5 view=g3,{'g' * 64}",
        f"{HEAD} data=none view_uuid={UUID_A} view_seqno=5 view=g3,,g1",
        f"{HEAD} data=none lineage=5",
        f"{HEAD} data=none word",
    ],
)
def test_a_malformed_answer_counts_as_none(line: str) -> None:
    verdict = verdict_of("g1", (crashed("g1", 50), crashed("g2", 50), line))
    assert verdict.action == "park"
    assert "g3 did not answer" in verdict.reason


def test_fields_of_a_later_version_are_ignored() -> None:
    newer = crashed("g2", 40).line() + " mood=good"
    assert verdict_of("g1", (crashed("g1", 50), newer, crashed("g3", 50))).action == "bootstrap"
