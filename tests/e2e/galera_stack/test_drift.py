"""Drift: changes made by hand, bypassing the program, and differences that only a plugin sees."""

from typing import Any

import pytest

from tests.e2e.cluster import Cluster
from tests.e2e.stack import Stack
from tests.e2e.witness import watched, witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]


def recorded_otherwise(resource: dict[str, Any]) -> None:
    """Edit the state so that the docker plugin sees a difference in the network."""
    if resource["type"] == "docker:index/network:Network":
        resource["outputs"]["attachable"] = not resource["outputs"]["attachable"]


def test_a_network_that_the_plugin_would_replace_ends_the_run_before_a_member_is_touched(
    stack: Stack, cluster: Cluster
) -> None:
    before = cluster.containers()
    stack.edit_state(recorded_otherwise)
    for command in (("preview",), ("up", "--yes"), ("up", "--yes", "--skip-preview")):
        refused = stack.run(*command, check=False)
        output = refused.stdout + refused.stderr
        assert refused.returncode != 0, output
        assert "the overlay network would be replaced, and all 3 Galera members on it" in output
        assert cluster.containers() == before
    assert cluster.synced()
    stack.run("refresh", "--yes", "--skip-preview")
    assert stack.changes() == {}


def test_a_network_that_was_recorded_before_its_allocation_stays(stack: Stack, cluster: Cluster) -> None:
    def unallocated(resource: dict[str, Any]) -> None:
        if resource["type"] == "docker:index/network:Network":
            resource["outputs"] |= {"driver": "", "ipamDriver": "", "options": {}}
            del resource["replacementTrigger"]  # as in a state of 0.5.0

    stack.edit_state(unallocated)
    assert stack.changes() == {}


def test_a_server_that_would_pass_the_maximum_is_not_ordered(stack: Stack, cluster: Cluster) -> None:
    before = stack.outputs()["servers"]
    stack.set("cloud.maxMonthlyCost", 300)
    stack.set("servers.count", 4)
    refused = stack.run("up", "--yes", "--skip-preview", check=False)
    assert refused.returncode != 0
    assert "cloud.maxMonthlyCost allows 300; nothing was ordered" in refused.stdout + refused.stderr
    stack.set("servers.count", 3)
    assert stack.changes() == {}, "a stack that stays as it is may cost what it costs"
    assert stack.outputs()["servers"] == before
    stack.set("cloud.maxMonthlyCost", None)


@pytest.mark.long
def test_a_change_by_hand_is_repaired_one_member_after_another(stack: Stack, cluster: Cluster) -> None:
    first = cluster.members[0]
    for member in cluster.members:
        cluster.on(first, f"docker service update --detach --env-add BY_HAND=1 {member.name}")
        cluster.await_fallen()
        cluster.await_synced(timeout=600)
    # The readiness checks are not refreshed, so only Pulumi's own step shows them the restart.
    stack.run("refresh", "--yes", "--skip-preview", "--target", "**service:Service::*")
    planned = {urn.split("::")[-1] for urns in stack.changes().values() for urn in urns}
    assert {f"{member.name}-synced" for member in cluster.members} <= planned
    with witnessed(cluster) as witness, watched(witness.ledger) as watch:
        stack.up()
    assert watch.most_away <= 1, "the quorum of three can lose one"
    for member in cluster.members:
        inspected = "docker service inspect --format '{{json .Spec.TaskTemplate}}'"
        assert "BY_HAND" not in cluster.on(first, f"{inspected} {member.name}")
    assert stack.changes() == {}
    stack.run("refresh", "--yes", "--skip-preview")
    assert stack.changes() == {}
