"""Formats the result of `galera-swarm drill`, a test with injected failures, as a table or as JSON."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.terminal.layout import Part, Table

PASSED, SLOW, SKIPPED, INCOMPLETE, FAILED = "passed", "slow", "skipped", "incomplete", "failed"


@dataclass(frozen=True, kw_only=True)
class Outcome:
    """The outcome of one step.

    rows: the acknowledged rows that were checked. lost: those that any member lacks.

    pause, target: the longest write pause and its limit, in seconds. None means that it was not measured.
    """

    step: str
    result: str
    detail: str
    pause: float | None = None
    target: float | None = None
    rows: int | None = None
    lost: int | None = None


def exit_status(outcomes: Sequence[Outcome]) -> int:
    """Return 2 if the stack has failed a step, 1 if a step proved nothing, otherwise 0."""
    results = {outcome.result for outcome in outcomes}
    return 2 if FAILED in results else int(INCOMPLETE in results)


def document(stack: str, outcomes: Sequence[Outcome]) -> dict[str, Any]:
    """Return the document for `--json`."""
    steps = [
        {
            "name": outcome.step,
            "result": outcome.result,
            "pauseSeconds": outcome.pause,
            "targetSeconds": outcome.target,
            "rows": outcome.rows,
            "lostRows": outcome.lost,
            "detail": outcome.detail,
        }
        for outcome in outcomes
    ]
    return {"format": 1, "stack": stack, "passed": exit_status(outcomes) == 0, "steps": steps}


def screen(outcomes: Sequence[Outcome]) -> list[Part]:
    """Return a line for each step, and the verdict.

    A drill cannot be printed again, so no column is optional.
    """
    table = Table(
        "STEP", "RESULT", "WRITE PAUSE", "TARGET", "ROWS LOST", "TARGET", "DETAIL", wrapped="DETAIL"
    )
    for outcome in outcomes:
        table.add_row(
            outcome.step,
            outcome.result,
            "-" if outcome.pause is None else f"{outcome.pause:.1f} s",
            "-" if outcome.target is None else f"{outcome.target:.0f} s",
            "-" if outcome.lost is None else f"{outcome.lost} of {outcome.rows}",
            "-" if outcome.result == SKIPPED else "0",
            printable(outcome.detail),
        )
    results = [outcome.result for outcome in outcomes]
    counts = ", ".join(f"{results.count(result)} {result}" for result in dict.fromkeys(results))
    verdict = ("No row was lost, and the stack recovered", "THE DRILL IS INCOMPLETE", "THE DRILL FAILED")
    return [table, "", f"{verdict[exit_status(outcomes)]}. Steps: {counts}."]
