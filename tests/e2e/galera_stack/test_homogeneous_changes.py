"""Mode `homogeneous` through changes: up to seven members and back, Consul, and members without data volumes.

The tests of this module share one stack and run in order; each leaves all its members Synced.
"""

from collections.abc import Iterator

import pytest

from galera_swarm.settings.model.consul import Consul
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.homogeneous import PATIENCE, deployed, histories, on_manager, stopped
from tests.e2e.ledger import synced
from tests.e2e.register import registered
from tests.e2e.services.agents import DB, names
from tests.e2e.stack import Stack, await_condition
from tests.e2e.witness import sizes_seen_during_up, witnessed

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.timeout(3600),
]


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    directory = tmp_path_factory.mktemp("homogeneous")
    with deployed("homogeneous-changes", directory) as made:
        yield made


@pytest.fixture
def cluster(stack: Stack) -> Cluster:
    found = Cluster.of(stack.outputs())
    found.await_synced(PATIENCE)
    return found


def test_three_members_become_five_with_two_more_servers(stack: Stack, cluster: Cluster) -> None:
    stack.set("servers.count", 5)
    with witnessed(cluster) as witness:
        sizes = sizes_seen_during_up(stack, cluster)
    assert (min(sizes), max(sizes)) == ("3", "5"), "new members may join together, and none leaves"
    grown = Cluster.of(stack.outputs())
    assert synced(grown.endpoints, grown.password)
    assert histories(grown) == {cluster.uuid}
    for member in grown.members:
        assert witness.ledger.lost_on(member.endpoint) == set()
    assert stack.changes() == {}


def test_five_become_seven_by_a_second_service_while_a_change_rolls(stack: Stack, cluster: Cluster) -> None:
    stack.set("database.groups", [{"name": "scale", "servers": ["equal-2", "equal-3"], "port": 3307}])
    stack.set("database.myCnf", "[mariadb]\nslow_query_log_file = rolled.log\n")
    with witnessed(cluster) as witness:
        sizes = sizes_seen_during_up(stack, cluster)
    assert sizes <= {"4", "5", "6", "7"}, "one at a time is away"
    grown = Cluster.of(stack.outputs())
    assert [member.name for member in grown.members[:5]] == [
        f"galera-equal-{number}" for number in range(1, 6)
    ]
    assert [
        (member.name, member.endpoint.port, member.endpoint.client_port) for member in grown.members[5:]
    ] == [
        ("galera-scale-equal-2", 13307, 3307),
        ("galera-scale-equal-3", 13307, 3307),
    ]
    assert synced(grown.endpoints, grown.password)
    assert histories(grown) == {cluster.uuid}
    for member in grown.members:
        assert grown.ask(member, "SELECT @@slow_query_log_file") == [("rolled.log",)]
        assert witness.ledger.lost_on(member.endpoint) == set()
    assert "galera-scale-data" in cluster.on(cluster.members[1], "docker volume ls -q").split()
    assert stack.changes() == {}


def test_members_and_servers_leave_one_by_one_from_the_top(stack: Stack, cluster: Cluster) -> None:
    stack.set("database.groups", [])
    stack.set("servers.count", 3)
    staying = Cluster(members=cluster.members[:3], password=cluster.password, uuid=cluster.uuid)
    with witnessed(staying):
        assert sizes_seen_during_up(stack, staying) == {"7", "6", "5", "4", "3"}
        staying.await_synced(PATIENCE)
    assert set(registered(staying)) == {member.name for member in staying.members}
    assert stack.changes() == {}


def test_one_service_grows_to_seven_members_and_back(stack: Stack, cluster: Cluster) -> None:
    stack.set("servers.count", 7)
    with witnessed(cluster):
        seen = sizes_seen_during_up(stack, cluster)
        assert (min(seen), max(seen)) == ("3", "7")
        Cluster.of(stack.outputs()).await_synced(PATIENCE)
    with witnessed(cluster):
        for count, sizes in ((5, {"7", "6", "5"}), (3, {"5", "4", "3"})):
            stack.set("servers.count", count)
            assert sizes_seen_during_up(stack, cluster) == sizes
        cluster.await_synced(PATIENCE)
    assert stack.changes() == {}


def test_consul_names_equal_members_that_are_synced(stack: Stack, cluster: Cluster) -> None:
    """Its health check is asked on the server's own port, so the service is rolled once."""
    bring_images(Consul().image, timeout=2700)
    stack.set("consul.enabled", True)
    with witnessed(cluster):
        stack.up(timeout=1800)
        cluster.await_synced(PATIENCE)
    everyone = {member.endpoint.host for member in cluster.members}
    asked = sorted(everyone)[0]
    await_condition("every name", lambda: names(asked, DB) == everyone, timeout=120)
    *others, last = cluster.members
    with witnessed(cluster):
        with stopped(cluster, last):
            rest = {member.endpoint.host for member in others}
            await_condition("its leaving", lambda: names(asked, DB) == rest, timeout=120)
        cluster.await_synced(PATIENCE)
    await_condition("its return", lambda: names(asked, DB) == everyone, timeout=PATIENCE)
    assert stack.changes() == {}
    stack.set("consul.enabled", False)
    stack.up(timeout=1800)
    cluster.await_synced(PATIENCE)


def test_members_without_data_volumes(stack: Stack, cluster: Cluster) -> None:
    mounts = "docker service inspect galera -f '{{.Spec.TaskTemplate.ContainerSpec.Mounts}}'"
    assert "/var/lib/mysql" in on_manager(cluster, mounts)
    stack.set("database.storage", "ephemeral")
    with witnessed(cluster):
        stack.up(timeout=1200)
        cluster.await_synced(PATIENCE)
        cluster.kill(cluster.members[-1])
        cluster.await_synced(PATIENCE)
    assert "/var/lib/mysql" not in on_manager(cluster, mounts)
