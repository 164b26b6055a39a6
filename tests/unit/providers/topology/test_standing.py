"""The veto when Pulumi probes the dependents of a resource that it is about to replace."""

from typing import Any

import pytest
from pulumi.runtime.rpc import UNKNOWN

from providers.topology import TopologySettledProvider
from providers.topology.standing import TakenAwayError, standing
from tests.unit.providers.topology.declared import declared


def recorded(*services: str, carrying: int = 1) -> dict[str, Any]:
    """Return the inputs in the state after a deployment."""
    inputs = {
        "record": {"topology": declared("a" * len(services)), "attempt": "1"},
        **standing("n1", {name: f"id of {name}" for name in services}, dict.fromkeys(services, carrying)),
    }
    checked = TopologySettledProvider().check({}, {**inputs, "__provider": "x"})
    assert checked.failures == []
    return checked.inputs


def probe(state: dict[str, Any], *forgotten: str) -> None:
    """Return Pulumi's probe: the recorded inputs without `check`, with unknown IDs of replaced resources."""
    news = state | dict.fromkeys(forgotten, UNKNOWN)
    assert news.keys() == state.keys()
    assert TopologySettledProvider().diff("settled", state, news).replaces == []


THREE = recorded("galera-1", "galera-2", "galera-3")
FIVE = recorded(*(f"galera-{number}" for number in range(1, 6)))
SHARED = recorded("galera", carrying=3)


@pytest.mark.parametrize(
    ("state", "forgotten", "words"),
    [
        (THREE, ["network_id"], "the overlay network would be replaced, and all 3 Galera members"),
        (recorded("galera-1"), ["network_id"], "all 1 Galera members"),
        (THREE, ["network_id", "service_id galera-1"], "the overlay network would be replaced"),
        (
            THREE,
            ["service_id galera-3", "service_id galera-1"],
            "galera-1, galera-3 would be replaced, and 2 of",
        ),
        (FIVE, [f"service_id galera-{number}" for number in (1, 2, 3)], "3 of 5 Galera members"),
        (SHARED, ["service_id galera"], "galera would be replaced, and 3 of 3 Galera members"),
    ],
)
def test_a_replacement_that_costs_the_quorum_is_refused(
    state: dict[str, Any], forgotten: list[str], words: str
) -> None:
    with pytest.raises(TakenAwayError, match=words) as refused:
        probe(state, *forgotten)
    assert "`galera-swarm refresh`" in str(refused.value)


@pytest.mark.parametrize(
    ("state", "forgotten"),
    [
        (THREE, ["service_id galera-2"]),
        (FIVE, ["service_id galera-2", "service_id galera-3"]),
        (recorded("galera-1"), ["service_id galera-1"]),
        (recorded("galera-1", "galera-2"), ["service_id galera-2"]),
        (THREE, ["record"]),
    ],
)
def test_a_replacement_within_the_quorum_passes(state: dict[str, Any], forgotten: list[str]) -> None:
    probe(state, *forgotten)


def test_a_declaration_may_hold_unknown_ids_of_new_resources() -> None:
    """A preview after the network was removed by hand, and the services with it."""
    provider = TopologySettledProvider()
    news = THREE | {key: UNKNOWN for key in THREE if "_id" in key}
    checked = provider.check(THREE, news)
    assert provider.diff("settled", THREE, checked.inputs).changes is False


def test_a_refresh_loses_none_of_the_ids() -> None:
    read = TopologySettledProvider().read("settled", {**THREE, "__provider": "x"})
    assert read.inputs == read.outs == THREE


def test_a_removed_service_is_dropped_from_the_state() -> None:
    outs = TopologySettledProvider().update("settled", FIVE, THREE).outs
    assert outs == THREE


def test_an_older_state_without_ids_changes_nothing() -> None:
    old = {"record": THREE["record"]}
    assert TopologySettledProvider().diff("settled", old, THREE).changes is False
