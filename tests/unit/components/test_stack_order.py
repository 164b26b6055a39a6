"""Tests the dependencies between the program's resources."""

from itertools import pairwise
from typing import Any

import pytest

from components.galera.turns import batch_ranges
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.fake_world import World
from tests.unit.components.stacks import (
    AUTHORITY,
    BOOTSTRAP,
    CERTIFICATE,
    COMMAND,
    CONFIG,
    COUNTS,
    DATABASE,
    GUARD,
    GUEST,
    INIT,
    NETWORK,
    NODE,
    PASSWORD,
    SECRET,
    SERVICE,
    SETTLED,
    SYNCED,
    TRIED,
    USER,
    Stacks,
    numbered,
)


@pytest.mark.parametrize("count", COUNTS)
def test_nothing_outside_is_touched_before_the_guard_has_judged(stacks: Stacks, count: int) -> None:
    engine = stacks.first(count)
    guard = engine[GUARD, "topology"].urn
    free = {resource.urn for resource in engine.of_type(GUARD, PASSWORD, AUTHORITY, CERTIFICATE)}
    outside = [
        resource for resource in engine.registered.values() if resource.custom and resource.urn not in free
    ]
    assert len(engine.of_type(GUEST)) == count
    assert [resource.name for resource in outside if guard not in engine.before(resource)] == []


@pytest.mark.parametrize("count", COUNTS)
def test_a_member_is_touched_only_after_earlier_batches_are_ready(stacks: Stacks, count: int) -> None:
    engine = stacks.first(count)
    services = numbered(engine, SERVICE, "galera-#")
    checks = numbered(engine, SYNCED, "galera-#-synced")
    assert len(services) == len(checks) == count
    for batch in batch_ranges(count):
        earlier = {check.urn for check in checks[: batch.start]}
        for index in batch:
            # A restart of the engine takes the member with it: it waits its turn like a new spec.
            for restarting in (services[index], engine[COMMAND, f"db-{index + 1}-settings"]):
                assert earlier <= engine.before(restarting), restarting.name


def test_no_member_is_touched_before_its_server_takes_the_configuration(stacks: Stacks) -> None:
    homogeneous = {"database.mode": "homogeneous", "etcd.enabled": True}
    for engine in (stacks.first(3), stacks.deployed(homogeneous)):
        (trial,) = engine.of_type(TRIED)
        services = [service for service in engine.of_type(SERVICE) if "galera" in service.name]
        assert services
        file = engine[CONFIG, "galera-my-cnf"]
        for later in (file, *services, *numbered(engine, COMMAND, "db-#-settings")):
            assert trial.urn in engine.before(later), later.name


def test_the_trial_needs_no_server_but_the_first(stacks: Stacks) -> None:
    engine = stacks.first(3)
    trial = engine[TRIED, "galera-configuration"]
    images = numbered(engine, COMMAND, "db-#-images")
    assert [image.urn in engine.before(trial) for image in images] == [True, False, False]


@pytest.mark.parametrize("count", COUNTS)
def test_a_check_waits_for_everything_that_may_restart_its_member(stacks: Stacks, count: int) -> None:
    engine = stacks.first(count)
    for number, check in enumerate(numbered(engine, SYNCED, "galera-#-synced"), 1):
        service = engine[SERVICE, f"galera-{number}"]
        settings = engine[COMMAND, f"db-{number}-settings"]
        assert settings.urn in engine.before(service)
        assert {service.urn, settings.urn} <= engine.before(check)
        assert {service.urn, settings.urn} <= check.property_dependencies["triggers"]


def test_members_of_one_batch_do_not_wait_for_each_other(stacks: Stacks) -> None:
    engine = stacks.first(5)
    third, fourth = engine[SERVICE, "galera-3"], engine[SERVICE, "galera-4"]
    theirs = {engine[SYNCED, "galera-3-synced"].urn, engine[SYNCED, "galera-4-synced"].urn}
    assert not theirs & engine.before(third)
    assert not theirs & engine.before(fourth)
    assert theirs <= engine.before(engine[SERVICE, "galera-5"])


