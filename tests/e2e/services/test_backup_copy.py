"""The password is changed, the backups are copied, and a new stack is restored from the copy alone.

The tests of this module share one stack and run in order.
"""

import json
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from galera_swarm.settings.model.backup import Backup, BackupSource, BackupStore
from tests.e2e.cloud import bring_images, docker, node_container
from tests.e2e.restore_points import restore_point
from tests.e2e.services.stack_commands import run, sql
from tests.e2e.stack import ROOT, Stack, await_condition, temporary_stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

PASSWORD, PASSWORD_OF_COPY = "a new password", "no server sees this"


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    bring_images(Backup().image, Backup().store_image, Backup().agent_image, timeout=2700)
    with temporary_stack(
        "vault",
        tmp_path_factory.mktemp("vault"),
        servers__hostnamePrefix="vault",
        servers__count=1,
        network__subnet="172.16.97.0/24",
        backup={"enabled": True},
    ) as made:
        made.up(timeout=1800)
        await_condition(
            "the first restore test", lambda: state(made, "restoreTest") == "good", timeout=600, every=5
        )
        yield made


def state(stack: Stack, what: str) -> str | None:
    """Return the state of a row in the backup table of `status`."""
    found = json.loads(run(stack, "status", "--json", status=None))["backup"]
    return found[what]["state"] if what in found else None


def opens(password: str) -> bool:
    restic = f"docker run --rm -i -v {BackupStore().path}:/r:ro --entrypoint restic {Backup().image}"
    command = f"{restic} -r /r --no-lock --password-file /dev/stdin cat config"
    done = subprocess.run(
        ["docker", "exec", "-i", node_container("vault-1"), "sh", "-c", command],
        input=password,
        text=True,
        check=False,
    )
    assert done.returncode in (0, 12)
    return done.returncode == 0


def test_a_generated_password_is_warned_about_and_can_be_changed(stack: Stack) -> None:
    generated = stack.outputs()["backupPassword"]
    assert state(stack, "password") == "warning"
    stack.set("backup", {"enabled": True, "password": PASSWORD})
    stack.up(timeout=1800)
    assert (opens(PASSWORD), opens(generated), state(stack, "password")) == (True, False, None)
    assert stack.changes() == {}
    run(stack, "backup")


def test_backups_are_enabled_again_with_another_password(stack: Stack) -> None:
    for section in ({"enabled": False}, {"enabled": True, "password": "a third"}):
        stack.set("backup", section)
        stack.up(timeout=1800)
    assert (opens("a third"), opens(PASSWORD), stack.outputs()["backupPassword"]) == (True, False, "a third")
    assert stack.changes() == {}
    run(stack, "backup")


def test_a_new_stack_is_restored_to_a_moment_from_the_copy_alone(
    stack: Stack, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    copy = tmp_path / "copy"
    monkeypatch.setenv("RESTIC_PASSWORD", PASSWORD_OF_COPY)
    sql(stack, "CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)")
    run(stack, "backup-copy", "--to", str(copy))
    sql(stack, "INSERT INTO orders VALUES (2)")
    moment = restore_point()
    sql(stack, "DROP TABLE orders")
    run(stack, "backup-copy", "--to", str(copy))
    assert state(stack, "copy") == "good"
    assert "is its disk mounted" in run(stack, "backup-copy", "--to", f"{tmp_path}/unmounted", status=1)
    monkeypatch.setenv("RESTIC_PASSWORD", PASSWORD)
    assert "another password" in run(stack, "backup-copy", "--to", str(copy), status=1)
    monkeypatch.delenv("RESTIC_PASSWORD")

    stack.run("destroy", "--yes", "--skip-preview")
    stack.set(
        "backup", {"enabled": True, "passwordStored": True, "restoreFrom": {"password": PASSWORD_OF_COPY}}
    )
    stack.up(timeout=1800)
    assert state(stack, "password") is None
    docker("cp", "--archive", f"{copy}/.", f"{node_container('vault-1')}:{BackupSource().path}")

    command = [str(ROOT / "tools/cli"), "--stack", stack.name, "restore", "--to", moment, "--yes"]
    with subprocess.Popen(command, cwd=ROOT, stderr=subprocess.PIPE, text=True) as restoring:
        assert any("starting every member" in line for line in restoring.stderr or ())
        scaled = ("exec", node_container("vault-1"), "docker", "ps", "-qf", "name=galera-1")
        await_condition("the member", lambda: bool(docker(*scaled)), timeout=300, every=0.2)
        restoring.send_signal(signal.SIGTERM)
    await_condition("the warning", lambda: state(stack, "restore") == "warning", timeout=300, every=3)
    run(stack, "restore", "--resume")
    assert (sql(stack, "SELECT SUM(id) FROM orders")[-1], state(stack, "restore")) == ("3", None)
