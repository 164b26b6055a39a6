"""Reverting a failed change: services that restart for it are waited for, as in any other change."""

import copy
from typing import Any

import pytest

from tests.unit.components.fake_engine import FakeEngine, Registration
from tests.unit.components.stacks import REVISIONS, SERVICE, SETTLED, Stacks, touched

EVERYTHING: dict[str, Any] = {
    "servers.memoryMb": 8192,
    "etcd.enabled": True,
    "consul.enabled": True,
    "loadBalancer.enabled": True,
    "wordpress.enabled": True,
    "wordpress.adminEmail": "a@example.org",
    "wordpress.uploads.kind": "volume",
    "aerospike.enabled": True,
    "aerospike.namespaces": [{"name": "test", "sizeMb": 512}],
}
#: Another spec of every service, another setting of the engines, another shape of a server.
CHANGES: dict[str, Any] = {
    "database.image": "mariadb:11.4",
    "etcd.image": "quay.io/coreos/etcd:v3.6.7",
    "consul.image": "hashicorp/consul:2.1.9",
    "loadBalancer.image": "haproxy:2.8",
    "wordpress.image": "wordpress:7.2",
    "aerospike.image": "aerospike/aerospike-server:8.9",
    "host.logMaxFiles": 9,
    "servers.overrides.db-2.memoryMb": 16384,
}


@pytest.fixture(scope="module")
def before(stacks: Stacks) -> FakeEngine:
    return stacks.deployed(EVERYTHING)


def is_check(resource: Registration) -> bool:
    """Return whether it is one of our readiness checks, which run again after a trigger has changed."""
    return (
        resource.type.startswith("pulumi-python:")
        and "triggers" in resource.plain
        and "Leeway" not in resource.type
    )


def failed(before: FakeEngine, changed: FakeEngine) -> FakeEngine:
    """Return what the engine remembers when everything was changed and no readiness check succeeded."""
    state = copy.copy(changed)
    state.shown = before.shown
    state.registered = {
        urn: before.registered[urn] if is_check(resource) or resource.type == SETTLED else resource
        for urn, resource in changed.registered.items()
    }
    return state


def test_every_trigger_that_a_failed_change_pulled_is_pulled_again_by_its_way_back(
    stacks: Stacks, before: FakeEngine
) -> None:
    changed = stacks.deployed({**EVERYTHING, **CHANGES}, previous=before)
    back = stacks.deployed(EVERYTHING, previous=failed(before, changed))
    pulled = 0
    for resource in filter(is_check, before.registered.values()):
        ways = [run.registered[resource.urn].plain["triggers"] for run in (before, changed, back)]
        for was, wanted, now in zip(*ways, strict=True):
            assert (was == wanted) is (was == now), resource.name
            pulled += was != wanted
    assert pulled > len(before.of_type(SERVICE))


def test_a_revision_is_written_down_before_its_service_is_touched(before: FakeEngine) -> None:
    for service in before.of_type(SERVICE):
        assert before[REVISIONS, f"{service.name}-revisions"].urn in before.before(service)


def test_a_stack_from_before_revisions_is_given_them_and_nothing_else_changes(
    stacks: Stacks, before: FakeEngine
) -> None:
    older = copy.copy(before)
    older.registered = {
        urn: resource for urn, resource in older.registered.items() if resource.type != REVISIONS
    }
    after = stacks.deployed(EVERYTHING, previous=older, preview=True)
    assert {what.split(" ")[0]: how for what, how in touched(after).items()} == {REVISIONS: "create"}


def test_how_many_tasks_follow_from_the_places_is_no_revision(stacks: Stacks, before: FakeEngine) -> None:
    """After a refresh it is another number than the one that the first run began with."""
    equal = stacks.deployed({"database.mode": "homogeneous", "etcd.enabled": True})
    assert set(equal[REVISIONS, "galera-revisions"].plain["now"]) == {"spec"}
    assert set(before[REVISIONS, "wordpress-revisions"].plain["now"]) == {"spec", "replicas"}
