"""A SQL port becomes public only after the members require TLS, and one that is public stays so."""

import re
from typing import Any

import pytest

from galera_swarm.cli.operations.lifecycle.up import HELD_PORTS
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.redeploy import again
from tests.unit.components.stacks import COMMAND, SYNCED, Stacks, touched

GROUP = "pulumi-python:dynamic/softlayer:SecurityGroup"
DEMAND = "pulumi-python:dynamic/galera:TlsDemand"
PRIVATE: dict[str, Any] = {"servers.securityGroup": True}
PUBLIC: dict[str, Any] = {
    **PRIVATE,
    "loadBalancer.public": ["writer"],
    "host.publicPorts": [{"port": 443}, {"port": 6447, "sources": ["192.0.2.0/24"]}],
}
ALL = {443, 6446, 6447}


def opened(engine: FakeEngine) -> set[int]:
    """Return the public ports besides SSH, on which the security group and a firewall must agree."""
    (group,) = engine.of_type(GROUP)
    ports = {int(rule["portRangeMin"]) for rule in group.plain["rules"] if rule.get("protocol") == "tcp"}
    lines = re.findall(
        r"(?m)^public_(?:ports|sources)=.*", engine[COMMAND, "db-1-preparation"].plain["stdin"]
    )
    assert {port for port in ALL if str(port) in str(lines)} == ports - {22}
    return ports - {22}


@pytest.mark.parametrize("is_new", [True, False])
def test_the_port_opens_in_the_run_after_the_demand(stacks: Stacks, is_new: bool) -> None:
    first = again(stacks, None if is_new else again(stacks, None, PRIVATE), PUBLIC)
    assert (opened(first), len(first.of_type(DEMAND))) == ({443}, 3)
    assert first.outputs[HELD_PORTS] == [6446, 6447]
    second = again(stacks, first, PUBLIC)
    assert opened(second) == ALL
    assert HELD_PORTS not in second.outputs
    assert not [what for what in touched(second) if what.startswith("docker:")]
    assert touched(again(stacks, second, PUBLIC)) == {}


def test_a_port_that_was_open_without_tls_is_not_closed_meanwhile(stacks: Stacks) -> None:
    before = again(stacks, None, {**PUBLIC, "database.tls.clients": "optional"})
    after = again(stacks, before, {**PUBLIC, "database.tls.clients": "required"})
    assert opened(before) == opened(after) == ALL


def test_members_that_require_tls_need_no_second_run(stacks: Stacks) -> None:
    required = {"database.tls.clients": "required"}
    assert opened(again(stacks, again(stacks, None, PRIVATE | required), PUBLIC | required)) == ALL


def test_the_demand_reaches_a_new_server_without_waiting_for_its_member(stacks: Stacks) -> None:
    public = again(stacks, again(stacks, None, PUBLIC), PUBLIC)
    grown = again(stacks, public, {**PUBLIC, "servers.count": 5})
    assert opened(grown) == ALL
    assert grown[SYNCED, "galera-4-synced"].urn not in grown.before(grown[DEMAND, "galera-tls-demand-db-4"])
