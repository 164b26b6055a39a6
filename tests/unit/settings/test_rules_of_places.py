"""Checks of where a server may be put, and of what the cloud may take back."""

from pathlib import Path
from typing import Any

import pytest

from tests.unit.settings.config import MISSING, assert_refused, problems_of, sound, spoil

FOUR = {"servers.count": 4, "database.members": 3}
REFUSED: list[tuple[dict[str, Any], str, str]] = [
    ({"servers.fallbackDatacenters": ["Toronto"]}, "servers.fallbackDatacenters[0]", "short name"),
    ({"servers.fallbackDatacenters": ["dal05"]}, "servers.fallbackDatacenters[0]", "closed"),
    (
        {"servers.fallbackDatacenters": ["tor04"], "servers.privateVlan": 7},
        "servers.fallbackDatacenters",
        "privateVlan",
    ),
    (
        {"servers.fallbackDatacenters": ["tor04"], "servers.spread": True},
        "servers.fallbackDatacenters",
        "spread",
    ),
    (
        {"servers.securityGroup": True, "servers.privateOnly": True, "cloud.sshOver": "private"},
        "servers.securityGroup",
        "privateOnly",
    ),
    ({"servers.privateSubnet": 5}, "servers.privateSubnet", "privateVlan"),
    ({"servers.dedicatedHost": 5, "servers.flavor": "B1_2X4X25"}, "servers.dedicatedHost", "cpus"),
    ({"servers.transient": True}, "servers.transient", "db-1, db-2, db-3"),
    (
        {**FOUR, "servers.overrides": {"db-2": {"transient": True}}},
        "servers.overrides.db-2.transient",
        "db-2",
    ),
    (
        {**FOUR, "servers.billing": "monthly", "servers.overrides": {"db-4": {"transient": True}}},
        "servers.overrides.db-4.transient",
        "hourly",
    ),
]


@pytest.mark.parametrize(("changes", "key", "words"), REFUSED, ids=[str(case[0]) for case in REFUSED])
def test_refused(changes: dict[str, Any], key: str, words: str, tmp_path: Path) -> None:
    assert_refused(changes, key, words, tmp_path)


def test_a_worker_without_a_member_may_be_transient() -> None:
    settings = sound(spoil({**FOUR, "servers.overrides": {"db-4": {"transient": True}}}))
    assert [server.transient for server in settings.servers] == [False, False, False, True]


def test_subnets_and_hosts_may_be_a_servers_own() -> None:
    own = {"privateVlan": 7, "privateSubnet": 70, "dedicatedHost": 9}
    settings = sound(spoil({"servers.overrides": {"db-2": own}}))
    assert [server.private_subnet for server in settings.servers] == [None, 70, None]
    assert [server.dedicated_host for server in settings.servers] == [None, 9, None]


SPREAD = {"servers.spread": True}
GROUPS: list[tuple[dict[str, Any], list[str | None]]] = [
    ({"servers.spread": False}, [None] * 6),
    (SPREAD, [*["tor01-1"] * 4, *["tor01-2"] * 2]),
    (
        {**SPREAD, "servers.overrides": {"db-2": {"datacenter": "tor04"}}},
        ["tor01-1", "tor04-1", "tor01-1", "tor01-1", "tor01-2", "tor01-2"],
    ),
    (
        {**SPREAD, "servers.overrides": {"db-1": {"placementGroup": 7}, "db-2": {"dedicatedHost": 8}}},
        [None, None, "tor01-1", "tor01-1", "tor01-2", "tor01-2"],
    ),
    (
        {**SPREAD, "database.members": 3, "servers.overrides": {"db-6": {"transient": True}}},
        [*["tor01-1"] * 4, "tor01-2", None],
    ),
    (
        {**SPREAD, "servers.privateVlan": 5, "servers.overrides": {"db-1": {"spread": False}}},
        [None, *["tor01-vlan5-1"] * 3, *["tor01-vlan5-2"] * 2],
    ),
]


@pytest.mark.parametrize(("changes", "groups"), GROUPS, ids=[str(case[0]) for case in GROUPS])
def test_a_servers_group_follows_from_its_own_place_alone(
    changes: dict[str, Any], groups: list[str | None]
) -> None:
    settings = sound(spoil({"servers.count": 6, **changes}))
    assert [server.spread_group for server in settings.servers] == groups


@pytest.mark.parametrize("count", [1, 2, 3, 4, 5, 6, 7, 9, 13, 99])
@pytest.mark.parametrize("places", [["tor01"], ["tor01", "tor04"]], ids=len)
def test_no_host_carries_a_majority_of_servers_that_are_all_kept_apart(count: int, places: list[str]) -> None:
    several = {"servers.datacenter": MISSING, "servers.datacenters": places, "servers.count": count}
    assert not [
        problem for problem in problems_of(spoil({**several, **SPREAD})) if problem.key == "servers.spread"
    ]


def test_a_partly_spread_stack_is_warned_of_the_other_servers() -> None:
    own = {"db-1": {"spread": True}}
    (problem,) = sound(spoil({"servers.spread": False, "servers.overrides": own})).warnings
    assert (problem.key, problem.is_warning) == ("servers.spread", True)
    assert "db-1, db-2, db-3" in problem.text


SANDBOX = {"cloud.endpoint": "http://127.0.0.1:18080/xmlrpc/v3.1"}


@pytest.mark.parametrize(
    ("changes", "deployed", "in_groups"),
    [
        pytest.param({}, {}, "123", id="new"),
        pytest.param({"servers.spread": False}, {}, "", id="switched off"),
        pytest.param({"servers.fallbackDatacenters": ["tor04"]}, {}, "", id="may move"),
        pytest.param(SANDBOX, {}, "", id="sandbox"),
        pytest.param({}, {"db-1": False, "db-2": False}, "", id="runs without"),
        pytest.param({}, {"db-1": True, "db-2": True}, "123", id="runs with"),
        pytest.param(
            {"servers.overrides.db-1.spread": True}, {"db-1": True, "db-2": False}, "1", id="one has moved"
        ),
        pytest.param(
            {"servers.overrides.db-1.spread": False}, {"db-1": False, "db-2": True}, "23", id="one stays out"
        ),
    ],
)
def test_a_new_stack_is_spread_and_a_running_one_stays_as_it_is(
    changes: dict[str, Any], deployed: dict[str, bool], in_groups: str
) -> None:
    servers = sound(spoil(changes), in_group=deployed).servers
    assert "".join(str(server.number) for server in servers if server.spread_group) == in_groups
