"""The structure of the cases of an election, and the members that most of them use."""

import re
from dataclasses import dataclass

from tests.unit.services.supervisor.election.tables import Answer, verdict_of

ALL = ("g1", "g2", "g3")


@dataclass(frozen=True, kw_only=True)
class Case:
    name: str
    answers: tuple[Answer | str, ...]
    verdict: str
    me: str = "g1"
    absent: tuple[str, ...] = ()
    has_waited: bool = False
    messages: tuple[str, ...] = ()
    winner: str = ""
    voters: frozenset[str] = frozenset()
    discard: str = ""


def crashed(member: str, seqno: int, **more: object) -> Answer:
    """Return a member that crashed after the view of all three at seqno 10."""
    return Answer(member=member, seqno=seqno, view=ALL, view_seqno=10).but(**more)


def blank(member: str, **more: object) -> Answer:
    return Answer(member=member, data="none").but(**more)


def null(member: str, **more: object) -> Answer:
    return crashed(member, 0, data="null").but(**more)


def primary(member: str, **more: object) -> Answer:
    return Answer(member=member, phase="primary", data="unknown", view=("g2", "g3"), view_seqno=10).but(
        **more
    )


def check(case: Case) -> None:
    """Asserts that the verdict is the case's, and has the required fields."""
    verdict = verdict_of(case.me, case.answers, case.absent, has_waited=case.has_waited)
    assert verdict.action == case.verdict, verdict
    assert re.fullmatch("[a-z]+(-[a-z]+)*", verdict.code), verdict
    for text in case.messages:
        assert text in verdict.reason, verdict
    if case.winner:
        assert verdict.winner == case.winner
    if case.voters:
        assert set(verdict.voters) == case.voters
    if case.discard:
        assert verdict.discard == case.discard
    if case.verdict in {"park", "wait"}:
        assert verdict.until, "a member that waits says what it waits for"
