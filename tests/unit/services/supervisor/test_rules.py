"""When a member that does not answer counts as serving, or as having reserved the role."""

import pytest

from galera_swarm.services.supervisor.member import Member, View
from galera_swarm.services.supervisor.rules import (
    SILENT,
    UNREACHABLE,
    Answer,
    Policy,
    Stage,
    Step,
    choose_step,
    next_answer,
)
from tests.unit.settings.config import WAN_ENVIRONMENT

_WAN_SECONDS = 3 + int(WAN_ENVIRONMENT["GALERA_EXTRA_SILENCE_SECONDS"])


def contends(stage: Stage, *statuses: int, apart: float = 0, silence_seconds: float = 3) -> list[str]:
    """Return whether one older member counts as serving, after each of these answers of its port."""
    member, policy = (
        Member(view=View(older=("old",))),
        Policy(is_enforced=False, silence_seconds=silence_seconds),
    )
    answer, found = None, []
    for status in statuses:
        answer = next_answer(answer, status, apart)
        step = choose_step(stage, member, {("old", "/"): answer}, policy)
        found.append("serves" if step is Step.YIELD else "not")
    return found


@pytest.mark.parametrize(
    ("answers", "serves"),
    [
        ([200], ["serves"]),
        ([203], ["serves"]),
        ([503], ["not"]),
        ([404], ["not"]),
        ([UNREACHABLE], ["serves"]),
        ([UNREACHABLE, UNREACHABLE], ["serves", "not"]),
        ([UNREACHABLE, 200, UNREACHABLE], ["serves", "serves", "serves"]),
        ([SILENT], ["serves"]),
        ([SILENT, 200, 503, 200], ["serves", "serves", "not", "serves"]),
    ],
)
def test_an_older_member_serves_until_it_declines_or_is_unreachable_twice(
    answers: list[int], serves: list[str]
) -> None:
    assert contends(Stage.FOLLOWER, *answers) == serves


@pytest.mark.parametrize(
    ("answer", "serves"), [(200, "serves"), (SILENT, "not"), (UNREACHABLE, "not"), (404, "not"), (503, "not")]
)
def test_the_writer_yields_only_when_an_older_member_answers_200(answer: int, serves: str) -> None:
    assert contends(Stage.WRITER, answer) == [serves]


def test_an_older_member_that_hangs_for_long_does_not_serve() -> None:
    assert contends(Stage.FOLLOWER, SILENT, SILENT, apart=10) == ["serves", "not"]


@pytest.mark.parametrize(("seconds", "serves"), [(3, "not"), (_WAN_SECONDS, "serves")])
def test_across_datacenters_a_hanging_writer_is_waited_for_as_long_as_galera_waits(
    seconds: int, serves: str
) -> None:
    assert contends(Stage.FOLLOWER, SILENT, SILENT, apart=5, silence_seconds=seconds)[-1] == serves


@pytest.mark.parametrize("status", [SILENT, UNREACHABLE])
@pytest.mark.parametrize(
    ("silent", "is_enforced", "step"),
    [
        ("old", True, Step.STAND),
        ("young", True, Step.WAIT),
        ("old", False, Step.CLAIM),
        ("young", False, Step.CLAIM),
    ],
)
def test_a_single_writer_needs_an_answer_from_every_member(
    status: int, silent: str, step: Step, *, is_enforced: bool
) -> None:
    answers = {
        ("old", "/"): Answer(503),
        ("old", "/reserved"): Answer(202),
        ("young", "/reserved"): Answer(202),
    }
    answers[silent, "/reserved"] = Answer(status, misses=99, silent_seconds=99)
    member = Member(view=View(("old",), ("young",)))
    assert choose_step(Stage.RESERVED, member, answers, Policy(is_enforced=is_enforced)) is step
