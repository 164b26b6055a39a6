"""The server with the backup repository is lost permanently, and replaced as the runbook says."""

import subprocess
from pathlib import Path

import pytest

from galera_swarm.settings.model.backup import Backup, BackupStore
from tests.e2e.backups.stack_commands import backups_in_status, run, sql, state
from tests.e2e.cloud import cancel_by_hand, guests, node_container
from tests.e2e.restore_points import restore_point
from tests.e2e.stack import Stack, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]


def in_mirror(password: str, words: str) -> str:
    """Return the output of the manual's restic command on the second server."""
    restic = f"docker run --rm -i --entrypoint restic -v {BackupStore().path}:/repo:ro {Backup().image}"
    command = ["docker", "exec", "-i", node_container("vault-2"), "sh", "-c"]
    line = f"{restic} -r /repo --no-lock {words}"
    return subprocess.run(
        [*command, line], input=password, stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def test_a_moment_and_the_state_outlive_the_first_server(stack: Stack, tmp_path: Path) -> None:
    outputs = stack.outputs()
    sql(stack, "CREATE TABLE parcels (id INT PRIMARY KEY); INSERT INTO parcels VALUES (1)")
    run(stack, "backup")
    sql(stack, "INSERT INTO parcels VALUES (2)")
    moment = restore_point()
    sql(stack, "DROP TABLE parcels")
    # No backup after this one can lead to the moment.
    dropped = restore_point()

    def is_mirrored() -> bool:
        times = {what: row["last"] or "" for what, row in backups_in_status(stack).items()}
        return min(times["log"], times["mirror"])[:19].replace("T", " ") > dropped[:19].replace("T", " ")

    await_condition("the mirror", is_mirrored, 300, every=5)

    cancel_by_hand(outputs["servers"][0]["id"])
    await_condition("the end of the server", lambda: "vault-1" not in guests("vault-"), 120)
    in_mirror(outputs["backupPassword"], "check --read-data")
    (file := tmp_path / "state.json").write_text(
        in_mirror(outputs["backupPassword"], "dump --tag state latest state.json")
    )
    stack.run("rm", "--yes", "--force", "--preserve-config")
    run(stack, "recover-state", "--file", str(file), "--yes")
    assert stack.outputs() == outputs

    stack.run("refresh", "--yes", "--skip-preview", "--target", "**VirtualGuest::vault-1")
    run(stack, "up", "--yes")
    await_condition(
        "the mirror of the new server's repository",
        lambda: state(stack, "mirror") == state(stack, "backup") == "good",
        300,
        every=5,
    )
    run(stack, "restore", "--to", moment, "--yes")
    assert sql(stack, "SELECT SUM(id) FROM parcels")[-1] == "3"
