"""The life of one stack, through the commands that a user types: `make test-story`.

The tests share the stack and run in order.
"""

import json
import secrets
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pymysql
import pytest

from components.host.priority import CPU_SHARES
from tests.e2e import migrations, one_server
from tests.e2e.balancer_clients import balancer_ports, lose_the_writer, writers
from tests.e2e.cloud import answers, docker, guests
from tests.e2e.cluster import Cluster
from tests.e2e.encryption import believes
from tests.e2e.galera_service.authority import Authority
from tests.e2e.ledger import PATIENCE_SECONDS, ask, client_ports, connect
from tests.e2e.restore_points import restore_point
from tests.e2e.stack import ROOT, Stack, await_condition
from tests.e2e.witness import watched, witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

NAME = "test-story"
FILE = ROOT / f"Pulumi.{NAME}.yaml"
PASSWORD = f"it's {secrets.token_hex(8)}"


def run(command: str, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Run `galera-swarm COMMAND` for the story's stack."""
    line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
    return subprocess.run(line, cwd=ROOT, input=stdin, capture_output=True, text=True, check=False)


def galera_swarm(command: str, *words: str, stdin: str = "") -> str:
    """Return the output of a command that has to succeed."""
    done = run(command, *words, stdin=stdin)
    assert done.returncode == 0, f"galera-swarm {command}: {done.returncode}\n{done.stdout}\n{done.stderr}"
    return done.stdout.strip()


def sql(statement: str, *words: str) -> str:
    return galera_swarm("sql", "-e", statement, *words)


def take_down(*, sandbox_is_shared: bool) -> None:
    """Destroy the stack.

    `down` stops a sandbox that holds no other stack of this checkout, so a shared one needs Pulumi.
    """
    if not sandbox_is_shared:
        galera_swarm("down")
    elif guests("story-"):
        Stack(NAME, FILE).take_away()


@pytest.fixture(scope="module")
def sandbox_is_shared() -> bool:
    """Return whether the sandbox was up before.

    Others may be using it then, and the story must not stop it.
    """
    return answers()


@pytest.fixture(scope="module")
def configured(sandbox_is_shared: bool) -> Iterator[None]:
    """Yield the dev stack with backups. Its file is in the checkout, where a user's is."""
    if FILE.exists():
        take_down(sandbox_is_shared=sandbox_is_shared)  # what a killed run left
    shutil.copy(ROOT / "Pulumi.dev.yaml", FILE)
    try:
        galera_swarm("config", "set", "servers.hostnamePrefix", "story")
        galera_swarm("config", "set", "backup.enabled", "true")
        # The application's migration creates a trigger.
        galera_swarm("config", "set", "database.users[0].grants[0].privileges", "[ALL]")
        galera_swarm("config", "set", "database.rootPassword", "--secret", stdin=f"{PASSWORD}\n")
        yield
    finally:
        take_down(sandbox_is_shared=sandbox_is_shared)
        FILE.unlink(missing_ok=True)


@pytest.fixture(scope="module")
def outputs(configured: None) -> dict[str, Any]:
    """Return the outputs after the first `up`. If that fails, the other tests fail at once."""
    output = galera_swarm("up")
    assert "3 of 3 members Synced" in output
    assert PASSWORD not in output
    return dict(json.loads(galera_swarm("output", "--json", "--show-secrets")))


@pytest.mark.usefixtures("configured")
def test_the_configuration_is_valid_and_its_secret_encrypted() -> None:
    galera_swarm("check")
    assert PASSWORD.split()[1] not in FILE.read_text()
    assert galera_swarm("config", "get", "database.rootPassword", "--secret") == PASSWORD


def test_up_gives_three_synced_members_and_a_second_up_changes_nothing(outputs: dict[str, Any]) -> None:
    assert guests("story-") == ["story-1", "story-2", "story-3"]
    assert outputs["databaseRootPassword"] == PASSWORD
    Cluster.of(outputs).await_synced(60)  # a backup desyncs its member for a moment
    assert PASSWORD not in galera_swarm("output")
    assert galera_swarm("up").endswith("no changes")


def test_a_client_verifies_the_members_by_the_stacks_ca(outputs: dict[str, Any], tmp_path: Path) -> None:
    cluster = Cluster.of(outputs)
    assert believes(cluster, galera_swarm("output", "databaseAuthority"))
    assert not believes(cluster, Authority(tmp_path).certificate)


def test_sql_and_ssh_reach_the_writer_a_member_and_a_server(outputs: dict[str, Any]) -> None:
    assert {sql("SELECT @@wsrep_node_name").split()[-1]} == writers(outputs)
    assert sql("SELECT @@wsrep_node_name", "--member", "galera-3").split()[-1] == "galera-3"
    refused = run("sql", stdin="SELECT * FROM demo.missing;\nSELECT 'not reached';\n")
    assert (refused.returncode, refused.stdout) == (1, "")
    assert "ERROR 1146" in refused.stderr
    shell = run("ssh", "story-2", "hostname -s; exit 7")
    assert (shell.returncode, shell.stdout) == (7, "story-2\n")


@pytest.mark.usefixtures("outputs")
def test_the_first_backup_and_its_restore_test_come_by_themselves() -> None:
    def is_tested() -> bool:
        listed = json.loads(galera_swarm("backups", "--json"))
        return not listed["problems"] and any(backup["restoreTested"] for backup in listed["backups"])

    await_condition("a tested backup, and no problem", is_tested, timeout=400, every=3)


def test_an_application_gets_the_results_of_one_server(outputs: dict[str, Any]) -> None:
    password, ports = outputs["databaseUserPasswords"]["demo@%"], client_ports(outputs)
    assert [port.port for port in ports] == 3 * [3306]
    with ExitStack() as opened:
        sessions = [
            opened.enter_context(connect(port, password, "demo", user="demo", seconds=PATIENCE_SECONDS))
            for port in ports
        ]
        assert one_server.lock_holders(sessions) == 1
        assert one_server.first_ids(sessions) == [1, 2, 3]
        assert one_server.sold_seats(sessions, 20) == list(range(1, 61))
    for reader in balancer_ports(outputs, "reader"):
        with pytest.raises(pymysql.OperationalError, match="1290"):
            ask(reader, password, "INSERT INTO demo.numbered VALUES ()", user="demo")


def test_a_killed_writer_loses_no_write_and_rejoins(outputs: dict[str, Any]) -> None:
    lose_the_writer(outputs)

    def is_whole() -> bool:
        status = json.loads(run("status", "--json").stdout)
        return [member["state"] for member in status["members"]] == 3 * ["Synced"] and status["healthy"]

    await_condition("a healthy status", is_whole, timeout=180, every=2)


def test_only_members_and_load_balancers_have_priority(outputs: dict[str, Any]) -> None:
    cluster = Cluster.of(outputs)
    inspect = "docker inspect -f '{{.HostConfig.CpuShares}}{{.Name}}' $(docker ps -q) || true"
    for number, member in enumerate(cluster.members, 1):
        services = [line.partition(".")[0] for line in cluster.on(member, inspect).split()]
        preferred = {
            service.partition("/")[2] for service in services if service.startswith(f"{CPU_SHARES}/")
        }
        assert preferred == {member.service, f"load-balancer-{number}"}


def test_a_setting_rolls_through_one_member_at_a_time(outputs: dict[str, Any]) -> None:
    cluster = Cluster.of(outputs)
    options = f"{migrations.CLIENT_SECTION}[mariadb]\nslow_query_log_file = rolled.log\n"
    galera_swarm("config", "set", "database.myCnf", options)
    with witnessed(cluster) as witness, watched(witness.ledger) as watch:
        galera_swarm("up")
    assert watch.most_away == 1, watch.states
    # A finished restart is not drift.
    drift_check = ["pulumi", "refresh", "--preview-only", "--expect-no-changes", "--suppress-outputs"]
    subprocess.run([ROOT / "tools" / "run", *drift_check, "--stack", NAME], cwd=ROOT, check=True)
    for member in cluster.members:
        assert cluster.ask(member, "SELECT @@slow_query_log_file") == [("rolled.log",)]
    *_, stopped, started = galera_swarm("logs", "galera-1").split("--- container")
    assert "Shutdown complete" in stopped
    assert "ready for connections" in started


def test_a_dropped_table_comes_back_as_of_a_point_in_time(outputs: dict[str, Any]) -> None:
    script = "CREATE TABLE orders (n INT PRIMARY KEY, note TEXT);\nINSERT INTO orders VALUES (1, 'größer');\n"
    galera_swarm("sql", "demo", stdin=script + migrations.BEFORE)
    galera_swarm("backup")
    galera_swarm("sql", "demo", stdin=migrations.AFTER)
    for statement in migrations.BY_THE_APPLICATION:
        ask(
            balancer_ports(outputs, "writer")[0],
            outputs["databaseUserPasswords"]["demo@%"],
            statement,
            user="demo",
        )
    migrated = galera_swarm("sql", "demo", stdin=migrations.RESULT)
    assert [word for word in ("CHF", "1\t30000", "Dear Ada\t119", "tidy") if word not in migrated] == []
    sql("INSERT INTO demo.orders VALUES (2, 'only in the binary log')")
    target = restore_point()
    sql("INSERT INTO demo.orders VALUES (3, 'too late'); DROP TABLE demo.orders")

    galera_swarm("restore", "--to", target, "--yes")

    cluster = Cluster.of(outputs)
    for member in cluster.members:
        rows = cluster.ask(member, "SELECT * FROM demo.orders ORDER BY n")
        assert rows == [(1, "größer"), (2, "only in the binary log")]
    assert galera_swarm("sql", "demo", stdin=migrations.RESULT) == migrated
    cluster.await_synced()
    with witnessed(cluster, balancer_ports(outputs, "writer")):
        assert galera_swarm("check-consistency").endswith("These members are equal.")
        galera_swarm("refresh")
        assert "would change nothing" in galera_swarm("preview")


@pytest.mark.usefixtures("outputs")
def test_down_leaves_no_server(sandbox_is_shared: bool) -> None:
    take_down(sandbox_is_shared=sandbox_is_shared)
    if sandbox_is_shared:
        assert guests("story-") == []
    else:
        assert not answers()
        assert docker("ps", "-aq", "--filter", "label=galera-swarm.sandbox") == ""
