"""Routine administration and hardening of a stack: `status` or `doctor` names the damage, and its fix works.

Everything happens inside the sandbox's servers, and their kernel settings belong to their own network.
"""

import json
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import pytest

from tests.e2e.alarms import Alarms, Diary
from tests.e2e.balancer_clients import balancer_ports
from tests.e2e.cloud import on_node
from tests.e2e.cluster import Cluster
from tests.e2e.figures import Figures
from tests.e2e.ledger import Ledger, ask
from tests.e2e.stack import ROOT, Stack, await_condition

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.timeout(1800),
    pytest.mark.usefixtures("outputs"),
]

NAME = "test-health"
FILE = ROOT / f"Pulumi.{NAME}.yaml"
SERVERS = FIRST, SECOND, THIRD = ("health-1", "health-2", "health-3")
#: Above the addresses that the sandbox hands out.
VIRTUAL_IP = "10.141.0.249"
KEYS = {
    "servers.hostnamePrefix": "health",
    "loadBalancer.enabled": "true",
    "loadBalancer.virtualIp": VIRTUAL_IP,
    "monitoring.enabled": "true",
}


def run(command: str, *words: str, status: int | None = 0, stdin: str = "") -> str:
    line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
    begun = time.monotonic()
    done = subprocess.run(line, cwd=ROOT, input=stdin, capture_output=True, text=True, check=False)
    print(f"{command}: exit {done.returncode} after {time.monotonic() - begun:.1f} s")
    assert status in (None, done.returncode), done.stdout + done.stderr
    return " ".join(done.stdout.split())


def await_green() -> None:
    def is_green() -> bool:
        found = json.loads(run("status", "--json", status=None))
        print(found["problems"], found["errors"], found["consistency"])
        return bool(found["healthy"])

    await_condition("a green status", is_green, 300, every=5)


@pytest.fixture(scope="module")
def outputs(running_sandbox: None) -> Iterator[dict[str, Any]]:
    if not FILE.exists():
        shutil.copy(ROOT / "Pulumi.dev.yaml", FILE)
        for key, value in KEYS.items():
            run("config", "set", key, value)
    try:
        run("up")
        await_green()
        yield Stack(NAME, FILE).outputs()
    finally:
        Stack(NAME, FILE).take_away()
        FILE.unlink(missing_ok=True)


def test_up_restores_accounts_grants_and_services(outputs: dict[str, Any]) -> None:
    before = Cluster.of(outputs).containers()
    run("sql", "-e", "REVOKE INSERT ON demo.* FROM demo; DROP USER swarm_monitoring, root@'%'")
    on_node(FIRST, "docker service rm load-balancer-3")
    shown = run("status", status=2)
    for words in ("root@% is missing", "demo@% lacks", "monitoring@% is missing", "balancer-3 is missing"):
        assert words in shown
    assert "repaired the account root@%" in run("up")
    await_green()
    password = outputs["databaseUserPasswords"]["demo@%"]
    ask(
        balancer_ports(outputs, "writer")[2],
        password,
        "CREATE OR REPLACE TABLE demo.t SELECT 1 a",
        user="demo",
    )
    assert Cluster.of(outputs).containers() == before
    assert run("up").endswith("no changes")


def test_a_refresh_hides_nothing() -> None:
    run("sql", "-e", "REVOKE INSERT ON demo.* FROM demo; DROP DATABASE demo; DROP USER galera_swarm_agent")
    run("refresh")
    shown = run("status", status=2)
    for words in ("demo@% lacks", "database demo is missing", "galera_swarm_agent@% is missing"):
        assert words in shown
    run("up")
    await_green()


def test_a_new_root_password_rolls_out_without_an_alert(outputs: dict[str, Any]) -> None:
    figures = Figures.of_stack(outputs)
    firing = 'ALERTS{alertstate="firing", alertname!="DiskFillsUp"}'
    await_condition("no alert", lambda: not figures.ask("query", query=firing)["result"], 180, every=3)
    begun = time.time()
    run("config", "set", "database.rootPassword", "--secret", stdin="another-word")
    run("up")
    outputs.update(Stack(NAME, FILE).outputs())
    await_green()
    assert figures.ask("query", query=f"{firing}[{int(time.time() - begun)}s]")["result"] == []
    assert "galera_swarm_agent" in run("sql", "-e", "SELECT user FROM information_schema.processlist")


