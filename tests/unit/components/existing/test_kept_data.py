"""The order in which members start from the data that `down` has kept."""

from itertools import pairwise

import pytest

from tests.unit.components.existing.fake_servers import listed
from tests.unit.components.existing.project import Project
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.fake_world import World
from tests.unit.components.stacks import SERVICE, SYNCED, numbered, touched


def waits(engine: FakeEngine) -> list[bool]:
    """Return for each member after the first whether it starts only when the one before it is Synced."""
    return [
        engine[SYNCED, f"{earlier.name}-synced"].urn in engine.before(later)
        for earlier, later in pairwise(numbered(engine, SERVICE, "galera-#"))
    ]


@pytest.mark.parametrize("needs_peers", [False, True])
def test_members_start_together_only_if_the_first_needs_them(project: Project, *, needs_peers: bool) -> None:
    project.world = World(needs_peers=needs_peers)
    project.up(listed(1, 2, 3), preview=True)
    assert waits(project.up(listed(1, 2, 3))) == [not needs_peers] * 2


def test_later_runs_take_turns_again(project: Project) -> None:
    project.world = World(needs_peers=True)
    project.up(listed(1, 2, 3))
    assert touched(project.up(listed(1, 2, 3), preview=True)) == {}
    assert waits(project.up(listed(1, 2, 3, 4), database={"slowLog": True})) == [True] * 3


def test_members_that_outlived_an_interrupted_down_take_turns(project: Project) -> None:
    project.world = World(needs_peers=True)
    first = project.up(listed(1, 2, 3))
    for check in first.of_type(SYNCED):
        del first.registered[check.urn]
    assert waits(project.up(listed(1, 2, 3), database={"slowLog": True})) == [True] * 2
