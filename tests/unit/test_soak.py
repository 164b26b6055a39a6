"""The soak's verdicts: each kind of damage is found, and what may go either way is not."""

from dataclasses import replace
from pathlib import Path

import pytest

from tests.faults.soak.journal import PAIRS, Journal, Plan, Result
from tests.faults.soak.record import Contents, Record, balances


@pytest.fixture
def record(tmp_path: Path) -> Record:
    """Write N runs in second 10 N. The record is read back from its file, as by a resumed run."""
    first = Record(tmp_path / "writes")
    for kind, outcome in [
        ("transfer", "acknowledged"),
        ("large", "acknowledged"),
        ("ddl", "acknowledged"),
        ("row", "refused"),
        ("row", "unknown"),
    ]:
        write = first.begin(kind)
        write.begun, write.ended = 10 * write.number + 0.1, 10 * write.number + 0.2
        first.end(write, outcome)
    return Record(tmp_path / "writes")


def holding(*numbers: int) -> Contents:
    return Contents(frozenset({1, 2, *numbers}), balances([1]), frozenset({2}))


@pytest.mark.parametrize(
    ("held", "fault"),
    [
        (holding(3), ""),
        (holding(3, 5), ""),
        (holding(), "lacks 1 committed writes: ddl 3"),
        (holding(3, 4), "has 1 writes that it must not have: row 4"),
        (holding(3, 6), "has writes that no client sent"),
        (
            replace(holding(3), balances=balances([1, 1])),
            "has balances that do not follow from its transfers",
        ),
        (replace(holding(3), totals=frozenset({0, 2})), "has part of a large transaction"),
    ],
)
def test_a_member_is_compared_with_the_record(record: Record, held: Contents, fault: str) -> None:
    assert "".join(record.faults_of_member(held)) == fault


@pytest.mark.parametrize(("before", "after"), [(holding(3), holding(3, 5)), (holding(3, 5), holding(3))])
def test_an_unanswered_write_may_not_come_or_go_later(
    record: Record, before: Contents, after: Contents
) -> None:
    record.settle(before)
    assert record.faults_of_member(after)
    assert not record.faults_of_member(before)
    assert record.faults_of_restore(after, 2**32)
    assert not record.faults_of_restore(before, 2**32)


@pytest.mark.parametrize(
    ("second", "right", "wrong"), [(29, holding(), holding(3)), (30, holding(3), holding())]
)
def test_a_restore_ends_with_its_second(
    record: Record, second: int, right: Contents, wrong: Contents
) -> None:
    assert not record.faults_of_restore(right, second)
    assert record.faults_of_restore(wrong, second)


def test_resumed_runs_reach_every_pair_and_repeat_one_whose_fault_came_too_late(tmp_path: Path) -> None:
    names = []
    while (journal := Journal(tmp_path / "rounds")).open_pairs():
        plan = journal.next_plan()
        assert Plan.named(plan.name) == plan
        journal.add(Result(plan.name, "commit", hit=bool(names)))
        names.append((plan.activity, plan.fault))
    assert sorted(names) == sorted([*PAIRS, names[0]])