def test_a_virtual_ip_that_nobody_holds() -> None:
    try:
        for server in SERVERS:
            on_node(server, "galera-swarm-virtual-ip stop")
        assert f"{VIRTUAL_IP}:6446 (writer, virtual IP) from {FIRST}:" in run("status", status=2)
    finally:
        for server in SERVERS:
            on_node(server, "galera-swarm-virtual-ip start")
    await_green()


#: The network settings of CIS and dev-sec, below /proc/sys/net/ipv4.
_OF_INTERFACES = "rp_filter=1 accept_redirects=0 secure_redirects=0 send_redirects=0 accept_source_route=0"
_NETWORK = [
    *(f"conf/{on}/{setting}" for on in ("all", "default") for setting in _OF_INTERFACES.split()),
    *("conf/all/arp_ignore=1", "conf/all/arp_announce=2", "tcp_syncookies=1", "tcp_timestamps=0"),
    *("tcp_rfc1337=1", "icmp_echo_ignore_broadcasts=1", "icmp_ignore_bogus_error_responses=1"),
]
_HARDEN = " && ".join("echo {1} >/proc/sys/net/ipv4/{0}".format(*setting.split("=")) for setting in _NETWORK)


@pytest.mark.parametrize("command", [_HARDEN, "docker system prune -af"], ids=["network", "prune"])
def test_no_member_leaves_the_cluster(outputs: dict[str, Any], command: str) -> None:
    cluster = Cluster.of(outputs)
    view = cluster.status(cluster.members[0])["wsrep_cluster_conf_id"]
    for server in SERVERS:
        on_node(server, f"{command} && ip neigh flush all")
    await_green()
    run("check-consistency")
    assert cluster.status(cluster.members[0])["wsrep_cluster_conf_id"] == view


def test_a_docker_restart_loses_no_write(outputs: dict[str, Any]) -> None:
    cluster, before = Cluster.of(outputs), on_node(SECOND, "pidof dockerd")
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        on_node(SECOND, "service docker restart </dev/null >/var/log/docker-restart.log 2>&1")
        assert on_node(SECOND, "pidof dockerd") != before
        await_green()
    assert ledger.acknowledged
    assert [ledger.lost_on(endpoint) for endpoint in cluster.endpoints] == [set()] * 3


def test_stopped_load_balancers() -> None:
    scale = "docker service scale --detach load-balancer-1={0} load-balancer-2={0} load-balancer-3={0}"
    on_node(FIRST, scale.format(0))
    try:
        assert "docker service scale load-balancer-2=1" in run("status", status=2)
        refused = (
            "(writer, health-1) from health-2: the server does not accept the connection (Connection ref"
        )
        await_condition("a closed port", lambda: refused in run("status", status=2), 90)
    finally:
        on_node(FIRST, scale.format(1))
    await_green()


def test_a_renamed_host_and_a_desynced_member() -> None:
    on_node(THIRD, "hostname renamed")
    run("sql", "--member", "galera-2", "-e", "SET GLOBAL wsrep_desync = ON")
    try:
        await_condition("the new name", lambda: "renamed" in on_node(FIRST, "docker node ls"), 90, every=2)
        shown = run("status", status=2)
        assert shown.count("Ready, Active") == 3
        assert "SET GLOBAL wsrep_desync = OFF" in shown
    finally:
        on_node(THIRD, f"hostname {THIRD}")
        run("sql", "--member", "galera-2", "-e", "SET GLOBAL wsrep_desync = OFF")


def test_servers_that_forward_nothing(outputs: dict[str, Any]) -> None:
    figures = Figures.of_stack(outputs)
    await_condition("every address", lambda: not figures.of("galera_swarm_address_down"), 90, every=3)
    server = next(server for server in SERVERS if server != outputs["monitoring"]["server"])
    diary = Diary(Alarms.of_stack(outputs))
    diary.caused("IP forwarding switched off", "AddressDown")
    on_node(server, "echo 0 >/proc/sys/net/ipv4/ip_forward")
    try:
        assert re.search(
            rf"\(reader, {server}\) from \S+ the server does not accept", run("status", status=2)
        )
        assert "PROBLEM kernel: net.ipv4.ip_forward is 0" in run("doctor", status=2)
        diary.await_came("AddressDown", seconds=480)
    finally:
        on_node(server, "echo 1 >/proc/sys/net/ipv4/ip_forward")
    await_green()
