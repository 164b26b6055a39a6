"""Processes and servers that die."""

import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from bench.results import Figure
from tests.e2e.cloud import ROOT
from tests.e2e.cluster import Cluster, Member
from tests.e2e.ledger import connect
from tests.e2e.stack import await_condition
from tests.e2e.witness import witnessed

#: The first test of a mode waits for its stack, and for images where they have to be built.
pytestmark = [pytest.mark.faults, pytest.mark.timeout(2700)]


def test_one_member_killed(cluster: Cluster, measured: list[Figure]) -> None:
    with witnessed(cluster) as witness:
        took = cluster.crash(cluster.writer_first()[0])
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


#: What shows that a transfer is under way, on either side. `[m]` keeps a pattern from finding itself.
_SIGNS = {"donor": "[m]aria(db-)?backup .*--backup", "joiner": "[m]bstream"}
_PID_FILE = "/run/galera-swarm-test-watcher"


def _watcher(sign: str) -> str:
    """Kills the database as soon as the sign shows, or ends after a minute."""
    return (
        f"echo $$ >{_PID_FILE}; for turn in $(seq 1200); do"
        f" if pgrep -f '{sign}' >/dev/null; then kill -9 $(pidof mariadbd); echo killed; exit; fi;"
        " sleep 0.05; done"
    )


@pytest.mark.usefixtures("ballast")
@pytest.mark.parametrize(
    ("victim", "candidates"), [("donor", (0, 1)), ("joiner", (2,))], ids=["donor", "joiner"]
)
def test_a_side_of_an_sst_killed(
    cluster: Cluster, measured: list[Figure], victim: str, candidates: tuple[int, ...]
) -> None:
    joiner, others = cluster.members[2], cluster.members[:2]
    cluster.stop(joiner)
    cluster.wipe(joiner)
    watched = [cluster.members[index] for index in candidates]
    with witnessed(cluster, [member.endpoint for member in others]) as witness:
        with _watchers(cluster, watched, _SIGNS[victim]) as watchers:
            begun = time.monotonic()
            cluster.start(joiner)
            await_condition(
                f"the death of the {victim}",
                lambda: any(watcher.poll() is not None for watcher in watchers),
                timeout=60,
                every=0.05,
            )
        cluster.await_fallen()
        cluster.await_synced()
        took = time.monotonic() - begun
    assert [watcher.communicate()[0].strip() for watcher in watchers].count("killed") == 1
    _same_history(cluster)
    step = f"{victim} kill -9 during an SST"
    pause = witness.longest_pause_seconds
    measured += [
        Figure(step=step, what="no write acknowledged", value=pause),
        Figure(step=step, what="all Synced", value=took, note=f"{witness.rows} rows, none lost"),
    ]


def test_a_server_powered_off_and_on(cluster: Cluster, measured: list[Figure]) -> None:
    """It carries a manager, the writer, and the load balancer that the client uses."""
    victim, manager, _ = members = cluster.writer_first()
    with witnessed(cluster, [member.endpoint for member in members]) as witness:
        _sandbox("fault", "node", victim.hostname, "crash")
        witness.await_writes()
        assert cluster.status(manager)["wsrep_cluster_size"] == "2"
        begun = time.monotonic()
        _sandbox("fault", "node", victim.hostname, "boot")
        cluster.await_synced()
        took = time.monotonic() - begun
    _same_history(cluster)
    step = "a whole server off and on"
    pause = witness.longest_pause_seconds
    measured += [
        Figure(step=step, what="no write acknowledged", value=pause, note="with the client's timeout of 3 s"),
        Figure(step=step, what="power on: all Synced", value=took, note=f"{witness.rows} rows, none lost"),
    ]


@pytest.mark.parametrize("is_behind", [True, False])
def test_all_servers_lose_power_during_an_alter(cluster: Cluster, is_behind: bool) -> None:
    """The soak covers only mode `ordered`."""
    first, second, third = cluster.writer_first()
    cluster.ask(first, "CREATE OR REPLACE DATABASE d")
    cluster.ask(first, "CREATE TABLE d.t (id INT PRIMARY KEY) SELECT seq id FROM d.seq_1_to_1000")
    alter = "ALTER TABLE d.t ADD c TEXT AS (SHA2(REPEAT(id, 3000000), 512)) STORED"

    def is_altering() -> bool:
        reached = (first, second) if is_behind else cluster.members
        return all("copy to tmp" in str(cluster.ask(member, "SHOW PROCESSLIST")) for member in reached)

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
    assert [cluster.ask(member, "SELECT COUNT(*) FROM d.t") for member in cluster.members] == [[(1005,)]] * 3
    assert len({cluster.ask(member, "SHOW CREATE TABLE d.t")[0] for member in cluster.members}) == 1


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


@contextmanager
def _watchers(
    cluster: Cluster, members: Sequence[Member], sign: str
) -> Iterator[list[subprocess.Popen[str]]]:
    """Yield a watcher on each server, in the background.

    They all end with the context, so that the next transfer, which begins at once, is left alone.
    """
    started = [
        subprocess.Popen(
            ["docker", "exec", member.container, "sh", "-c", _watcher(sign)],
            stdout=subprocess.PIPE,
            text=True,
        )
        for member in members
    ]
    try:
        yield started
    finally:
        for member in members:
            cluster.on(member, f"kill $(cat {_PID_FILE}) 2>/dev/null || true")


def _sandbox(*words: str) -> None:
    subprocess.run([sys.executable, "-m", "galera_swarm.sandbox", *words], cwd=ROOT, check=True, timeout=120)
