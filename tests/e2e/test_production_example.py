"""The production example for existing servers, deployed as printed. The tests run in order.

Only the servers' addresses, the size of the buffer pool and the source of the images differ.
"""

import json
import os
import re
import shlex
import ssl
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pymysql
import pytest

from galera_swarm.settings import stack_file
from tests.e2e.cloud import bring_images, sandbox
from tests.e2e.figures import Figures
from tests.e2e.full_stack import images_of
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config
from tests.production_example import ON_EXISTING_SERVERS

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]

NAME = "test-production"
MACHINES = [f"{NAME}-db-{number}" for number in (1, 2, 3)]
MEMBERS = ["galera-1", "galera-2", "galera-3"]
ACCESS_DENIED = 1045


@dataclass
class Site:
    """A workstation whose SSH agent holds the servers' key."""

    environment: dict[str, str]

    def start(self, command: str, *words: str) -> subprocess.CompletedProcess[str]:
        line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
        return subprocess.run(
            line, cwd=ROOT, env=self.environment, input="", capture_output=True, text=True, check=False
        )

    def run(self, command: str, *words: str) -> str:
        done = self.start(command, *words)
        assert done.returncode == 0, f"galera-swarm {command}: {done.stdout}\n{done.stderr}"
        return done.stdout


def add_machine(name: str, key: Path) -> dict[str, str]:
    done = sandbox("plain", "add", name, f"--key={key}.pub", "--user=deploy", "--reinstall")
    assert done.returncode == 0, done.stderr
    return dict(json.loads(done.stdout))


def example_for(machines: list[dict[str, str]]) -> str:
    text = ON_EXISTING_SERVERS.read_text().replace("# bufferPoolMb: 4096", "bufferPoolMb: 256")
    assert "bufferPoolMb: 256" in text
    for number, machine in enumerate(machines, 11):
        printed = f"host: 192.0.2.{number}, privateIp: 10.0.0.{number},"
        assert printed in text, "the test must not contact the example's addresses"
        text = text.replace(printed, f"host: {machine['host']}, privateIp: {machine['privateIp']},")
    assert "192.0.2." not in text
    return f"{text}  galera-swarm:host: {json.dumps(dev_config()['host'])}\n"


@pytest.fixture(scope="module")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    keys = tmp_path_factory.mktemp("keys")
    key, socket, file = keys / "key", keys / "agent", Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml")
    environment = {**os.environ, "SSH_AUTH_SOCK": str(socket), "GALERA_SWARM_BACKEND": "file"}
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    with subprocess.Popen(["ssh-agent", "-D", "-a", socket], stdout=subprocess.DEVNULL) as agent:
        try:
            await_condition("the agent's socket", socket.exists, 30)
            subprocess.run(["ssh-add", "-q", key], env=environment, check=True)
            with ThreadPoolExecutor() as pool:
                machines = list(pool.map(lambda name: add_machine(name, key), MACHINES))
            file.config_file.write_text(example_for(machines))
            bring_images(*images_of(stack_file.read(file.config_file)), timeout=2000)
            yield Site(environment)
        finally:
            agent.terminate()
            forget = file.command("rm", "--yes", "--force")
            subprocess.run(forget, cwd=ROOT, env=environment, capture_output=True, check=False)
            file.config_file.unlink(missing_ok=True)
            sandbox("plain", "remove", *MACHINES)


@pytest.fixture(scope="module")
def outputs(site: Site) -> dict[str, Any]:
    return dict(json.loads(site.run("output", "--json", "--show-secrets")))


def test_the_example_is_deployed(site: Site) -> None:
    site.run("check")
    site.run("doctor")
    assert "3 of 3 members Synced" in site.run("up")


