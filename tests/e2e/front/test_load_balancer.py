"""The load balancer under a client that writes without pause: its writer, faults, rolling changes."""

import base64
import re
import urllib.error
import urllib.request
from typing import Any

import pytest

from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.balancer_clients import (
    REFUSED_LIMIT_SECONDS,
    balancer_ports,
    behind,
    lose_the_writer,
    print_result,
    writers,
)
from tests.e2e.cloud import bring_images, docker, node_container
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Ledger, ask, connect
from tests.e2e.neighbour import only_published_ports_answer
from tests.e2e.stack import Stack, await_condition
from tests.https import trusting

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]


@pytest.fixture(scope="module")
def outputs(stack: Stack) -> dict[str, Any]:
    """Return the stack's outputs after its `up` with the load balancer."""
    bring_images(LoadBalancer().image)
    stack.set("loadBalancer.enabled", True)
    stack.up()
    return stack.outputs()


def test_every_server_leads_to_the_same_writer_and_keeps_a_host_on_one_reader(
    outputs: dict[str, Any],
) -> None:
    password = outputs["databaseRootPassword"]
    assert len(balancer_ports(outputs, "writer")) == len(balancer_ports(outputs, "reader")) == 3
    await_condition("one writer", lambda: len(writers(outputs)) == 1, timeout=20)
    for endpoint in balancer_ports(outputs, "reader"):
        held = [connect(endpoint, password) for _ in range(9)]
        members = set()
        for connection in held:
            with connection.cursor() as cursor:
                cursor.execute("SELECT @@wsrep_node_name")
                members.add(str(cursor.fetchall()[0][0]))
            connection.close()
        assert len(members) == 1
        assert members != writers(outputs)


def test_the_statistics_page_needs_its_password_and_shows_only_the_members(
    stack: Stack, outputs: dict[str, Any]
) -> None:
    password = outputs["loadBalancerStatsPassword"]
    assert password not in stack.run("export").stdout
    asks = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trusting(outputs["authority"]))
    )
    for endpoint in balancer_ports(outputs, "stats"):
        address = f"https://{endpoint.host}:{endpoint.port}/"
        with pytest.raises(urllib.error.HTTPError, match="401") as refused:
            asks.open(address.replace("https", "http"), timeout=5)
        assert refused.value.url == address, "only the page behind the redirect asks for the password"
        key = base64.b64encode(f"admin:{password}".encode()).decode()
        request = urllib.request.Request(address, headers={"Authorization": f"Basic {key}"})
        with asks.open(request, timeout=5) as answer:
            page = answer.read().decode()
        shown = re.findall(r"<tr><td>([^<]*)<td>172", page)
        assert shown == 2 * ["galera-1", "galera-2", "galera-3"]


def test_neighbours_reach_only_published_ports(outputs: dict[str, Any]) -> None:
    assert only_published_ports_answer(outputs) >= {"galera", "load-balancer"}


def test_a_killed_writer_is_soon_replaced_and_not_returned_to(outputs: dict[str, Any]) -> None:
    lose_the_writer(outputs)


def test_a_rolling_change_refuses_no_write(stack: Stack, outputs: dict[str, Any]) -> None:
    cluster, password = Cluster.of(outputs), outputs["databaseRootPassword"]
    stack.set("database.myCnf", "[mariadb]\nslow_query_log_file = rolled.log\n")
    with Ledger(balancer_ports(outputs, "writer"), password, name="rolled", pings=True) as ledger:
        await_condition("a hundred rows", lambda: len(ledger.acknowledged) >= 100, timeout=60)
        stack.up()
    print_result("rolling change", ledger)
    assert ledger.refusals == []
    assert cluster.synced()
    assert len(writers(outputs)) == 1
    for endpoint in cluster.endpoints:
        assert ask(endpoint, password, "SELECT @@slow_query_log_file") == [("rolled.log",)]
        assert ledger.lost_on(endpoint) == set()


@pytest.mark.long
def test_a_changed_setting_rolls_from_one_server_to_the_next(stack: Stack, outputs: dict[str, Any]) -> None:
    stack.set("loadBalancer.maxConnections", 1000)
    touched = {urn.split("::")[-1] for urns in stack.changes().values() for urn in urns}
    assert all(name.startswith("load-balancer") for name in touched), touched
    password = outputs["databaseRootPassword"]
    with Ledger(
        balancer_ports(outputs, "writer"), password, name="walked", pings=True, tries_next_endpoint=True
    ) as ledger:
        await_condition("a hundred rows", lambda: len(ledger.acknowledged) >= 100, timeout=60)
        stack.up()
    print_result("load balancers changed", ledger)
    assert ledger.refusals == []
    assert ledger.longest_pause_seconds <= REFUSED_LIMIT_SECONDS
    assert stack.changes() == {}


def test_a_lost_server_leaves_the_ports_of_the_others(outputs: dict[str, Any]) -> None:
    cluster, password = Cluster.of(outputs), outputs["databaseRootPassword"]
    lost = cluster.members[-1]
    others = [front for front in balancer_ports(outputs, "writer") if front.member != lost.hostname]
    container = node_container(lost.hostname)
    with Ledger(others, password, name="lost") as ledger:
        await_condition("a hundred rows", lambda: len(ledger.acknowledged) >= 100, timeout=60)
        docker("pause", container)
        try:
            count = len(ledger.acknowledged)
            await_condition("writes", lambda: len(ledger.acknowledged) > count + 200, timeout=60)
            assert len({behind(front, password) for front in others} - {lost.name}) == 1
        finally:
            docker("unpause", container)
        cluster.await_recovered()
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint) == set()