@pytest.mark.parametrize("count", COUNTS)
def test_members_leave_one_at_a_time_from_the_top(stacks: Stacks, count: int) -> None:
    """What was made after another is deleted before it."""
    services = numbered(stacks.first(count), SERVICE, "galera-#")
    for lower, upper in pairwise(services):
        assert lower.urn in stacks.first(count).before(upper)


@pytest.mark.parametrize(("count", "writer"), [(3, 1), (3, 2), (3, 3), (5, 2), (7, 1)])
def test_whoever_takes_the_writes_is_changed_last(stacks: Stacks, count: int, writer: int) -> None:
    changes = {"servers.count": count, "database.myCnf": "[mysqld]\nwait_timeout=99\n"}
    engine = stacks.deployed(changes, previous=stacks.first(count), world=World(writer=f"galera-{writer}"))
    last = engine[SERVICE, f"galera-{writer}"]
    services, checks = (
        [resource for resource in numbered(engine, type_, names) if f"galera-{writer}" not in resource.name]
        for type_, names in ((SERVICE, "galera-#"), (SYNCED, "galera-#-synced"))
    )
    assert len(services) == len(checks) == count - 1
    assert {check.urn for check in checks} <= engine.before(last)
    for lower, upper in pairwise(services):
        assert lower.urn in engine.before(upper)
        assert last.urn not in engine.before(upper)


@pytest.mark.parametrize(("writer", "absent"), [(1, 3), (1, 2), (2, 1), (3, 3)])
def test_nobody_waits_for_a_member_that_is_gone_permanently(stacks: Stacks, writer: int, absent: int) -> None:
    """Else an upgrade would stop before whoever takes the writes, until there is another server."""
    changes = {"database.absent": [f"galera-{absent}"], "database.myCnf": "[mysqld]\nwait_timeout=99\n"}
    engine = stacks.deployed(changes, previous=stacks.first(3), world=World(writer=f"galera-{writer}"))
    check = engine[SYNCED, f"galera-{absent}-synced"].urn
    services = numbered(engine, SERVICE, "galera-#")
    assert len(services) == 3
    assert not [service.name for service in services if check in engine.before(service)]


@pytest.mark.parametrize("count", COUNTS)
def test_the_bootstrap_follows_the_first_member_and_no_other(stacks: Stacks, count: int) -> None:
    engine = stacks.first(count)
    bootstrap = engine[BOOTSTRAP, "galera-birth"]
    services = [service.urn for service in numbered(engine, SERVICE, "galera-#")]
    assert [urn for urn in services if urn in engine.before(bootstrap)] == services[:1]
    for urn in services[1:]:
        assert bootstrap.urn in engine.before(engine.registered[urn])


@pytest.mark.parametrize("count", COUNTS)
def test_the_bootstrap_looks_only_at_servers_whose_engine_runs(stacks: Stacks, count: int) -> None:
    engine = stacks.first(count)
    bootstrap = engine[BOOTSTRAP, "galera-birth"]
    prepared = numbered(engine, COMMAND, "db-#-preparation")
    assert len(prepared) == len(bootstrap.plain["ssh_of_members"]) == count
    assert [resource.name for resource in prepared if resource.urn not in engine.before(bootstrap)] == []


@pytest.mark.parametrize("count", COUNTS)
def test_what_leaves_leaves_from_the_top(stacks: Stacks, count: int) -> None:
    """Deletion walks the same edges backwards: service, then node, then server."""
    engine = stacks.first(count)
    for number in range(1, count + 1):
        service = engine[SERVICE, f"galera-{number}"]
        node = engine[NODE, f"swarm-db-{number}"]
        assert node.urn in engine.before(service)
        assert engine[GUEST, f"db-{number}"].urn in engine.before(node)
        assert engine[INIT, "swarm-init"].urn in engine.before(node)


