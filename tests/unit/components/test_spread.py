"""Servers on different physical hosts: the placement groups of a stack, and what asking for them changes."""

import pytest

from tests.unit.components.fake_engine import RefusedError
from tests.unit.components.stacks import GUEST, Stacks, touched

GROUP = "pulumi-python:dynamic/softlayer:PlacementGroup"
SPREAD = {"servers.count": 5, "servers.spread": True}


def test_the_sandbox_has_no_groups_by_default(stacks: Stacks) -> None:
    engine = stacks.first(3)
    assert engine.of_type(GROUP) == []
    assert not {"spread_group", "placement_group_id"} & {*engine[GUEST, "db-1"].plain}


def test_four_servers_in_a_row_share_a_group(stacks: Stacks) -> None:
    engine = stacks.deployed(SPREAD)
    groups = {group.name: group for group in engine.of_type(GROUP)}
    assert [*groups] == ["placement-group-tor01-1", "placement-group-tor01-2"]
    placed = [guest.plain["placement_group_id"] for guest in engine.of_type(GUEST)]
    first, second = (group.outputs["group_id"] for group in groups.values())
    assert placed == [first, first, first, first, second]


def test_a_group_is_taken_away_after_its_servers(stacks: Stacks) -> None:
    engine = stacks.deployed(SPREAD)
    groups = [group.urn for group in engine.of_type(GROUP)]
    made_of = [guest.property_dependencies["placement_group_id"] for guest in engine.of_type(GUEST)]
    assert made_of == [{groups[0]}] * 4 + [{groups[1]}]


@pytest.mark.parametrize("preview", [False, True])
def test_nothing_is_changed_the_next_time(stacks: Stacks, preview: bool) -> None:
    again = stacks.deployed(SPREAD, previous=stacks.deployed(SPREAD), preview=preview)
    assert touched(again) == {}


@pytest.mark.parametrize("preview", [False, True])
def test_all_servers_of_a_running_stack_are_not_exchanged_for_it(stacks: Stacks, preview: bool) -> None:
    with pytest.raises(RefusedError, match=r"db-1, db-2"):
        stacks.deployed({"servers.spread": True}, previous=stacks.first(3), preview=preview)


@pytest.mark.parametrize("preview", [False, True])
def test_one_server_at_a_time_is_ordered_again_into_its_group(stacks: Stacks, preview: bool) -> None:
    after = stacks.deployed(
        {"servers.overrides.db-2.spread": True}, previous=stacks.first(3), preview=preview
    )
    assert [guest.operation for guest in after.of_type(GUEST)] == ["same", "replace", "same"]
