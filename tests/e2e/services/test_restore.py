"""A whole stack is restored to a moment, and a lost stack's repository is restored into a new stack.

The tests of this module share one stack and run in order.
"""

import subprocess
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.cli.operations.backup.agents import agents_of, ask_any
from galera_swarm.cli.operations.backup.listing import Stored, shown, stored
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import bring_images, docker, node_container
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Ledger, ask, connect
from tests.e2e.promotion import frozen
from tests.e2e.stack import ROOT, Stack, await_condition, temporary_stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

STORE = {"server": "back-3", "path": "/var/backups/galera-swarm"}


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    bring_images(Backup().image, Backup().store_image, Backup().agent_image, timeout=2700)
    with temporary_stack(
        "back",
        tmp_path_factory.mktemp("back"),
        servers__hostnamePrefix="back",
        network__subnet="172.16.108.0/24",
        database__tls={"clients": "required"},
        backup={"enabled": True, "to": STORE},
    ) as made:
        made.up(timeout=1800)
        yield made


def make(stack: Stack, target: str, **words: str) -> str:
    """Return the output of a command from the manual."""
    given = (f"{name}={value}" for name, value in words.items())
    done = subprocess.run(
        ["make", "--no-print-directory", target, f"STACK={stack.name}", *given],
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=900,
        check=False,
    )
    output = done.stdout + done.stderr
    assert done.returncode == 0, output
    print(output)
    return output


def newest(outputs: dict[str, Any]) -> Stored:
    """Return the newest backup in the repository."""
    with agents_of(outputs) as agents:
        return stored(ask_any(agents, "backups"))[0]


def back_up(stack: Stack, outputs: dict[str, Any]) -> None:
    """Take a backup now. The command waits for one that is running."""
    now = datetime.now(UTC).replace(microsecond=0)
    make(stack, "backup")
    await_condition("a backup", lambda: newest(outputs).at >= now, timeout=300, every=2)


def in_store(outputs: dict[str, Any]) -> datetime:
    """Waits until everything written so far is archived; returns the latest restorable time."""
    now = datetime.now(UTC)
    await_condition("the log in the store", lambda: newest(outputs).until > now, timeout=90, every=2)
    return newest(outputs).until


def more_rows(ledger: Ledger, count: int = 50) -> set[int]:
    """Waits for that many more acknowledged rows, and returns all of them."""
    wanted = len(ledger.acknowledged) + count
    await_condition("rows", lambda: len(ledger.acknowledged) >= wanted, timeout=60)
    return set(ledger.acknowledged)


def last_gtid(cluster: Cluster) -> str:
    """Return the GTID of the clients' last write, read on the first member once it has caught up."""
    connection = connect(cluster.endpoints[0], cluster.password, seconds=30)
    with connection, connection.cursor() as cursor:
        cursor.execute("SET SESSION wsrep_sync_wait = 1")
        cursor.execute("SELECT @@gtid_binlog_pos")
        return next(gtid for gtid in str(cursor.fetchone()[0]).split(",") if gtid.startswith("1-"))


def all_is_as_the_stack_has_it(stack: Stack, outputs: dict[str, Any]) -> None:
    """Check the members and the passwords, and that a preview shows no change."""
    cluster = Cluster.of(outputs)
    cluster.await_synced(60)  # a backup desyncs its member for a moment
    for endpoint in cluster.endpoints:
        assert ask(endpoint, outputs["databaseUserPasswords"]["demo@%"], "SELECT 1", user="demo") == [(1,)]
    assert stack.changes() == {}


def test_back_to_the_newest_moment(stack: Stack) -> None:
    outputs = stack.outputs()
    cluster = Cluster.of(outputs)
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        back_up(stack, outputs)
        kept = more_rows(ledger)
        in_store(outputs)
        make(stack, "restore", YES="1")
        more_rows(ledger)
    print(f"{ledger.longest_pause_seconds:.1f} s without a write")
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint).isdisjoint(kept)
    all_is_as_the_stack_has_it(stack, outputs)


def test_back_to_a_transaction_before_a_table_was_dropped_and_a_password_changed(stack: Stack) -> None:
    outputs = stack.outputs()
    cluster = Cluster.of(outputs)
    password = outputs["databaseUserPasswords"]["demo@%"]
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        cluster.ask(cluster.members[0], "ALTER USER demo@'%' IDENTIFIED BY 'of another time'")
        back_up(stack, outputs)
        kept = more_rows(ledger)
        gtid = last_gtid(cluster)
        until = len(ledger.acknowledged) + 1  # one may be in flight
        more_rows(ledger)
        cluster.ask(cluster.members[0], f"ALTER USER demo@'%' IDENTIFIED BY '{password}'")
        cluster.ask(cluster.members[0], "DROP TABLE ledger.entries")
        late = set(ledger.acknowledged[until:])
        in_store(outputs)
        output = make(stack, "restore", TO=gtid, BACKUP=newest(outputs).id, YES="1")  # GTIDs were used again
        more_rows(ledger)
    assert f"the last transaction in it is {gtid}" in output
    for endpoint in cluster.endpoints:
        lost = ledger.lost_on(endpoint)
        assert lost.isdisjoint(kept)
        assert lost >= late
    all_is_as_the_stack_has_it(stack, outputs)


def test_a_new_stack_has_what_the_repository_of_a_lost_one_has(stack: Stack, tmp_path: Path) -> None:
    """Only the old stack's repository directory, as it was when its server stopped, and password remain."""
    before = stack.outputs()
    cluster = Cluster.of(before)
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        back_up(stack, before)
        kept = more_rows(ledger)
        until = in_store(before)
        with frozen([member for member in cluster.members if member.hostname == STORE["server"]]):
            docker(
                "cp", "--archive", f"{node_container(STORE['server'])}:{STORE['path']}", f"{tmp_path}/store"
            )
    stack.run("destroy", "--yes", "--skip-preview")

    stack.set("backup", {"enabled": False})
    stack.up(timeout=1800)
    docker("cp", "--archive", f"{tmp_path}/store/.", f"{node_container(STORE['server'])}:{STORE['path']}")
    stack.set("backup", {"enabled": True, "to": STORE, "password": before["backupPassword"]})
    stack.up(timeout=1800)
    outputs = stack.outputs()
    assert outputs["database"]["clusterUuid"] != before["database"]["clusterUuid"]
    assert outputs["databaseRootPassword"] != before["databaseRootPassword"]
    assert shown(until) in make(stack, "backups")
    make(stack, "restore", TO=shown(until), YES="1")
    for endpoint in Cluster.of(outputs).endpoints:
        assert ledger.lost_on(endpoint).isdisjoint(kept)
    all_is_as_the_stack_has_it(stack, outputs)
    with agents_of(outputs) as agents, pytest.raises(OperationError, match="belongs to another cluster"):
        agents[0].run("take")
    assert newest(outputs).at <= until
    make(stack, "backup", TAKE_OVER="1")
    assert newest(outputs).at > until
    make(stack, "verify-backup")
