"""The virtual IP: its settings, what it changes in a stack, and how the servers' views are judged."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from components.host.virtual_ip import VirtualIpPlan, keepalived_config
from galera_swarm.settings import Settings, parse
from galera_swarm.settings.stack_file import read
from providers.load_balancer.virtual_ip import View, broken, unfit
from tests.unit.components.stacks import CERTIFICATE, ROOT, SERVICE, Stacks, numbered
from tests.unit.settings.config import spoil

VIRTUAL_IP = "pulumi-python:dynamic/load-balancer:VirtualIp"
ADDRESS = "10.0.0.100"
BACKUP = View(configured=True, running=True, answer="open")
HOLDER = replace(BACKUP, holds=True)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"loadBalancer.virtualIp": "10.0.0.100/24"}, "without a prefix length"),
        ({"loadBalancer.virtualIp": "fd00::1"}, "one IPv4 address"),
        ({"loadBalancer.virtualIp": "8.8.8.8"}, "private network"),
        ({"loadBalancer.virtualIp": "127.0.0.2"}, "private network"),
        ({"loadBalancer.virtualIp": "172.16.100.7"}, "is in network.subnet"),
        ({"servers.overrides": {"db-3": {"datacenter": "mon01"}}}, "between datacenters"),
    ],
)
def test_an_address_that_cannot_work_is_refused(
    changes: dict[str, Any], expected: str, tmp_path: Path
) -> None:
    given = {"loadBalancer.enabled": True, "loadBalancer.virtualIp": ADDRESS, **changes}
    parsed = parse(spoil(given, read(ROOT / "Pulumi.dev.yaml")), "dev", tmp_path)
    assert not isinstance(parsed, Settings)
    assert expected in str(parsed)


def test_it_joins_the_certificate_and_restarts_no_member(stacks: Stacks) -> None:
    before = stacks.deployed({"loadBalancer": {"enabled": True}})
    after = stacks.deployed({"loadBalancer": {"enabled": True, "virtualIp": ADDRESS}}, previous=before)
    assert not before.of_type(VIRTUAL_IP)
    assert ADDRESS in after[CERTIFICATE, "galera-certificate"].plain["addresses"]
    assert {service.operation for service in numbered(after, SERVICE, "galera-#")} == {"same"}
    (address,) = after.of_type(VIRTUAL_IP)
    assert {service.urn for service in numbered(after, SERVICE, "load-balancer-#")} <= after.before(address)


@pytest.mark.parametrize("count", [1, 3, 50])
def test_every_server_has_its_own_priority_and_names_all_others(count: int) -> None:
    ips = [f"10.0.1.{number}" for number in range(1, count + 1)]
    plan = VirtualIpPlan(address=ADDRESS, private_ips=ips, health_port=8404)
    words = [keepalived_config(plan, own).split() for own in ips]
    priorities = {int(arguments[arguments.index("priority") + 1]) for arguments in words}
    assert len(priorities) == count
    assert priorities <= {*range(1, 255)}
    assert all([arguments.count(ip) for ip in ips] == [count > 1] * count for arguments in words)


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        (View(), View(), []),
        (View(answer="open"), HOLDER, []),
        (View(isolated="wg0"), View(), ["wg0 is a routed link"]),
        (View(routed=True), View(), ["through a router"]),
        (View(answer="closed"), View(answer="closed"), ["another host already answers"]),
        (View(holds=True, answer="open"), View(answer="open"), ["one of its own addresses"]),
    ],
)
def test_what_shows_before_keepalived_runs(first: View, second: View, expected: list[str]) -> None:
    faults = list(unfit({"db-1": first, "db-2": second}, ADDRESS))
    assert all(text in fault.text for text, fault in zip(expected, faults, strict=True))


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        (HOLDER, BACKUP, []),
        (HOLDER, HOLDER, ["at the same time"]),
        (HOLDER, replace(BACKUP, running=False), ["not running"]),
        (HOLDER, View(answer="open"), ["not set up"]),
        (HOLDER, replace(BACKUP, answer=""), ["does not reach"]),
        (replace(BACKUP, answer=""), replace(BACKUP, answer=""), ["no server holds"]),
    ],
)
def test_what_shows_afterwards(first: View, second: View, expected: list[str]) -> None:
    faults = list(broken({"db-1": first, "db-2": second}, ADDRESS))
    assert all(text in fault.text for text, fault in zip(expected, faults, strict=True))
