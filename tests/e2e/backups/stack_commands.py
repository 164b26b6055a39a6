"""Runs `galera-swarm` commands and SQL on a deployed stack, and looks at its backups."""

import json
import subprocess
from datetime import UTC, datetime
from typing import Any

from galera_swarm.cli.operations.backup.agents import agents_of, ask_any
from galera_swarm.cli.operations.backup.listing import Stored, stored
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Ledger, ask
from tests.e2e.stack import ROOT, Stack, await_condition


def run(stack: Stack, *words: str, status: int | None = 0) -> str:
    """Return what a command prints; its errors if it has to fail. status: None for any."""
    command = [str(ROOT / "tools/cli"), "--stack", stack.name, *words]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=900, check=False)
    print(done.stderr + done.stdout)
    assert status in (None, done.returncode), done.stderr + done.stdout
    return done.stderr if status else done.stdout


def sql(stack: Stack, statements: str) -> list[str]:
    return run(stack, "sql", "-e", statements, "demo").split()


def backups_in_status(stack: Stack) -> dict[str, Any]:
    return dict(json.loads(run(stack, "status", "--json", status=None))["backup"])


def state(stack: Stack, what: str) -> str | None:
    """Return the state of a row in the backup table of `status`."""
    return backups_in_status(stack).get(what, {}).get("state")


def await_tested(stack: Stack) -> None:
    await_condition("a restore test", lambda: state(stack, "restoreTest") == "good", timeout=420, every=5)


def newest(outputs: dict[str, Any]) -> Stored:
    """Return the newest backup in the repository."""
    with agents_of(outputs) as agents:
        return stored(ask_any(agents, "backups"))[0]


def back_up(stack: Stack, outputs: dict[str, Any]) -> None:
    """Take a backup now. The command waits for one that is running."""
    now = datetime.now(UTC).replace(microsecond=0)
    run(stack, "backup")
    await_condition("a backup", lambda: newest(outputs).at >= now, timeout=300, every=2)


def in_store(outputs: dict[str, Any]) -> datetime:
    """Waits until everything written so far is archived; returns the latest restorable time."""
    now = datetime.now(UTC)
    await_condition("the log in the store", lambda: newest(outputs).until > now, timeout=90, every=2)
    return newest(outputs).until


def more_rows(ledger: Ledger) -> set[int]:
    """Waits for more acknowledged rows, and returns all of them."""
    ledger.await_writes(50)
    return set(ledger.acknowledged)


def all_is_as_the_stack_has_it(stack: Stack, outputs: dict[str, Any]) -> None:
    """Check the members and the passwords, and that a preview shows no change."""
    cluster = Cluster.of(outputs)
    cluster.await_synced(60)  # a backup desyncs its member for a moment
    for endpoint in cluster.endpoints:
        assert ask(endpoint, outputs["databaseUserPasswords"]["demo@%"], "SELECT 1", user="demo") == [(1,)]
    assert stack.changes() == {}
