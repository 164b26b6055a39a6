"""The program recognises the members that it has deployed itself as recent enough for the next run."""

from typing import Any

import pytest

from galera_swarm.settings.default_tls import member_containers
from galera_swarm.settings.deployed import deployed_resources
from galera_swarm.settings.oldest_release import refusal
from tests.unit.components.fake_engine import run
from tests.unit.components.stacks import Stacks


@pytest.mark.parametrize("changes", [{}, {"database.mode": "homogeneous", "etcd.enabled": True}])
@pytest.mark.parametrize("removed", [(), ("capAdds",), ("mounts",), ("capAdds", "mounts")])
def test_either_mark_is_enough(stacks: Stacks, changes: dict[str, Any], removed: tuple[str, ...]) -> None:
    state: list[dict[str, Any]] = []
    deployed = stacks.deployed(changes)
    run(lambda: state.extend(deployed_resources()), previous=deployed)
    container: Any = next(member_containers(state))
    for key in removed:
        del container[key]
    assert bool(refusal(state)) == (len(removed) == 2)
