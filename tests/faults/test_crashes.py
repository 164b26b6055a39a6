"""Processes and servers that die."""

import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from bench.results import Figure
from tests.e2e.cloud import ROOT
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import connect
from tests.e2e.stack import await_condition
from tests.e2e.witness import witnessed

#: The first test of a mode waits for its stack, and for images where they have to be built.
pytestmark = [pytest.mark.faults, pytest.mark.timeout(2700)]


def test_one_member_killed(cluster: Cluster, measured: list[Figure]) -> None:
    with witnessed(cluster) as witness:
        took = cluster.crash(cluster.members[0])
    step = "one member kill -9"
    measured += [
        Figure(step=step, what="no write acknowledged", value=witness.longest_pause_seconds, target=10.0),
        Figure(step=step, what="all Synced", value=took, target=15.0, note=f"{witness.rows} rows, none lost"),
    ]


def test_all_members_killed(cluster: Cluster, measured: list[Figure]) -> None:
    with witnessed(cluster) as witness:
        took = cluster.crash(*cluster.members)
    _same_history(cluster)
    step = "all members kill -9"
    measured += [
        Figure(step=step, what="no write acknowledged", value=witness.longest_pause_seconds, target=45.0),
        Figure(step=step, what="all Synced", value=took, target=45.0, note=f"{witness.rows} rows, none lost"),
    ]


def test_all_members_stopped_gracefully_and_started_again(cluster: Cluster, measured: list[Figure]) -> None:
    with witnessed(cluster) as witness:
        for member in reversed(cluster.members):
            cluster.stop(member)
        begun = time.monotonic()
        cluster.start(*cluster.members)
        cluster.await_synced()
        took = time.monotonic() - begun
    _same_history(cluster)
    note = f"{witness.rows} rows, none lost"
    measured.append(
        Figure(step="all stopped in order", what="started again: Synced", value=took, target=45.0, note=note)
    )


@pytest.mark.parametrize("is_behind", [True, False])
def test_all_servers_lose_power_during_an_alter(cluster: Cluster, is_behind: bool) -> None:
    """The soak covers only mode `ordered`."""
    first, second, third = cluster.members
    cluster.ask(first, "CREATE OR REPLACE DATABASE d")
    cluster.ask(first, "CREATE TABLE d.t (id INT PRIMARY KEY) SELECT seq id FROM d.seq_1_to_1000")
    alter = "ALTER TABLE d.t ADD c TEXT AS (SHA2(REPEAT(id, 3000000), 512)) STORED"

    def is_altering() -> bool:
        reached = (first, second) if is_behind else cluster.members
        return all("copy to tmp" in str(cluster.ask(one, "SHOW PROCESSLIST")) for one in reached)

    with connect(third.endpoint, cluster.password, seconds=60) as dump, ThreadPoolExecutor() as pool:
        if is_behind:
            dump.query("FLUSH TABLES WITH READ LOCK")
        cluster.ask(first, "INSERT INTO d.t SELECT seq FROM d.seq_1001_to_1005")
        pool.submit(cluster.ask, first, alter)
        await_condition("the ALTER", is_altering, 60)
        for action in ("crash", "boot"):
            _sandbox("fault", "node", *(member.hostname for member in cluster.members), action)
    cluster.await_recovered(timeout=400)
    _same_history(cluster)
    assert [cluster.ask(one, "SELECT COUNT(*) FROM d.t") for one in cluster.members] == [[(1005,)]] * 3
    assert len({cluster.ask(one, "SHOW CREATE TABLE d.t")[0] for one in cluster.members}) == 1


def test_all_servers_powered_off_and_on(cluster: Cluster, measured: list[Figure]) -> None:
    """A power cut of the whole site: no manager keeps the swarm, no member the Primary."""
    with witnessed(cluster) as witness:
        for member in cluster.members:
            _sandbox("fault", "node", member.hostname, "crash")
        begun = time.monotonic()
        for member in cluster.members:
            _sandbox("fault", "node", member.hostname, "boot")
        came_up = time.monotonic()
        took = cluster.await_recovered(timeout=300) + came_up - begun
    _same_history(cluster)
    step = "all servers off and on"
    pause = witness.longest_pause_seconds
    measured += [
        Figure(step=step, what="no write acknowledged", value=pause, note="crash and boot one after another"),
        Figure(step=step, what="power on: all Synced", value=took, note=f"{witness.rows} rows, none lost"),
    ]


def _same_history(cluster: Cluster) -> None:
    for member in cluster.members:
        assert cluster.status(member)["wsrep_cluster_state_uuid"] == cluster.uuid


def _sandbox(*words: str) -> None:
    subprocess.run([sys.executable, "-m", "sandbox", *words], cwd=ROOT, check=True, timeout=120)
