"""Tests which data a reboot would delete, according to a fake state."""

import base64
import json
from unittest.mock import Mock

import pytest

from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.operations.drill.plan import plan
from galera_swarm.cli.operations.last_copy import volatile_data
from galera_swarm.cli.operations.repair.restarts import Restarts
from galera_swarm.cli.operations.repair.services import plan_services
from galera_swarm.settings.default_tls import _LABEL
from galera_swarm.settings.last_copy import judge_restart
from tests.unit.cli.operations.drill_outputs import MEMBER, outputs


def is_reverted(service: str, fake_stack: Mock, shown: dict) -> bool:
    """Return whether `up` repairs a service whose image was changed by hand; if not, it must report why."""
    recorded = {"taskSpec": {"containerSpec": {"image": "declared"}}}
    declared = Declared(services={service: 1}, definitions={service: recorded}, urns={service: ["urn"]})
    spec = {"Mode": {}, "TaskTemplate": {"ContainerSpec": {"Image": "by hand"}}}
    live = {service: {"Spec": spec, "PreviousSpec": spec}}
    found = plan_services(declared, live, Restarts(fake_stack, shown, live))
    assert ("could delete" in "".join(found.faults)) != bool(found.repairs)
    return bool(found.repairs)


@pytest.mark.parametrize(
    ("storage", "copies", "is_lost"), [("memory", 1, True), ("memory", 2, False), ("device", 1, False)]
)
def test_namespaces_are_read_from_the_deployed_files(storage, copies, is_lost) -> None:
    conf = f"namespace a {{\n replication-factor {copies}\n storage-engine {storage} {{ data-size 9M }}\n}}"
    data = {"plaintext": json.dumps(base64.b64encode(conf.encode()).decode())}
    file = {"type": "docker:index/secret:Secret", "urn": "urn::node-1-conf", "inputs": {"data": data}}
    shown = outputs(aerospike={"nodes": [{"node": f"node-{n}", "server": f"db-{n}"} for n in (1, 2)]})
    fake_stack = Mock(resources=lambda **_: [file])
    data = volatile_data(fake_stack, shown)
    assert bool(judge_restart(data, ["db-1"]).lost) == is_lost
    assert bool(judge_restart(data, ["db-1", "db-2"]).lost) == (storage == "memory")
    assert not judge_restart(data, ["db-3"], unchecked=["aerospike"]).lost
    assert is_reverted("node-1", fake_stack, shown) != is_lost
    assert is_reverted("galera-1", fake_stack, shown)


@pytest.mark.parametrize(
    ("storage", "members", "is_lost"),
    [("ephemeral", 1, True), ("ephemeral", 2, False), ("persistent", 1, False)],
)
def test_a_single_ephemeral_member_is_an_only_copy(storage, members, is_lost) -> None:
    spec = {
        "labels": [{"label": _LABEL}],
        "taskSpec": {"containerSpec": {"env": {"GALERA_STORAGE": storage}}},
    }
    fake_stack = Mock(resources=lambda: [{"type": "docker:index/service:Service", "outputs": spec}])
    shown = outputs(members)
    assert bool(judge_restart(volatile_data(fake_stack, shown), ["db-1"]).lost) == is_lost
    (service,) = hosts(shown)["db-1"].members.values()
    assert is_reverted(service, fake_stack, shown) != is_lost
    assert is_reverted("load-balancer-1", fake_stack, shown)


def test_a_drill_does_not_reboot_the_only_copy() -> None:
    found = plan(outputs(), [MEMBER], safe=False, only_copy="namespace a")
    assert [step.name for step in found if step.skipped] == ["reboot"]
