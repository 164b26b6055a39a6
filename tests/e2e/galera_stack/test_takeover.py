"""Stacks that released versions deployed, taken over by today's program; those before 0.7.0 through 0.7.0."""

import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings import default_tls, stack_file
from tests.e2e.balancer_clients import balancer_ports, writers
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.figures import Figures
from tests.e2e.full_stack import images_of
from tests.e2e.ledger import Ledger, ask, client_ports
from tests.e2e.releases import IMAGES, OLDEST_TO_UPDATE, checkout_of, update_to_oldest
from tests.e2e.restore_points import await_archived, restore_point
from tests.e2e.stack import ROOT, Stack, await_condition, temporary_stack
from tests.e2e.witness import witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]

IMAGES["fbccfe4"] = IMAGES["fdc8343"]
IMAGES["39b5e9bc"] = [
    *("mariadb:11.8", "haproxy:3.2", "restic/restic:0.19.1", "restic/rest-server:0.14.0"),
    *("prom/prometheus:v3.13.2", "prom/mysqld-exporter:v0.19.0", "prom/node-exporter:v1.11.1"),
    *("prom/alertmanager:v0.33.1", "python:3.13-slim"),
]
IMAGES["10775433"] = IMAGES["22ad1f6f"] = IMAGES["d777852c"] = IMAGES["39b5e9bc"]
#: Resources that are changed in place, if at all.
NEVER_REPLACED = re.compile(
    r"softlayer:|swarm:Node|index/network:Network|index/volume:Volume|galera:ClusterBirth"
    r"|index/service:Service::galera-\d+$"
)
PAUSE_SECONDS = 30.0
"""Longest time without a write while the members restart in turn, on a machine that is busy."""
_ROWS = "SELECT text FROM kept.t ORDER BY n"


@contextmanager
def deployed_by(release: str, directory: Path, *services: str) -> Iterator[Stack]:
    """Yield the release's dev stack with these services on and two rows in it, still run by the release."""
    program = checkout_of(release, directory / release)
    config = dict(stack_file.read(program / "Pulumi.dev.yaml"))
    config |= {service: {"enabled": True} for service in services}
    bring_images(*IMAGES[release], *images_of(config), timeout=2700)
    del config["cloud"]
    with temporary_stack("released", directory, **config, servers__hostnamePrefix="old") as stack:
        stack.program = program
        stack.up()
        cluster = Cluster.of(stack.outputs())
        for statement in (
            "CREATE DATABASE kept",
            "CREATE TABLE kept.t (n INT PRIMARY KEY, text VARCHAR(20)) ENGINE=InnoDB",
            "INSERT INTO kept.t VALUES (1, 'größer'), (2, NULL)",
        ):
            cluster.ask(cluster.members[0], statement)
        yield stack


def volumes_and_networks(cluster: Cluster) -> set[tuple[str, str]]:
    """Return each server's named volumes and overlay networks, with IDs that a replacement would change."""
    # Not Docker's CreatedAt: in 20.10 it moves with the volume's content.
    listed = (
        "cd /var/lib/docker/volumes &&"
        " stat -c '%n %i %w' $(docker volume ls -q | grep -vE '^[0-9a-f]{64}$') &&"
        " docker network ls --filter driver=overlay --format '{{.Name}} {{.ID}}'"
    )
    return {
        (member.hostname, line)
        for member in cluster.members
        for line in cluster.on(member, listed).splitlines()
    }


def assert_refused(stack: Stack) -> None:
    """Today's program reads the state of a release before 0.7.0, and `up` changes nothing but names 0.7.0."""
    stack.program, before = ROOT, stack.outputs()
    stack.run("refresh", "--yes", "--skip-preview")
    done = stack.up(check=False)
    assert done.returncode != 0
    assert f"commit {OLDEST_TO_UPDATE}" in done.stdout + done.stderr
    assert stack.outputs() == before


