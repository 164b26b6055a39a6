"""Two stacks restore each other's backups, and change their repositories' passwords.

A new stack takes over the shared stack's repository, as if that stack were lost. The shared stack then
becomes a clone of the new one, from its second copy alone. The tests run in order.
"""

import json
import signal
import subprocess
from pathlib import Path

import pytest

from galera_swarm.cli.operations.backup.agents import agents_of
from galera_swarm.cli.operations.backup.listing import shown
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.backup import Backup, BackupSource, BackupStore
from tests.e2e.backups.stack_commands import (
    all_is_as_the_stack_has_it,
    back_up,
    in_store,
    more_rows,
    newest,
    run,
    sql,
    state,
)
from tests.e2e.cloud import docker, node_container, on_node
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Ledger
from tests.e2e.restore_points import restore_point
from tests.e2e.stack import ROOT, Stack, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

PASSWORD, PASSWORD_OF_COPY = "a new password", "not the one of its source"
OWN, SOURCE = BackupStore().path, BackupSource().path
#: The servers with the repositories of the shared stack and of the new one.
SERVER, NEW_SERVER = "vault-1", "heir-1"


def opens(server: str, password: str) -> bool:
    restic = f"docker run --rm -i -v {OWN}:/r:ro --entrypoint restic {Backup().image}"
    command = f"{restic} -r /r --no-lock --password-file /dev/stdin cat config"
    done = subprocess.run(
        ["docker", "exec", "-i", node_container(server), "sh", "-c", command],
        input=password,
        text=True,
        check=False,
    )
    assert done.returncode in (0, 12)
    return done.returncode == 0


def test_a_generated_password_is_warned_about_until_it_is_stored(stack: Stack) -> None:
    """The same `up` names the source for the tests below."""
    assert state(stack, "password") == "warning"
    stack.set("backup.passwordStored", True)
    stack.set("backup.restoreFrom.password", PASSWORD_OF_COPY)
    run(stack, "up", "--yes")
    assert state(stack, "password") is None
    assert "no backup repository" in run(stack, "backups", status=1)


def test_a_dropped_table_comes_back_as_in_the_tutorial(stack: Stack) -> None:
    listed = json.loads(run(stack, "backups", "--own", "--json"))
    assert any(backup["restoreTested"] for backup in listed["backups"])
    sql(stack, "CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1), (2)")
    sql(stack, "DROP TABLE orders")
    before = run(stack, "backups", "--own", "--find", "DROP TABLE orders").splitlines()[1].split()[3]
    run(stack, "restore", "--own", "--to", before, "--table", "demo.orders", "--into", "demo_restored")
    moved = sql(stack, "RENAME TABLE demo_restored.orders TO orders; SELECT SUM(id) FROM orders")
    assert moved[-1] == "3"
    assert "RENAME" in run(stack, "backups", "--own", "--find", "RENAME")


def test_a_new_stack_has_what_the_repository_of_a_lost_one_has(
    stack: Stack, new_stack: Stack, tmp_path: Path
) -> None:
    """Only the old stack's password remains, and its directory as it was when the REST server stopped."""
    before = stack.outputs()
    cluster = Cluster.of(before)
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        back_up(stack, before)
        kept = more_rows(ledger)
        until = in_store(before)
        store = on_node(SERVER, "docker pause $(docker ps -qf name=backup-store)")
        docker("cp", "--archive", f"{node_container(SERVER)}:{OWN}", f"{tmp_path}/store")
        on_node(SERVER, f"docker unpause {store}")

    docker("cp", "--archive", f"{tmp_path}/store/.", f"{node_container(NEW_SERVER)}:{OWN}")
    new_stack.set("backup", {"enabled": True, "password": before["backupPassword"]})
    new_stack.up()
    outputs = new_stack.outputs()
    assert outputs["database"]["clusterUuid"] != before["database"]["clusterUuid"]
    assert outputs["databaseRootPassword"] != before["databaseRootPassword"]
    end = newest(outputs).until
    assert end >= until
    assert shown(end) in run(new_stack, "backups")
    run(new_stack, "restore", "--to", shown(end), "--yes")
    assert ledger.lost_on(Cluster.of(outputs).endpoints[0]).isdisjoint(kept)
    all_is_as_the_stack_has_it(new_stack, outputs)
    with agents_of(outputs) as agents, pytest.raises(OperationError, match="belongs to another cluster"):
        agents[0].run("take")
    assert newest(outputs).at <= until
    run(new_stack, "backup", "--take-over")
    assert newest(outputs).at > end
    run(new_stack, "verify-backup")


