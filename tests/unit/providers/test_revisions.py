"""Revisions: the value itself at first, and never a former one again."""

from itertools import pairwise
from typing import Any

from hypothesis import given
from hypothesis import strategies as st
from pulumi.runtime.rpc import UNKNOWN

from providers.revisions import RevisionsProvider

PROVIDER = RevisionsProvider()


def checked(before: dict[str, Any], now: dict[str, Any]) -> dict[str, Any]:
    return PROVIDER.check(before, {"now": now, "revisions": None, "__provider": "x"}).inputs


def test_the_first_revision_is_the_value_itself() -> None:
    """So a stack from before revisions sees no change in its triggers."""
    assert checked({}, {"spec": "a", "replicas": 3})["revisions"] == {"spec": "a", "replicas": 3}


@given(st.lists(st.sampled_from("ab"), min_size=2, max_size=8))
def test_exactly_the_changes_give_a_new_revision(values: list[str]) -> None:
    inputs: dict[str, Any] = {}
    seen: list[Any] = []
    for value in values:
        inputs = checked(inputs, {"spec": value, "other": 1.0})
        seen.append(inputs["revisions"]["spec"])
        assert inputs["revisions"]["other"] == 1
    for at, (before, after) in enumerate(pairwise(values)):
        assert (seen[at + 1] in seen[: at + 1]) is (before == after)


def test_an_unknown_value_gives_no_revision() -> None:
    known = checked({}, {"spec": "a"})
    later = checked(known, {"spec": UNKNOWN})
    assert later.get("revisions") is None
    assert PROVIDER.diff("id", known, later).changes is True