def take_over(stack: Stack, client_host: str = "%") -> Ledger:
    """Run today's `up` under a writing client. It must replace nothing that holds data, and lose no write."""
    before = stack.outputs()
    cluster = Cluster.of(before)
    kept, rows = volumes_and_networks(cluster), cluster.ask(cluster.members[0], _ROWS)
    stack.program = ROOT

    not_in_place = [urn for kind, urns in stack.changes().items() if kind != "update" for urn in urns]
    assert [urn for urn in not_in_place if NEVER_REPLACED.search(urn)] == []
    with Ledger(cluster.endpoints, cluster.password, client_host=client_host) as ledger:
        stack.up()
        if default_tls.OUTPUT in stack.outputs():
            stack.up()
        ledger.await_writes()

    assert len(ledger.acknowledged) > 100
    now = stack.outputs()
    assert set(before) <= set(now)
    same = ["servers", *(name for name in before if "Password" in name)]
    assert [name for name in same if now[name] != before[name]] == []
    assert now["topology"]["topology"]["tls"] == "required"
    assert now["database"]["clusterUuid"] == before["database"]["clusterUuid"]
    cluster = Cluster.of(now)  # the members have moved to ports of their own
    assert kept - volumes_and_networks(cluster) == set()
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint) == set()
        assert ask(endpoint, cluster.password, _ROWS) == rows
    cluster.await_synced(60)  # a backup desyncs its member for a moment
    assert stack.changes() == {}
    return ledger


@pytest.mark.usefixtures("running_sandbox")
def test_the_rows_of_7c108cc_stay_and_no_server_is_touched(tmp_path: Path) -> None:
    with deployed_by("7c108cc", tmp_path) as stack:
        assert_refused(stack)
        update_to_oldest(stack, tmp_path)
        assert take_over(stack).longest_pause_seconds < PAUSE_SECONDS
        cluster = Cluster.of(stack.outputs())
        assert cluster.ask(cluster.members[-1], _ROWS) == [("größer",), (None,)]

        # The rest of the main path, for the older generation of servers and members.
        with witnessed(cluster):
            cluster.kill(*cluster.members)
            cluster.await_recovered()


@pytest.mark.long
@pytest.mark.usefixtures("running_sandbox")
def test_the_clients_of_10775433_without_load_balancers_keep_their_port_and_account(tmp_path: Path) -> None:
    with deployed_by("10775433", tmp_path) as stack:
        before = stack.outputs()
        assert "loadBalancer" not in before
        ports, password = client_ports(before), before["databaseRootPassword"]
        (host,) = {ask(port, password, "SELECT SUBSTRING_INDEX(USER(), '@', -1)")[0][0] for port in ports}

        assert take_over(stack, host).longest_pause_seconds < PAUSE_SECONDS

        now = stack.outputs()
        assert (now["database"]["writers"], len(writers(now)), client_ports(now)) == ("one", 1, ports)
        for port in ports:
            with Ledger([port], password, client_host=host) as ledger:
                ledger.await_writes()
        assert ask(ports[0], password, "SELECT Host FROM mysql.user WHERE User = 'ledger'") == [(host,)]