def test_every_docker_object_is_made_through_the_first_manager(stacks: Stacks) -> None:
    engine = stacks.first(3)
    provider = engine["pulumi:providers:docker", "docker"]
    objects = engine.of_type(SERVICE, CONFIG, SECRET, NETWORK)
    assert {resource.provider for resource in objects} == {provider.urn}
    assert engine[NODE, "swarm-db-1"].urn in engine.before(provider)
    assert provider.plain["host"] == "ssh://root@10.140.0.10"


def test_a_gcache_of_another_size_reaches_the_members_and_else_they_are_as_before(stacks: Stacks) -> None:
    def member_environment(engine: FakeEngine) -> dict[str, str]:
        task = engine[SERVICE, "galera-1"].plain["taskSpec"]
        environment: dict[str, str] = task["containerSpec"]["env"]
        return environment

    before = member_environment(stacks.first(3))
    assert "GALERA_GCACHE_MB" not in before
    after = stacks.deployed({"database.gcacheMb": 1024}, previous=stacks.first(3))
    del before["GALERA_DEFAULT_GCACHE_MB"]
    assert member_environment(after) == {**before, "GALERA_GCACHE_MB": "1024"}


def test_servers_are_ordered_prepared_and_joined_beside_each_other(stacks: Stacks) -> None:
    engine = stacks.first(3)
    for names, type_ in (("db-#", GUEST), ("db-#-preparation", COMMAND), ("swarm-db-#", NODE)):
        resources = numbered(engine, type_, names)
        together = {resource.urn for resource in resources}
        assert len(together) == 3
        assert not any(together & engine.before(resource) for resource in resources)


def test_no_server_waits_for_the_image_of_another(stacks: Stacks) -> None:
    engine = stacks.first(3)
    images = numbered(engine, COMMAND, "db-#-images")
    first = engine.before(engine[SERVICE, "galera-1"])
    assert [image.urn in first for image in images] == [True, False, False]


def test_engines_without_a_member_are_settled_last_and_one_after_another(stacks: Stacks) -> None:
    engine = stacks.deployed({"servers.count": 5, "database.members": 3})
    fourth, fifth = engine[COMMAND, "db-4-settings"], engine[COMMAND, "db-5-settings"]
    assert engine[SYNCED, "galera-3-synced"].urn in engine.before(fourth)
    assert fourth.urn in engine.before(fifth)
    assert fifth.urn in engine.before(engine[SETTLED, "topology-settled"])


def test_a_topology_is_settled_when_everything_with_a_quorum_is(stacks: Stacks) -> None:
    engine = stacks.first(3)
    last = engine.before(engine[SETTLED, "topology-settled"])
    assert {
        resource.urn for resource in engine.of_type(NODE, SERVICE, SYNCED, BOOTSTRAP, DATABASE, USER)
    } <= last


@pytest.mark.parametrize("changes", [{}, {"database.mode": "homogeneous", "etcd.enabled": True}], ids=str)
def test_the_last_resource_is_asked_before_the_network_or_a_members_service_is_replaced(
    stacks: Stacks, changes: dict[str, Any]
) -> None:
    """The engine asks by the inputs that came from what it replaces; each has to come from that alone."""
    engine = stacks.deployed(changes)
    settled, (network,) = engine[SETTLED, "topology-settled"], engine.of_type(NETWORK)
    assert network.delete_before_replace is True, "else it asks nobody"
    origins = {"network_id": {network.urn}}
    for service, members in settled.plain["members"].items():
        assert members == (3 if changes else 1)
        origins[f"service_id {service}"] = {engine[SERVICE, service].urn}
    assert len(origins) == (2 if changes else 4)
    assert {key: settled.property_dependencies[key] for key in origins} == origins


@pytest.mark.parametrize("count", COUNTS)
def test_every_firewall_admits_a_node_from_before_it_joins_until_it_has_left(
    stacks: Stacks, count: int
) -> None:
    engine = stacks.first(count)
    lists = {resource.urn for resource in engine.of_type("pulumi-python:dynamic/swarm:SwarmPeers")}
    assert len(lists) == count
    assert all(lists <= engine.before(node) for node in engine.of_type(INIT, NODE))
