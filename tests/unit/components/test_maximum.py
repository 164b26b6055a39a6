"""The most that a stack may cost, on its way from the config to the guard."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from providers.softlayer.costs import Moves
from providers.topology import guard
from tests.unit.components.fake_engine import RefusedError
from tests.unit.components.stacks import GUARD, GUEST, Stacks

LIMITED = {"cloud.maxMonthlyCost": 300}


class FakeJudge:
    """Takes note of what it is asked, and lets up to three servers pass."""

    def __init__(self) -> None:
        self.budgets: list[dict[str, Any]] = []

    def __call__(
        self, _cloud: Any, budget: Mapping[str, Any], orders: Sequence[Mapping[str, Any]], _moves: Moves
    ) -> str | None:
        self.budgets.append(dict(budget))
        return "too dear" if len(orders) > 3 else None


@pytest.fixture
def judge(monkeypatch: pytest.MonkeyPatch) -> FakeJudge:
    fake = FakeJudge()
    monkeypatch.setattr(guard, "budget_refusal", fake)
    return fake


def test_without_the_key_nobody_is_asked(tmp_path: Path, judge: FakeJudge) -> None:
    Stacks(tmp_path).first(3)
    assert judge.budgets == []


@pytest.mark.parametrize("preview", [False, True])
def test_a_running_stack_takes_the_key_without_a_change(
    stacks: Stacks, judge: FakeJudge, preview: bool
) -> None:
    first = stacks.first(3)
    after = stacks.deployed(LIMITED, previous=first, preview=preview)
    assert judge.budgets == [{"maximum": 300, "preview": preview}]
    assert set(after.operations.values()) <= {"same", "read"}
    assert after[GUARD, "topology"].checked == first[GUARD, "topology"].checked | {
        "settled": after[GUARD, "topology"].checked["settled"]
    }


@pytest.mark.parametrize("preview", [False, True])
def test_what_is_refused_orders_nothing(stacks: Stacks, judge: FakeJudge, preview: bool) -> None:
    with pytest.raises(RefusedError, match="too dear"):
        stacks.deployed({**LIMITED, "servers.count": 5}, previous=stacks.first(3), preview=preview)
    with pytest.raises(RefusedError, match="too dear"):
        stacks.deployed({**LIMITED, "servers.count": 5}, preview=preview)
    assert len(judge.budgets) == 2


def test_a_new_server_knows_that_the_run_skips_the_guard(stacks: Stacks, judge: FakeJudge) -> None:
    changes = {**LIMITED, "servers.count": 4}
    after = stacks.deployed(changes, previous=stacks.first(3), targets=frozenset({GUEST}))
    assert after[GUEST, "db-4"].plain["unjudged"] is True
    assert after[GUEST, "db-3"].plain["unjudged"] is False
    assert judge.budgets == []