def test_an_application_on_the_private_network_uses_every_load_balancer(outputs: dict[str, Any]) -> None:
    login = {"user": "shop", "password": outputs["databaseUserPasswords"]["shop@%"], "database": "shop"}
    verified = ssl.create_default_context(cadata=outputs["databaseAuthority"])

    def query(endpoint: dict[str, Any], statement: str, **tls: Any) -> list[Any]:
        address = {"host": endpoint["host"], "port": endpoint["port"], "read_timeout": 120}
        with pymysql.connect(**address, **login, **tls, autocommit=True) as session, session.cursor() as rows:
            rows.execute("SET wsrep_sync_wait = 1")
            rows.execute(statement)
            return [row[0] for row in rows]

    writers, readers = outputs["loadBalancer"]["writer"], outputs["loadBalancer"]["reader"]
    assert [writer["host"] for writer in writers] == [server["privateIp"] for server in outputs["servers"]]
    query(writers[0], "CREATE TABLE orders (id INT PRIMARY KEY)", ssl=verified)
    for number, writer in enumerate(writers):
        query(writer, f"INSERT INTO orders VALUES ({number})", ssl=verified)
    assert [query(reader, "SELECT id FROM orders ORDER BY id", ssl=verified) for reader in readers] == [
        [0, 1, 2]
    ] * 3
    with pytest.raises(pymysql.OperationalError) as refusal:
        query(writers[0], "DO 1", ssl_disabled=True)
    assert refusal.value.args[0] == ACCESS_DENIED


def test_the_first_backup_is_taken_and_passes_its_restore_test(site: Site) -> None:
    def tested() -> bool:
        done = site.start("backups", "--json")  # fails until the first backup has created the repository
        print(done.stdout, done.stderr)
        return done.returncode == 0 and any(
            backup["restoreTested"] for backup in json.loads(done.stdout)["backups"]
        )

    await_condition("a backup that has passed a restore test", tested, 900, every=10)


def test_restic_opens_the_repository_as_the_manual_says(site: Site) -> None:
    section = (ROOT / "docs/how-to/backup.md").read_text().partition("## Run restic yourself")[2]
    printed = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[0]
    program = f'{shlex.quote(sys.executable)} -m galera_swarm "$1" --stack {NAME} "${{@:2}}"'
    line = ["bash", "-ec", f"galera-swarm() {{ {program}; }}\n{printed}"]
    snapshots = subprocess.check_output(line, cwd=ROOT, env=site.environment, text=True)
    assert re.search(r"\bfull\b", snapshots), snapshots


def test_monitoring_sees_members_servers_load_balancers_and_backups(outputs: dict[str, Any]) -> None:
    prometheus = Figures.of_stack(outputs)
    jobs = dict.fromkeys(("member", "consistency", "server", "engine", "load-balancer"), 3)
    expected = jobs | dict.fromkeys(("checks", "prometheus", "alertmanager"), 1)

    def answering() -> dict[str, int]:
        found = prometheus.ask("query", query="sum by (job) (up)")["result"]
        return {sample["metric"]["job"]: int(sample["value"][1]) for sample in found}

    def scrapes_everything() -> bool:
        seen = answering(), prometheus.of("mysql_global_status_wsrep_cluster_size")
        print(seen)
        return seen == (expected, dict.fromkeys(MEMBERS, 3))

    await_condition("metrics of every target", scrapes_everything, 300, every=5)
    await_condition(
        "the backup's metric", lambda: bool(prometheus.of("galera_swarm_backup_time_seconds")), 120
    )
    assert len(prometheus.of("node_filesystem_avail_bytes")) == len(MACHINES)
    assert [member for member in MEMBERS if member not in prometheus.page()] == []


def test_status_is_green_and_nothing_is_left_to_change(site: Site) -> None:
    def is_green() -> bool:
        done = site.start("status", "--json")
        print(done.stdout, done.stderr)
        return done.returncode == 0

    await_condition("a green status", is_green, 300, every=5)
    status = json.loads(site.run("status", "--json"))
    assert [status["backup"][part]["state"] for part in ("backup", "restoreTest")] == ["good", "good"]
    assert status["alerts"]["firing"] == []
    assert "would change nothing" in site.run("preview")
