"""Stacks that released versions deployed, taken over by today's program; those before 0.7.0 through 0.7.0."""

import re
import subprocess
import time
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.balancer_clients import balancer_ports
from tests.e2e.cluster import Cluster
from tests.e2e.figures import Figures
from tests.e2e.ledger import Ledger
from tests.e2e.releases import OLDEST_TO_UPDATE, update_to_oldest
from tests.e2e.restore_points import await_archived, restore_point
from tests.e2e.stack import ROOT, Stack, await_condition
from tests.e2e.takeover import PAUSE_SECONDS, ROWS, deployed_by, take_over
from tests.e2e.witness import witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]


def assert_refused(stack: Stack) -> None:
    """Today's program reads the state of a release before 0.7.0, and `up` changes nothing but names 0.7.0."""
    stack.program, before = ROOT, stack.outputs()
    stack.run("refresh", "--yes", "--skip-preview")
    done = stack.up(check=False)
    assert done.returncode != 0
    assert f"commit {OLDEST_TO_UPDATE}" in done.stdout + done.stderr
    assert stack.outputs() == before


@pytest.mark.usefixtures("running_sandbox")
def test_the_rows_of_7c108cc_stay_and_no_server_is_touched(tmp_path: Path) -> None:
    with deployed_by("7c108cc", tmp_path) as stack:
        assert_refused(stack)
        update_to_oldest(stack, tmp_path)
        assert take_over(stack).longest_pause_seconds < PAUSE_SECONDS
        cluster = Cluster.of(stack.outputs())
        assert cluster.ask(cluster.members[-1], ROWS) == [("größer",), (None,)]

        # The rest of the main path, for the older generation of servers and members.
        with witnessed(cluster):
            cluster.kill(*cluster.members)
            cluster.await_recovered()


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
            assert cluster.ask(member, ROWS) == [("größer",), (None,), ("archived",), ("later",)]
            assert ledger.lost_on(member.endpoint) == balanced.lost_on(member.endpoint) == set()

        restore(stack, "--to", old_point)
        for member in cluster.members:
            assert cluster.ask(member, ROWS) == [("größer",), (None,), ("archived",)]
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
            assert cluster.ask(member, ROWS) == [("größer",), (None,)]
