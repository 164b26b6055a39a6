"""Routine administration and hardening of a stack: `status` or `doctor` names the damage, and its fix works.

Everything happens inside the sandbox's servers, and their kernel settings belong to their own network.
This module runs first in its directory, since it needs a stack without alerts.
"""

import re
import time

import pytest

from tests.e2e.address.site import ADDRESS, Site
from tests.e2e.alarms import Alarms, Diary, hasten
from tests.e2e.balancer_clients import balancer_ports
from tests.e2e.cloud import on_node
from tests.e2e.cluster import Cluster
from tests.e2e.figures import Figures
from tests.e2e.ledger import Ledger, ask
from tests.e2e.stack import await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

SERVERS = FIRST, SECOND, THIRD = ("address-1", "address-2", "address-3")


@pytest.fixture(scope="module", autouse=True)
def healthy(site: Site) -> None:
    site.await_healthy()


def problems(site: Site, command: str = "status") -> str:
    """Return the output of a command that has to find a problem, as one line."""
    return " ".join(site.run(command, status=2).split())


def test_up_restores_accounts_grants_and_services(site: Site) -> None:
    before = site.cluster.containers()
    site.run("sql", "-e", "REVOKE INSERT ON demo.* FROM demo; DROP USER swarm_monitoring, root@'%'")
    on_node(FIRST, "docker service rm load-balancer-3")
    shown = problems(site)
    for words in ("root@% is missing", "demo@% lacks", "monitoring@% is missing", "balancer-3 is missing"):
        assert words in shown
    assert "repaired the account root@%" in site.run("up")
    site.await_healthy()
    password = site.outputs["databaseUserPasswords"]["demo@%"]
    ask(
        balancer_ports(site.outputs, "writer")[2],
        password,
        "CREATE OR REPLACE TABLE demo.t SELECT 1 a",
        user="demo",
    )
    assert site.cluster.containers() == before
    assert site.run("up").endswith("no changes\n")


def test_a_refresh_hides_nothing(site: Site) -> None:
    site.run(
        "sql", "-e", "REVOKE INSERT ON demo.* FROM demo; DROP DATABASE demo; DROP USER galera_swarm_agent"
    )
    site.run("refresh")
    shown = problems(site)
    for words in ("demo@% lacks", "database demo is missing", "galera_swarm_agent@% is missing"):
        assert words in shown
    site.run("up")
    site.await_healthy()


def test_a_new_root_password_rolls_out_without_an_alert(site: Site) -> None:
    figures = Figures.of_stack(site.outputs)
    firing = 'ALERTS{alertstate="firing", alertname!="DiskFillsUp"}'
    await_condition("no alert", lambda: not figures.ask("query", query=firing)["result"], 180, every=3)
    begun = time.time()
    site.run("config", "set", "database.rootPassword", "--secret", stdin="another-word")
    site.run("up")
    site.outputs = site.stack.outputs()
    site.cluster = Cluster.of(site.outputs)
    site.await_healthy()
    assert figures.ask("query", query=f"{firing}[{int(time.time() - begun)}s]")["result"] == []
    assert "galera_swarm_agent" in site.run("sql", "-e", "SELECT user FROM information_schema.processlist")


def test_a_virtual_ip_that_nobody_holds(site: Site) -> None:
    try:
        for server in SERVERS:
            on_node(server, "galera-swarm-virtual-ip stop")
        assert f"{ADDRESS}:6446 (writer, virtual IP) from {FIRST}:" in problems(site)
    finally:
        for server in SERVERS:
            on_node(server, "galera-swarm-virtual-ip start")
    site.await_healthy()


