"""A new MariaDB release series rolls through a stack while a client writes; a downgrade is refused."""

import time
from collections.abc import Callable

from tests.e2e.cloud import kill_database
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Ledger
from tests.e2e.stack import Stack

OLD, NEW = "mariadb:10.11", "mariadb:11.8"
#: Seconds without a write, on a machine that may be busy.
PAUSE_SECONDS = 30.0


def upgraded_with_no_way_back(
    stack: Stack, cluster: Cluster, interrupt: Callable[[], None] = lambda: None
) -> str:
    """Upgrade a stack from `OLD` to `NEW`, crash all its members, and return the output of the upgrade.

    interrupt: called just before that `up`, while the client writes.
    """
    assert "upgrade to mariadb:11.4 first" in _refusal(stack, cluster, NEW)

    stack.set("database.upgradePast", ["11.4"])
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        begun = time.monotonic()
        interrupt()
        done = stack.up(timeout=1800)
    pause, rows = ledger.longest_pause_seconds, len(ledger.acknowledged)
    print(f"upgrade: {time.monotonic() - begun:.0f} s, {pause:.1f} s of them without a write, {rows} rows")
    assert pause < PAUSE_SECONDS
    assert cluster.synced()
    for member in cluster.members:
        assert str(cluster.ask(member, "SELECT @@version")[0][0]).startswith("11.8.")
        assert cluster.ask(member, "SHOW TABLES FROM mysql LIKE 'galera_swarm_upgrade'") == []
        assert ledger.lost_on(member.endpoint) == set()
    assert stack.changes() == {}

    _all_come_back_from_a_kill(cluster, also_holding=ledger)
    assert "a downgrade is not possible" in _refusal(stack, cluster, OLD)
    stack.set("database.image", NEW)
    return done.stdout + done.stderr


def _all_come_back_from_a_kill(cluster: Cluster, also_holding: Ledger) -> None:
    with Ledger(cluster.endpoints, cluster.password, name="killed") as ledger:
        ledger.await_writes(100)
        for member in cluster.members:
            kill_database(member.hostname)
        cluster.await_fallen()
        took = cluster.await_synced(180)
    print(f"all killed: {took:.1f} s to three Synced, {ledger.longest_pause_seconds:.1f} s without a write")
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint) == also_holding.lost_on(endpoint) == set()
    assert cluster.status(cluster.members[0])["wsrep_cluster_state_uuid"] == cluster.uuid


def _refusal(stack: Stack, cluster: Cluster, image: str) -> str:
    """Return the output of an `up` that must be refused without touching any member."""
    before = cluster.containers()
    stack.set("database.image", image)
    done = stack.up(check=False)
    assert done.returncode != 0
    assert cluster.containers() == before
    return " ".join(done.stdout.split())
