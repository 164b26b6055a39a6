"""Ports, and rules and receivers of the user's own: tried first, and what members have to do with it."""

from copy import copy
from typing import Any

import pytest

from tests.unit.components.stacks import (
    COMMAND,
    SERVICE,
    TRIED_PORTS,
    TRIED_RECEIVERS,
    TRIED_RULES,
    Stacks,
    numbered,
    touched,
)

WITH_WORDS: dict[str, Any] = {
    "monitoring.enabled": True,
    "monitoring.rules": "groups: [{name: own, rules: [{record: one, expr: vector(1)}]}]",
    "monitoring.alerts.webhook": "https://example.com/key",
}


@pytest.mark.parametrize("mode", [{}, {"database.mode": "homogeneous", "etcd.enabled": True}], ids=str)
def test_ports_rules_and_receivers_are_tried_before_any_member_is_touched(
    stacks: Stacks, mode: dict[str, Any]
) -> None:
    """Also where the one server carries no member: its engine's settings come after the members."""
    placed = {"servers.count": 4, "database.members": 3, "monitoring.server": "db-4"}
    engine = stacks.deployed({**WITH_WORDS, **placed, **mode})
    tried = [
        engine[TRIED_PORTS, "monitoring-ports"],
        engine[TRIED_RULES, "monitoring-rules"],
        engine[TRIED_RECEIVERS, "monitoring-tried-receivers"],
    ]
    services = [service for service in engine.of_type(SERVICE) if service.name.startswith("galera")]
    assert services
    for touching in (*services, *(engine[COMMAND, f"db-{n}-settings"] for n in (1, 2, 3))):
        assert {resource.urn for resource in tried} <= engine.before(touching), touching.name
    prepared = numbered(engine, COMMAND, "db-#-preparation")
    for resource in tried[::2]:
        assert [each.urn in engine.before(resource) for each in prepared] == [False, False, False, True]


def test_the_ports_of_all_that_is_on_are_tried_where_it_will_run(stacks: Stacks) -> None:
    more = {"servers.count": 3, "monitoring.grafana.enabled": True, "monitoring.port": 9191}
    tried = stacks.deployed({**WITH_WORDS, **more})[TRIED_PORTS, "monitoring-ports"].plain
    assert (tried["server"], tried["ports"]) == (
        "db-3",
        {"monitoring.port": 9191, "monitoring.alerts.port": 9093, "monitoring.grafana.port": 3000},
    )


def test_what_was_tried_as_a_part_of_monitoring_is_not_tried_again(stacks: Stacks) -> None:
    before = copy(stacks.deployed(WITH_WORDS))
    component, tried = "galera-swarm:monitoring:Monitoring$", "pulumi-python:dynamic/monitoring:TriedR"
    before.registered = {
        urn.replace(f"::{tried}", f"::{component}{tried}"): resource
        for urn, resource in before.registered.items()
    }
    assert len([urn for urn in before.registered if f"{component}{tried}" in urn]) == 2
    assert touched(stacks.deployed(WITH_WORDS, previous=before)) == {}