#: The network settings of CIS and dev-sec, below /proc/sys/net/ipv4.
_OF_INTERFACES = "rp_filter=1 accept_redirects=0 secure_redirects=0 send_redirects=0 accept_source_route=0"
_NETWORK = [
    *(f"conf/{on}/{setting}" for on in ("all", "default") for setting in _OF_INTERFACES.split()),
    *("conf/all/arp_ignore=1", "conf/all/arp_announce=2", "tcp_syncookies=1", "tcp_timestamps=0"),
    *("tcp_rfc1337=1", "icmp_echo_ignore_broadcasts=1", "icmp_ignore_bogus_error_responses=1"),
]
_HARDEN = " && ".join("echo {1} >/proc/sys/net/ipv4/{0}".format(*setting.split("=")) for setting in _NETWORK)


@pytest.mark.parametrize("command", [_HARDEN, "docker system prune -af"], ids=["network", "prune"])
def test_no_member_leaves_the_cluster(site: Site, command: str) -> None:
    cluster = site.cluster
    view = cluster.status(cluster.members[0])["wsrep_cluster_conf_id"]
    for server in SERVERS:
        on_node(server, f"{command} && ip neigh flush all")
    site.await_healthy()
    site.run("check-consistency")
    assert cluster.status(cluster.members[0])["wsrep_cluster_conf_id"] == view


def test_a_renamed_host_and_a_desynced_member(site: Site) -> None:
    on_node(THIRD, "hostname renamed")
    site.run("sql", "--member", "galera-2", "-e", "SET GLOBAL wsrep_desync = ON")
    try:
        await_condition("the new name", lambda: "renamed" in on_node(FIRST, "docker node ls"), 90, every=2)
        shown = problems(site)
        assert shown.count("Ready, Active") == 3
        assert "SET GLOBAL wsrep_desync = OFF" in shown
    finally:
        on_node(THIRD, f"hostname {THIRD}")
        site.run("sql", "--member", "galera-2", "-e", "SET GLOBAL wsrep_desync = OFF")


def test_servers_that_forward_nothing(site: Site) -> None:
    """Precedes the tests that stop members or load balancers, which hold the alert back for two minutes."""
    hasten(FIRST)
    figures = Figures.of_stack(site.outputs)
    await_condition("every address", lambda: not figures.of("galera_swarm_address_down"), 90, every=3)
    server = next(server for server in SERVERS if server != site.outputs["monitoring"]["server"])
    diary = Diary(Alarms.of_stack(site.outputs))
    diary.caused("IP forwarding switched off", "AddressDown")
    on_node(server, "echo 0 >/proc/sys/net/ipv4/ip_forward")
    try:
        assert re.search(rf"\(reader, {server}\) from \S+ the server does not accept", problems(site))
        assert "PROBLEM kernel: net.ipv4.ip_forward is 0" in problems(site, "doctor")
        diary.await_came("AddressDown", seconds=480)
    finally:
        on_node(server, "echo 1 >/proc/sys/net/ipv4/ip_forward")
        on_node(FIRST, "docker service rollback --quiet monitoring && docker config rm hasty")
    site.await_healthy()


def test_a_docker_restart_loses_no_write(site: Site) -> None:
    cluster, before = site.cluster, on_node(SECOND, "pidof dockerd")
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        on_node(SECOND, "service docker restart </dev/null >/var/log/docker-restart.log 2>&1")
        assert on_node(SECOND, "pidof dockerd") != before
        site.await_healthy()
    assert ledger.acknowledged
    assert [ledger.lost_on(endpoint) for endpoint in cluster.endpoints] == [set()] * 3


def test_stopped_load_balancers(site: Site) -> None:
    scale = "docker service scale --detach load-balancer-1={0} load-balancer-2={0} load-balancer-3={0}"
    on_node(FIRST, scale.format(0))
    try:
        assert "docker service scale load-balancer-2=1" in problems(site)
        refused = (
            f"(writer, {FIRST}) from {SECOND}: the server does not accept the connection (Connection ref"
        )
        await_condition("a closed port", lambda: refused in problems(site), 90)
    finally:
        on_node(FIRST, scale.format(1))
    site.await_healthy()
