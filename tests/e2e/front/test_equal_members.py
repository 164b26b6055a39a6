"""Load balancers in front of members in mode `homogeneous`, which the swarm itself updates one at a time."""

from collections.abc import Iterator
from typing import Any

import pytest

from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.balancer_clients import balancer_ports, lose_the_writer, print_result, writers
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.homogeneous import deployed
from tests.e2e.ledger import Ledger, ask, client_ports
from tests.e2e.stack import Stack, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

_WHO = "SELECT @@wsrep_node_name"


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    bring_images(LoadBalancer().image)
    directory = tmp_path_factory.mktemp("equal-front")
    balancers = {"enabled": True, "readerBalance": "leastconn"}
    with deployed("equal-front", directory, "172.16.107.0/24", loadBalancer=balancers) as made:
        yield made


@pytest.fixture
def outputs(stack: Stack) -> dict[str, Any]:
    return stack.outputs()


def test_the_writes_go_to_one_member_and_the_reads_to_the_others(
    stack: Stack, outputs: dict[str, Any]
) -> None:
    await_condition("one writer", lambda: len(writers(outputs)) == 1, timeout=60)
    names = {member.name for member in Cluster.of(outputs).members}
    asked = [
        ask(balancer_ports(outputs, "reader")[0], outputs["databaseRootPassword"], _WHO) for _ in range(9)
    ]
    assert {str(rows[0][0]) for rows in asked} == names - writers(outputs)
    assert stack.changes() == {}


def test_a_killed_writer_is_followed_by_the_next_oldest(outputs: dict[str, Any]) -> None:
    lose_the_writer(outputs)


def test_a_rolling_update_by_the_swarm_refuses_no_write(stack: Stack, outputs: dict[str, Any]) -> None:
    cluster, password = Cluster.of(outputs), outputs["databaseRootPassword"]
    stack.set("database.myCnf", "[mariadb]\nslow_query_log_file = rolled.log\n")
    with Ledger(balancer_ports(outputs, "writer"), password, name="rolled", pings=True) as ledger:
        await_condition("a hundred rows", lambda: len(ledger.acknowledged) >= 100, timeout=60)
        stack.up(timeout=1200)
    print_result("rolled by the swarm", ledger)
    assert ledger.refusals == []
    assert cluster.synced()
    for endpoint in cluster.endpoints:
        assert ask(endpoint, password, "SELECT @@slow_query_log_file") == [("rolled.log",)]
        assert ledger.lost_on(endpoint) == set()


def test_the_members_change_to_several_writers_and_back(stack: Stack) -> None:
    for value, read_only in (("all", [0, 0, 0]), ("one", [0, 1, 1])):
        stack.set("database.writers", value)
        stack.up(timeout=1200)
        outputs = stack.outputs()
        cluster = Cluster.of(outputs)
        found = [cluster.ask(member, "SELECT @@read_only")[0][0] for member in cluster.members]
        assert sorted(found) == read_only
        for port in client_ports(outputs):
            with Ledger([port], cluster.password, name=f"with_{value}") as ledger:
                ledger.await_writes()
        assert stack.changes() == {}
