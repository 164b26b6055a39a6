"""Servers are lost permanently: cancelled behind the program's back, with everything on them.

The first is the hardest to lose, since Pulumi reaches the swarm through it. Recovery follows the runbooks.
"""

import pytest

from tests.e2e.cloud import cancel_by_hand, guests, on_node, ordered
from tests.e2e.cluster import Cluster
from tests.e2e.stack import Stack, await_condition
from tests.e2e.witness import witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

LOST = "spine-1"


def test_the_first_server_is_lost_permanently_and_another_takes_its_place(stack: Stack) -> None:
    stack.up()
    before, orders = stack.outputs(), ordered("spine-")
    cluster = Cluster.of(before)
    staying = Cluster(members=cluster.members[1:], password=cluster.password, uuid=cluster.uuid)
    since = {member.name: _started(member.hostname) for member in staying.members}
    with witnessed(staying) as witness:
        cancel_by_hand(before["servers"][0]["id"])
        await_condition("the end of the server", lambda: LOST not in guests("spine-"), timeout=120)
        witness.await_writes()
        stack.run("refresh", "--yes", "--skip-preview", "--target", f"**VirtualGuest::{LOST}")
        stack.up(timeout=1200)
    print(f"first server lost: {witness.longest_pause_seconds:.1f} s without a write")
    now = Cluster.of(stack.outputs())
    assert now.synced()
    assert now.uuid == cluster.uuid
    for member in now.members:
        assert witness.ledger.lost_on(member.endpoint) == set()
    assert {member.name: _started(member.hostname) for member in staying.members} == since
    assert guests("spine-") == ["spine-1", "spine-2", "spine-3"]
    assert ordered("spine-") == {**orders, LOST: orders[LOST] + 1}
    nodes = on_node("spine-2", "docker node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'")
    assert sorted(line.split()[:2] for line in nodes.splitlines()) == [
        [f"spine-{number}", "Ready"] for number in (1, 2, 3)
    ]
    assert stack.changes() == {}


def test_two_of_three_servers_are_replaced_around_the_survivor(stack: Stack) -> None:
    before = stack.outputs()
    cluster, (*lost, kept) = Cluster.of(before), before["servers"]
    survivor = cluster.members[-1]
    cluster.ask(survivor, "CREATE OR REPLACE TABLE demo.survived (n INT PRIMARY KEY)")
    for server in lost:
        cancel_by_hand(server["id"])
    await_condition("the end of two servers", lambda: guests("spine-") == [kept["hostname"]], timeout=120)
    await_condition(
        "the loss of the quorum", lambda: cluster.status(survivor).get("wsrep_cluster_size") == "1", 90
    )
    assert "1 servers reachable" in stack.make("status").stdout
    promoted = stack.make("promote", "YES=1")
    assert promoted.returncode == 0 or "the quorum is not lost" in promoted.stderr  # if they left in turn
    cluster.ask(survivor, "INSERT INTO demo.survived VALUES (1)")

    on_node(kept["hostname"], f"docker swarm init --force-new-cluster --advertise-addr {kept['privateIp']}")
    on_node(kept["hostname"], "service docker restart")
    Cluster(members=cluster.members[-1:], password=cluster.password, uuid=cluster.uuid).await_synced(300)
    targets = [f"--target=**VirtualGuest::{server['hostname']}" for server in lost]
    stack.run("refresh", "--yes", "--skip-preview", *targets)
    stack.up(timeout=1200)

    now = Cluster.of(stack.outputs())
    assert (now.synced(), now.uuid) == (True, cluster.uuid)
    assert [now.ask(member, "SELECT n FROM demo.survived") for member in now.members] == [[(1,)]] * 3
    now.await_managers()
    assert stack.changes() == {}


def _started(hostname: str) -> str:
    """Return when the member's container on a server was started."""
    return on_node(
        hostname,
        "docker inspect --format '{{.State.StartedAt}}' $(docker ps -q --filter name=galera-)",
    )