def backup_command(stack: Stack, *words: str) -> str:
    """Return the output of a backup command, run by the stack's program."""
    command = [str(ROOT / "tools" / "cli"), *words, "--stack", stack.name]
    if (stack.program / "operations" / "backup" / "__main__.py").exists():
        # Up to 0.7.0. A release's own `tools/cli` would look for the state in its checkout.
        names = {"backup": "now", "backups": "list", "verify-backup": "verify", "restore": "restore"}
        command[:2] = [str(ROOT / "tools" / "run"), "python", "-m", "operations.backup", names[words[0]]]
    done = subprocess.run(command, cwd=stack.program, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def scraped(outputs: dict[str, Any], at: float) -> dict[tuple[str, str], str]:
    """Return Prometheus' sample of `up` for each job and instance at that time."""
    figures = Figures.of_stack(outputs)
    found = figures.ask("query", query="up", time=str(at))["result"]
    return {(sample["metric"]["job"], sample["metric"]["instance"]): sample["value"][1] for sample in found}


def await_all_scraped(outputs: dict[str, Any]) -> None:
    """Asks for the current targets. After a restart, a query returns former ones for five more minutes."""
    figures = Figures.of_stack(outputs)
    failing: list[str] = []

    def all_up() -> bool:
        targets = figures.ask("targets")["activeTargets"]
        failing[:] = [
            f"{target['labels']} {target['lastError']}" for target in targets if target["health"] != "up"
        ]
        return any(target["labels"]["job"] == "member" for target in targets) and not failing

    try:
        await_condition("all targets up", all_up, 180, 2)
    except AssertionError as error:
        error.add_note("\n".join(failing))
        raise


def backups_of(stack: Stack) -> list[str]:
    return re.findall(r"^[0-9a-f]{8}\b", backup_command(stack, "backups"), re.MULTILINE)


def restore(stack: Stack, *options: str) -> None:
    """Restore, and wait for the backup that follows, since it closes the sessions on its member."""
    before = set(backups_of(stack))
    backup_command(stack, "restore", *options, "--yes")
    await_condition("a backup of the restored data", lambda: bool(set(backups_of(stack)) - before), 300)


@pytest.mark.long
@pytest.mark.usefixtures("running_sandbox")
@pytest.mark.parametrize("release", ["fdc8343", "fbccfe4", "39b5e9bc", "d777852c", "22ad1f6f", "10775433"])
def test_the_data_backups_and_metrics_of_a_release_stay(tmp_path: Path, release: str) -> None:
    with deployed_by(release, tmp_path, "loadBalancer", "backup", "monitoring") as stack:
        outputs = stack.outputs()
        cluster = Cluster.of(outputs)
        await_all_scraped(outputs)
        watched_at = time.time()
        backup_command(stack, "backup")
        cluster.ask(cluster.members[0], "INSERT INTO kept.t VALUES (3, 'archived')")
        old_point = restore_point()
        cluster.ask(cluster.members[0], "INSERT INTO kept.t VALUES (4, 'later')")
        await_archived(lambda: backup_command(stack, "backups"), old_point)
        backups = backups_of(stack)
        samples = scraped(outputs, watched_at)

        if release != OLDEST_TO_UPDATE:
            assert_refused(stack)
            update_to_oldest(stack, tmp_path)

        # Old load balancers follow the writer from old members to new members.
        with Ledger(balancer_ports(outputs, "writer"), cluster.password, name="balanced") as balanced:
            ledger = take_over(stack)
        outputs = stack.outputs()  # monitoring has moved to HTTPS
        cluster = Cluster.of(outputs)
        print(f"longest pause behind the load balancers: {balanced.longest_pause_seconds:.1f} s")

        assert scraped(outputs, watched_at) == samples
        await_all_scraped(outputs)
        listed = backup_command(stack, "backups")
        assert [backup for backup in backups if backup not in listed] == []
        backup_command(stack, "verify-backup", "--backup", backups[0])

        # The release's backup, its binary logs, and those that today's agents archived, as one chain.
        new_point = restore_point()
        cluster.ask(cluster.members[0], "DROP DATABASE kept")
        restore(stack, "--backup", backups[0], "--to", new_point)
        for member in cluster.members:
            assert cluster.ask(member, _ROWS) == [("größer",), (None,), ("archived",), ("later",)]
            assert ledger.lost_on(member.endpoint) == balanced.lost_on(member.endpoint) == set()

        restore(stack, "--to", old_point)
        for member in cluster.members:
            assert cluster.ask(member, _ROWS) == [("größer",), (None,), ("archived",)]
        assert balanced.longest_pause_seconds < PAUSE_SECONDS


@pytest.mark.long
@pytest.mark.usefixtures("running_sandbox")
@pytest.mark.parametrize("release", ["fdc8343", "22ad1f6f"])
def test_a_stack_that_up_refuses_is_still_restored_and_destroyed(tmp_path: Path, release: str) -> None:
    with deployed_by(release, tmp_path, "backup") as stack:
        cluster = Cluster.of(stack.outputs())
        backup_command(stack, "backup")
        point = restore_point()
        cluster.ask(cluster.members[0], "DROP DATABASE kept")
        await_archived(lambda: backup_command(stack, "backups"), point)
        assert_refused(stack)
        backup_command(stack, "restore", "--to", point, "--yes")
        for member in cluster.members:
            assert cluster.ask(member, _ROWS) == [("größer",), (None,)]