def test_backups_are_enabled_again_with_another_password(new_stack: Stack) -> None:
    former = new_stack.config["backup"]["password"]
    for section in ({"enabled": False}, {"enabled": True, "password": PASSWORD}):
        new_stack.set("backup", section)
        new_stack.up()
    assert (opens(NEW_SERVER, PASSWORD), opens(NEW_SERVER, former)) == (True, False)
    assert new_stack.outputs()["backupPassword"] == PASSWORD
    assert new_stack.changes() == {}
    run(new_stack, "backup")


def test_tables_come_back_from_another_stacks_second_copy(
    stack: Stack, new_stack: Stack, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    copy = str(tmp_path / "copy")
    monkeypatch.setenv("RESTIC_PASSWORD", PASSWORD_OF_COPY)
    sql(new_stack, "CREATE TABLE bills (id INT PRIMARY KEY); INSERT INTO bills VALUES (1)")
    run(new_stack, "backup-copy", "--to", copy)
    sql(new_stack, "CREATE EVENT mails ON SCHEDULE EVERY 1 DAY DO DO 0; INSERT INTO bills VALUES (2)")
    moment = restore_point()
    sql(new_stack, "DROP TABLE bills; CREATE TABLE bills (id INT PRIMARY KEY); INSERT INTO bills VALUES (8)")
    run(new_stack, "backup-copy", "--to", copy)
    assert state(new_stack, "copy") == "good"
    assert "is its disk mounted" in run(new_stack, "backup-copy", "--to", f"{tmp_path}/unmounted", status=1)
    monkeypatch.setenv("RESTIC_PASSWORD", "a wrong one")
    assert "another password" in run(new_stack, "backup-copy", "--to", copy, status=1)
    monkeypatch.delenv("RESTIC_PASSWORD")

    docker("cp", "--archive", f"{copy}/.", f"{node_container(SERVER)}:{SOURCE}")
    untouched = source_files()
    found = json.loads(run(stack, "backups", "--find", "DROP TABLE bills", "--json"))["statements"]
    for database, target in {"as_found": found[0]["restoreTo"], "by_time": moment}.items():
        run(stack, "restore", "--to", target, "--table", "demo.bills", "--into", database)
        assert sql(stack, f"SELECT SUM(id) FROM {database}.bills")[-1] == "3"
    assert source_files() == untouched


def source_files() -> str:
    return on_node(SERVER, f"find {SOURCE} -printf '%p %s %T@\\n' | sort")


def test_a_clone_has_the_copys_data_with_events_off_after_an_interruption(stack: Stack) -> None:
    untouched = source_files()
    command = [str(ROOT / "tools/cli"), "--stack", stack.name, "restore", "--yes"]
    with subprocess.Popen(command, cwd=ROOT, stderr=subprocess.PIPE, text=True) as restoring:
        assert any("starting every member" in line for line in restoring.stderr or ())
        await_condition("a member", lambda: bool(on_node(SERVER, "docker ps -qf name=galera-1")), 300, 0.2)
        restoring.send_signal(signal.SIGTERM)
    await_condition("the warning", lambda: state(stack, "restore") == "warning", timeout=300, every=3)
    run(stack, "restore", "--resume")

    assert (sql(stack, "SELECT SUM(id) FROM bills")[-1], state(stack, "restore")) == ("8", None)
    assert sql(stack, "SELECT status FROM mysql.event WHERE db = 'demo'")[-1] == "DISABLED"
    assert source_files() == untouched
    mount = "docker exec $(docker ps -qf name=backup-source) grep ' /data ' /proc/mounts"
    assert " ro," in on_node(SERVER, mount)
    all_is_as_the_stack_has_it(stack, stack.outputs())


def test_a_generated_password_can_be_changed(stack: Stack) -> None:
    """The same `up` removes the source, so that later modules restore from the stack's own repository."""
    generated = stack.outputs()["backupPassword"]
    stack.set("backup", {"enabled": True, "password": PASSWORD})
    run(stack, "up", "--yes")
    assert (opens(SERVER, PASSWORD), opens(SERVER, generated), state(stack, "password")) == (
        True,
        False,
        None,
    )
    assert stack.changes() == {}
    run(stack, "backup")
