"""Routine administration and hardening of a stack: `status` or `doctor` names the damage, and its fix works.

Everything happens inside the sandbox's servers, and their kernel settings belong to their own network.
"""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import pytest

from tests.e2e.alarms import Alarms, Diary
from tests.e2e.cloud import on_node
from tests.e2e.cluster import Cluster
from tests.e2e.doors import balancer_ports
from tests.e2e.figures import Figures
from tests.e2e.ledger import ask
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
KEYS = {
    "servers.hostnamePrefix": "health",
    "loadBalancer.enabled": "true",
    "monitoring.enabled": "true",
    "database.failureDetection": "tolerant",
}


def run(command: str, *words: str, status: int | None = 0) -> str:
    line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
    done = subprocess.run(line, cwd=ROOT, input="", capture_output=True, text=True, check=False)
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
        FILE.unlink()


def test_up_restores_accounts_grants_and_services(outputs: dict[str, Any]) -> None:
    before = Cluster.of(outputs).containers()
    run("sql", "-e", "REVOKE INSERT ON demo.* FROM demo; DROP USER swarm_monitoring, root@'%'")
    on_node(FIRST, "docker service rm load-balancer-3")
    shown = run("status", status=2)
    for words in ("root@% is missing", "demo@% lacks", "monitoring@% is missing", "balancer-3 is missing"):
        assert words in shown
    assert "galera-2: repaired the account root@%" in run("up")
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
    figures = Figures(url=outputs["monitoring"]["url"], password=outputs["monitoringPassword"])
    await_condition("every address", lambda: not figures.of("galera_swarm_address_down"), 90, every=3)
    server = next(one for one in SERVERS if one != outputs["monitoring"]["server"])
    diary = Diary(Alarms(url=outputs["monitoring"]["alerts"], password=outputs["monitoringPassword"]))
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
