"""A security group's life against the sandbox: created once, its rules changed in place, and removed."""

import json
from typing import Any

import pytest
import SoftLayer

from providers.softlayer.errors import RefusedError
from providers.softlayer.security_group_provider import SecurityGroupProvider
from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import MARK, guest_props, guests, quick
from tests.contract.stock import place, ready

EGRESS = {"direction": "egress"}


def ingress(port: float) -> dict[str, Any]:
    """Return a rule that opens a port to everybody."""
    return {"direction": "ingress", "protocol": "tcp", "portRangeMin": port, "portRangeMax": port}


def props(cloud: RunningCloud, *rules: dict[str, Any]) -> dict[str, Any]:
    """Return a group's inputs after `check`."""
    given = {
        "endpoint": cloud.url,
        "group_name": "stack",
        "mark": MARK,
        "rules": [*rules] or [ingress(22.0), EGRESS],
    }
    checked = SecurityGroupProvider().check({}, given)
    assert checked.failures == []
    return checked.inputs


def open_ports(client: SoftLayer.API.BaseClient, group: str) -> set[int]:
    """Return the ports that the cloud says are open."""
    rules = SoftLayer.NetworkManager(client).list_securitygroup_rules(int(group))
    return {rule["portRangeMin"] for rule in rules if rule.get("portRangeMin") is not None}


def test_made_read_changed_and_removed(cloud: RunningCloud, client: SoftLayer.API.BaseClient) -> None:
    provider = quick(SecurityGroupProvider)
    created = provider.create(props(cloud))
    read = provider.read(created.id, created.outs)
    assert read.inputs == props(cloud)
    assert provider.diff(created.id, read.outs, props(cloud)).changes is False
    other = props(cloud, ingress(22.0), ingress(6446.0), EGRESS)
    assert provider.diff(created.id, read.outs, other).replaces == []
    updated = provider.update(created.id, read.outs, other)
    assert open_ports(client, created.id) == {22, 6446}
    provider.update(created.id, updated.outs, props(cloud))
    assert open_ports(client, created.id) == {22}
    provider.delete(created.id, created.outs)
    provider.delete(created.id, created.outs)
    assert provider.read(created.id, created.outs).id == ""


def test_a_rule_removed_by_hand_is_seen_and_restored(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient
) -> None:
    provider = quick(SecurityGroupProvider)
    created = provider.create(props(cloud))
    manager = SoftLayer.NetworkManager(client)
    manager.remove_securitygroup_rules(
        int(created.id), [r["id"] for r in manager.list_securitygroup_rules(created.id)]
    )
    read = provider.read(created.id, created.outs)
    assert provider.diff(created.id, read.outs, props(cloud)).changes is True
    provider.update(created.id, read.outs, props(cloud))
    assert open_ports(client, created.id) == {22}


@pytest.mark.parametrize(
    "rules",
    [
        [],
        [EGRESS],
        [ingress(23.0)],
        [{**ingress(22.0), "remoteIp": "192.0.2.0/24"}],
        [{**ingress(22.0), "ethertype": "IPv6"}],
        [{**ingress(22.0), "direction": "egress"}],
    ],
    ids=str,
)
def test_rules_that_shut_the_program_out_are_refused(rules: list[dict[str, Any]]) -> None:
    given = {
        "endpoint": "https://api.softlayer.com/xmlrpc/v3.1",
        "group_name": "stack",
        "mark": MARK,
        "rules": rules,
    }
    (failure,) = SecurityGroupProvider().check({}, given).failures
    assert "locked out" in failure.reason


FAULTS: list[dict[str, Any]] = [
    {"method": "createObject", "kind": "drop", "when": "after"},
    {"method": "createObject", "kind": "drop", "when": "before"},
    {"method": "addRules", "kind": "drop", "when": "after"},
    {"method": "addRules", "kind": "rate-limit", "times": 2},
]


@pytest.mark.parametrize("script", FAULTS, ids=[json.dumps(script) for script in FAULTS])
def test_made_once_whatever_fails(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, script: dict[str, Any]
) -> None:
    cloud.fault(**script)
    created = quick(SecurityGroupProvider).create(props(cloud))
    assert [group["id"] for group in SoftLayer.NetworkManager(client).list_securitygroups()] == [
        int(created.id)
    ]
    assert open_ports(client, created.id) == {22}


def test_a_server_is_ordered_with_it_and_another_gets_it_in_place(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, capsys: pytest.CaptureFixture[str]
) -> None:
    group = quick(SecurityGroupProvider).create(props(cloud))
    guarded = {"security_group_id": float(group.id)}
    provider = guests()
    provider.create(guest_props(cloud, hostname="db-1", **guarded))
    assert cloud.call_count("Network_SecurityGroup", "attachNetworkComponents") == 0
    open_ = provider.create(guest_props(cloud, hostname="db-2"))
    wanted = guest_props(cloud, hostname="db-2", **guarded)
    outs = {key: value for key, value in open_.outs.items() if value is not None}
    assert provider.diff(open_.id, outs, wanted).replaces == []
    updated = provider.update(open_.id, outs, wanted)
    assert "next reboot" in capsys.readouterr().err
    read = provider.read(open_.id, updated.outs)
    assert provider.diff(open_.id, read.outs, wanted).changes is False
    mask = "mask[networkComponentBindings[networkComponent[port,guest[hostname]]]]"
    bound = client.call("Network_SecurityGroup", "getObject", id=int(group.id), mask=mask)[
        "networkComponentBindings"
    ]
    seen = [
        (binding["networkComponent"]["guest"]["hostname"], binding["networkComponent"]["port"])
        for binding in bound
    ]
    assert seen == [("db-1", 1), ("db-2", 1)]


def test_it_leaves_the_stacks_servers_and_nobody_elses(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient
) -> None:
    provider = quick(SecurityGroupProvider)
    group = provider.create(props(cloud))
    guests().create(guest_props(cloud, security_group_id=float(group.id)))
    other = place(client, "web")
    ready(client, other)
    manager = SoftLayer.NetworkManager(client)
    manager.attach_securitygroup_component(int(group.id), other * 2 + 1)
    with pytest.raises(RefusedError, match="web\\.example\\.com also uses it"):
        provider.delete(group.id, group.outs)
    manager.detach_securitygroup_component(int(group.id), other * 2 + 1)
    provider.delete(group.id, group.outs)
    assert manager.list_securitygroups() == []
