"""The backup directory moves, and the power fails just after the first backup there."""

import json

import pytest

from tests.e2e.backups.stack_commands import await_tested, backups_in_status, run
from tests.e2e.cloud import node_container
from tests.e2e.cluster import Cluster
from tests.e2e.stack import Stack, await_condition
from tests.faults.soak.faults import power_cut, undo
from tests.faults.soak.site import PATIENCE_SECONDS, Server

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]


def has_backup(stack: Stack) -> bool:
    listed = run(stack, "backups", "--json", status=None)
    return bool(listed and json.loads(listed)["backups"])


def last_restore_test(stack: Stack) -> str | None:
    return backups_in_status(stack)["restoreTest"]["last"]


def test_a_new_repository_survives_a_power_cut(stack: Stack) -> None:
    await_tested(stack)
    former, outputs = last_restore_test(stack), stack.outputs()
    servers = [
        Server(host["hostname"], int(host["id"]), node_container(host["hostname"]))
        for host in outputs["servers"]
    ]
    servers[0].run("mount -o remount,commit=900 /var/lib/docker")  # or chance decides what reaches the disk
    stack.set("backup.to.path", "/var/lib/docker/new-repository")
    run(stack, "up", "--yes")
    await_condition("the first backup", lambda: has_backup(stack), PATIENCE_SECONDS, every=2)
    try:
        power_cut(servers, lambda: None)
    finally:
        undo(servers)
    Cluster.of(outputs).await_recovered(PATIENCE_SECONDS)
    await_condition("the backup to open", lambda: has_backup(stack), 120, every=5)
    await_condition(
        "a restore test of the new repository",
        lambda: last_restore_test(stack) not in (None, former),
        PATIENCE_SECONDS,
        every=5,
    )
