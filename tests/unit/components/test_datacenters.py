"""The settings of members and load balancers in several datacenters, and which changes restart them."""

from collections.abc import Mapping
from typing import Any

import pytest

from components.stack import deploy
from galera_swarm.settings import Settings, datacenters, parse
from galera_swarm.settings.deployed import deployed_resources
from galera_swarm.settings.stack_file import read
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.stacks import CONFIG, ROOT, SERVICE, Stacks, touched
from tests.unit.settings.config import NUMBERS, THREE, WAN_ENVIRONMENT, spoil

SEVERAL: dict[str, Any] = {"servers.datacenter": None, "servers.datacenters": THREE}
HOMOGENEOUS = {**SEVERAL, "database.mode": "homogeneous", "etcd.enabled": True}
ALL = {f"{kind}-{n}" for kind in ("galera", "load-balancer") for n in (1, 2, 3)}


def environment(engine: FakeEngine, service: str) -> dict[str, str]:
    return dict(engine[SERVICE, service].plain["taskSpec"]["containerSpec"].get("env") or {})


def restarted(engine: FakeEngine) -> set[str]:
    return {
        service.name for service in engine.of_type(SERVICE) if service.operation not in ("same", "create")
    }


def again(stacks: Stacks, before: FakeEngine, changes: Mapping[str, Any]) -> tuple[FakeEngine, list[str]]:
    """Return a deployment that reads the state first, as the program does, and the keys that it warns of."""
    raw, warned = spoil({"servers.count": 3, **changes}, read(ROOT / "Pulumi.dev.yaml")), list[str]()

    def program() -> None:
        settings = parse(raw, "dev", stacks.root, unaware=datacenters.runs_unaware(deployed_resources()))
        assert isinstance(settings, Settings), settings
        warned.extend(warning.key for warning in settings.warnings)
        deploy(settings)

    return run(program, previous=before), warned


def test_members_and_load_balancers_get_their_servers_segment(stacks: Stacks) -> None:
    engine, plain = stacks.deployed(SEVERAL), stacks.first()
    for n, name in enumerate(THREE, 1):
        segment = {"GALERA_SEGMENT": str(NUMBERS[name])}
        assert environment(engine, f"galera-{n}") == environment(plain, f"galera-{n}") | segment | {
            **WAN_ENVIRONMENT
        }
        assert environment(engine, f"load-balancer-{n}") == segment


def test_one_datacenter_gets_none_of_it(stacks: Stacks) -> None:
    engine = stacks.first()
    for service in ALL:
        assert "GALERA_SEGMENT" not in environment(engine, service)
        assert "send_window" not in environment(engine, service).get("GALERA_PROVIDER_OPTIONS", "")
    assert [config.name for config in engine.of_type(CONFIG) if "nearby" in config.name] == []


def test_homogeneous_members_get_it_by_their_host_name(stacks: Stacks) -> None:
    assert environment(stacks.deployed(HOMOGENEOUS), "galera")["GALERA_SEGMENT"] == (
        '{{if eq .Node.Hostname "db-1" "db-4" "db-7"}}25'
        '{{else if eq .Node.Hostname "db-2" "db-5" "db-8"}}48'
        '{{else if eq .Node.Hostname "db-3" "db-6"}}94'
        "{{else}}0{{end}}"
    )


@pytest.mark.parametrize(
    ("before", "change"),
    [
        (SEVERAL, {"servers.count": 5}),
        (SEVERAL, {"servers.count": 4, "servers.overrides": {"db-4": {"datacenter": "ams03"}}}),
        (HOMOGENEOUS, {"servers.count": 5}),
    ],
    ids=["more servers", "another datacenter", "homogeneous"],
)
def test_growth_restarts_nothing(stacks: Stacks, before: dict[str, Any], change: dict[str, Any]) -> None:
    assert restarted(again(stacks, stacks.deployed(before), before | change)[0]) & {*ALL, "galera"} == set()


def test_a_stack_without_segments_keeps_that_until_configured(stacks: Stacks) -> None:
    before = stacks.deployed({**SEVERAL, "database.datacenterAware": False})
    kept, warned = again(stacks, before, SEVERAL)
    assert touched(kept) == {}
    assert "database.datacenterAware" not in warned
    changed, _ = again(stacks, before, {**SEVERAL, "database.datacenterAware": True})
    assert restarted(changed) == ALL
    assert touched(again(stacks, changed, SEVERAL)[0]) == {}


def test_members_without_segments_wait_as_long_for_a_silent_peer(stacks: Stacks) -> None:
    def timeouts(changes: Mapping[str, Any]) -> set[str]:
        found = environment(stacks.deployed(changes), "galera-1")
        options = {option for option in found["GALERA_PROVIDER_OPTIONS"].split(";") if "timeout" in option}
        return options | {f"{name}={value}" for name, value in found.items() if "_EXTRA_" in name}

    assert timeouts({**SEVERAL, "database.datacenterAware": False}) == timeouts(SEVERAL) != set()


@pytest.mark.parametrize("detection", ["tolerant", "fast"])
def test_growth_into_a_second_datacenter_restarts_nothing_and_warns_only_of_fast_detection(
    stacks: Stacks, detection: str
) -> None:
    one = {"database.failureDetection": detection}
    more = {**one, "servers.count": 4, "servers.overrides": {"db-4": {"datacenter": "mon01"}}}
    after, warned = again(stacks, stacks.deployed(one), more)
    assert restarted(after) == set()
    assert ("database.failureDetection" in warned) == (detection == "fast")
    assert "database.datacenterAware" not in warned
    assert "database.failureDetection" not in again(stacks, stacks.deployed(one), one)[1]
