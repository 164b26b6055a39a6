"""Client addresses, logs and the keys of a user on a stack: switched on by `up`, and off again."""

import json
import socket
import subprocess
from typing import Any

import pymysql
import pytest

from settings.model.load_balancer import LoadBalancer
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.doors import behind, doors
from tests.e2e.ledger import ask
from tests.e2e.stack import ROOT, Stack
from tests.e2e.visitors import reconnecting, seen_as

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

APP = {"name": "app", "password": "the-new-word"}


@pytest.fixture(scope="module")
def outputs(stack: Stack) -> dict[str, Any]:
    bring_images(LoadBalancer().image)
    for key in ("loadBalancer.enabled", "database.slowLog", "database.auditLog"):
        stack.set(key, True)
    stack.up()
    return stack.outputs()


def switch(stack: Stack, outputs: dict[str, Any], *, on: bool, **more: Any) -> None:
    """Refuses no connection, restarts no member, and leaves no drift."""
    cluster, others = Cluster.of(outputs), stack.config["database"].get("users", [])
    containers = cluster.containers()
    stack.set("loadBalancer.clientAddress", on)
    stack.set("database.users", [*(one for one in others if one["name"] != "app"), APP | more])
    with reconnecting(doors(outputs, "writer"), cluster.password):
        stack.up()
    assert cluster.containers() == containers
    stack.run("refresh", "--yes", "--skip-preview")
    assert stack.changes() == {}


def test_members_and_their_logs_name_the_real_client(stack: Stack, outputs: dict[str, Any]) -> None:
    switch(stack, outputs, on=True, previousPassword="the-old-word", requireTls=True, maxConnections=7)
    password, writer = outputs["databaseRootPassword"], doors(outputs, "writer")[0]
    with socket.create_connection((writer.host, writer.port)) as connection:
        own = connection.getsockname()[0]
    assert {seen_as(door, password) for kind in ("writer", "reader") for door in doors(outputs, kind)} == {
        own
    }
    assert "REQUIRE SSL WITH MAX_USER_CONNECTIONS 7" in str(ask(writer, password, "SHOW CREATE USER app"))
    ask(writer, "the-old-word", "SELECT SLEEP(1.1)", user="app")
    resources = json.loads(stack.run("export").stdout)["deployment"]["resources"]
    users = str([one for one in resources if one["type"].endswith(":DatabaseUser")])
    assert ("previous_password" in users, "the-old-word" in users) == (True, False)

    logs = [str(ROOT / "tools" / "cli"), "logs", behind(writer, password), "--stack", stack.name]
    assert f"app[app] @  [{own}]" in subprocess.check_output([*logs, "--slow"], text=True, timeout=300)
    assert f",app,{own}" in subprocess.check_output([*logs, "--audit"], text=True, timeout=300)


def test_removing_the_keys_takes_effect(stack: Stack, outputs: dict[str, Any]) -> None:
    switch(stack, outputs, on=False)
    password, writer = outputs["databaseRootPassword"], doors(outputs, "writer")[0]
    assert seen_as(writer, password).startswith("172.16.")
    assert ask(writer, password, "SHOW CREATE USER app")[0][0].endswith("'")
    with pytest.raises(pymysql.OperationalError, match="Access denied"):
        ask(writer, "the-old-word", "SELECT 1", user="app")
