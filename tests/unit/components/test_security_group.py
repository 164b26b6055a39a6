"""A stack's security group: it opens the firewall's ports, and is added and removed without a new server."""

import pytest

from tests.unit.components.stacks import COMMAND, GUEST, Stacks, touched

GROUP = "pulumi-python:dynamic/softlayer:SecurityGroup"
ASKED = {"servers.securityGroup": True}


def open_ports(stacks: Stacks, **changes: object) -> list[int]:
    """Return the TCP ports that a stack's group lets everybody reach."""
    (group,) = stacks.deployed({**ASKED, **changes}).of_type(GROUP)
    rules = group.plain["rules"]
    return sorted(int(rule["portRangeMin"]) for rule in rules if rule.get("protocol") == "tcp")


def test_nobody_gets_a_group_who_did_not_ask(stacks: Stacks) -> None:
    engine = stacks.first(3)
    assert engine.of_type(GROUP) == []
    assert "security_group_id" not in engine[GUEST, "db-1"].plain


def test_ssh_is_the_only_port_until_a_setting_opens_another(stacks: Stacks) -> None:
    assert open_ports(stacks) == [22]
    balancer = {"loadBalancer.enabled": True, "loadBalancer.public": ["writer"]}
    assert open_ports(stacks, **balancer) == [22, 6446]
    assert open_ports(stacks, **balancer, **{"host.firewall": False}) == [22, 6446]


def test_listed_sources_restrict_a_port_whichever_key_opens_it(stacks: Stacks) -> None:
    sources = ["192.0.2.0/24", "198.51.100.7/32"]
    keys = {"loadBalancer.enabled": True, "loadBalancer.public": ["reader"]}
    keys["host.publicPorts"] = [{"port": 443}, {"port": 6447, "sources": sources}]
    (group,) = stacks.deployed(ASKED | keys).of_type(GROUP)
    tcp = [rule for rule in group.plain["rules"] if rule.get("protocol") == "tcp"]
    opened = {(rule["portRangeMin"], rule.get("remoteIp")) for rule in tcp}
    assert opened == {(22, None), (443, None), (6447, sources[0]), (6447, sources[1])}


@pytest.mark.parametrize("preview", [False, True])
def test_nothing_is_changed_the_next_time(stacks: Stacks, preview: bool) -> None:
    again = stacks.deployed(ASKED, previous=stacks.deployed(ASKED), preview=preview)
    assert touched(again) == {}


@pytest.mark.parametrize("preview", [False, True])
def test_running_servers_get_it_in_place_and_nothing_restarts(stacks: Stacks, preview: bool) -> None:
    before = stacks.first(3)
    after = stacks.deployed(ASKED, previous=before, preview=preview)
    assert [guest.operation for guest in after.of_type(GUEST)] == ["update"] * 3
    assert {after.operations[f"{command.type} {command.name}"] for command in before.of_type(COMMAND)} == {
        "same"
    }
