"""Tests when a preview asks for prices, and what for."""

from pathlib import Path
from typing import Any

import pulumi
import pytest

from components import offer
from components.last_outputs import LastOutputs
from components.server_plan import server_identity
from components.stack import deploy
from providers.softlayer.costs import Moves
from providers.topology import TopologyArgs
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.stacks import Stacks


class FakeCloud:
    """Notes what is asked about, and answers with one line for each."""

    def __init__(self) -> None:
        self.asked: list[tuple[list[str], Moves]] = []

    def __call__(
        self, guests: Any, moves: Any, *, maximum: int | None, username: str, api_key: str
    ) -> list[str]:
        assert (maximum, username, api_key) == (None, "sandbox", "sandbox-key")
        self.asked.append(([guest.fqdn for guest in guests], moves))
        return [f"{guest.hostname}: dear" for guest in guests]


@pytest.mark.parametrize(
    ("changes", "replaced", "resized"),
    [
        ({}, set(), set()),
        ({"servers.overrides.db-2.datacenter": "tor04"}, {"db-2"}, set()),
        ({"servers.cpus": 4}, set(), {"db-1", "db-2", "db-3"}),
    ],
)
@pytest.mark.parametrize("preview", [False, True])
@pytest.mark.parametrize("deployed_before", [False, True])
def test_a_preview_shows_what_would_be_ordered_and_an_up_does_not(
    stacks: Stacks,
    monkeypatch: pytest.MonkeyPatch,
    changes: dict[str, Any],
    replaced: set[str],
    resized: set[str],
    preview: bool,
    deployed_before: bool,
) -> None:
    cloud, logged = FakeCloud(), list[str]()
    monkeypatch.setattr(offer, "offer", cloud)
    monkeypatch.setattr(pulumi.log, "info", lambda line: logged.append(line))
    before: FakeEngine | None = stacks.first(3) if deployed_before else None
    settings = stacks.settings(changes)

    def program() -> None:
        topology = TopologyArgs(
            servers=[server_identity(server) for server in settings.servers], managers=3, members=[]
        )
        offer.show_offer(settings, topology, LastOutputs(settings))

    run(program, previous=before, preview=preview)
    names = [f"db-{number}.sandbox.test" for number in (1, 2, 3)]
    there = frozenset((f"db-{number}", "sandbox.test") for number in (1, 2, 3))
    moves = Moves(names=there, replaced=frozenset(replaced), resized=frozenset(resized))
    assert cloud.asked == ([(names, moves if deployed_before else Moves())] if preview else [])
    assert logged == ([f"db-{number}: dear" for number in (1, 2, 3)] if preview else [])


def test_deploy_passes_its_plan_to_the_callback(tmp_path: Path) -> None:
    settings = Stacks(tmp_path).settings()
    offers = []
    run(lambda: deploy(settings, on_plan=lambda *what: offers.append(what)))
    ((seen, topology, deployed),) = offers
    assert seen is settings
    assert [server["name"] for server in topology.servers] == ["db-1", "db-2", "db-3"]
    assert isinstance(deployed, pulumi.StackReference)
