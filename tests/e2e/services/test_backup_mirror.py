"""The server with the backup repository is lost permanently, and replaced as the runbook says."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings.model.backup import Backup, BackupStore
from tests.e2e.cloud import bring_images, cancel_by_hand, guests, node_container
from tests.e2e.restore_points import restore_point
from tests.e2e.services.stack_commands import run, sql
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

NAME = "test-mirror"


@pytest.fixture
def site(running_sandbox: None) -> Iterator[Stack]:
    bring_images(Backup().image, Backup().store_image, Backup().agent_image, timeout=2700)
    made = Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml", dev_config())
    made.set("servers.hostnamePrefix", "mirror")
    made.set("backup.enabled", True)
    try:
        run(made, "up")
        yield made
    finally:
        made.take_away()
        made.config_file.unlink(missing_ok=True)
        shutil.rmtree(ROOT / ".secrets" / NAME, ignore_errors=True)


def backups_in_status(site: Stack) -> dict[str, Any]:
    return dict(json.loads(run(site, "status", "--json", status=None))["backup"])


def in_mirror(password: str, words: str) -> str:
    """Return the output of the manual's restic command on the second server."""
    restic = f"docker run --rm -i --entrypoint restic -v {BackupStore().path}:/repo:ro {Backup().image}"
    command = ["docker", "exec", "-i", node_container("mirror-2"), "sh", "-c"]
    line = f"{restic} -r /repo --no-lock {words}"
    return subprocess.run(
        [*command, line], input=password, stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def test_a_moment_and_the_state_outlive_the_first_server(site: Stack, tmp_path: Path) -> None:
    outputs = site.outputs()
    sql(site, "CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)")
    await_condition("a backup", lambda: backups_in_status(site)["backup"]["state"] == "good", 300, every=5)
    sql(site, "INSERT INTO orders VALUES (2)")
    moment = restore_point()
    sql(site, "DROP TABLE orders")
    # No backup after this one can lead to the moment.
    dropped = restore_point()

    def is_mirrored() -> bool:
        times = {what: row["last"] or "" for what, row in backups_in_status(site).items()}
        return min(times["log"], times["mirror"])[:19].replace("T", " ") > dropped[:19].replace("T", " ")

    await_condition("the mirror", is_mirrored, 300, every=5)

    cancel_by_hand(outputs["servers"][0]["id"])
    await_condition("the end of the server", lambda: "mirror-1" not in guests("mirror-"), 120)
    in_mirror(outputs["backupPassword"], "check --read-data")
    (state := tmp_path / "state.json").write_text(
        in_mirror(outputs["backupPassword"], "dump --tag state latest state.json")
    )
    site.run("rm", "--yes", "--force", "--preserve-config")
    run(site, "recover-state", "--file", str(state), "--yes")
    assert site.outputs() == outputs

    site.run("refresh", "--yes", "--skip-preview", "--target", "**VirtualGuest::mirror-1")
    run(site, "up", "--yes")
    await_condition(
        "the mirror of the new server's repository",
        lambda: {backups_in_status(site)[what]["state"] for what in ("mirror", "backup")} == {"good"},
        300,
        every=5,
    )
    run(site, "restore", "--to", moment, "--yes")
    assert sql(site, "SELECT SUM(id) FROM orders")[-1] == "3"
