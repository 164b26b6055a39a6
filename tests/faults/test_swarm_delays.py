"""Faults after which the swarm itself could delay recovery, or stop healthy members."""

import statistics
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from bench.results import Figure
from tests.e2e.cluster import Cluster, Member, of_service
from tests.e2e.witness import witnessed
from tests.faults.partitions import apart

pytestmark = [pytest.mark.faults, pytest.mark.timeout(3600)]

ROUNDS = 20
#: Seconds of each cut, for each series of them. Raft replaces a leader after 10 to 20 s of silence.
FLAPS = [(11, 12, 13), (14, 9, 9, 9, 9), (16, 12, 18), (12, 12, 12, 12)]
SECONDS_BETWEEN_CUTS = 2


def killed_together(cluster: Cluster) -> tuple[float, float]:
    """Kills all members' containers; the seconds without a write, and until all are Synced."""

    def kill(member: Member) -> None:
        cluster.on(member, f"docker kill $(docker ps -q --filter {of_service(member)})")

    with witnessed(cluster) as witness, ThreadPoolExecutor(len(cluster.members)) as pool:
        begun = time.monotonic()
        list(pool.map(kill, cluster.members))
        cluster.await_synced()
        took = time.monotonic() - begun
    assert {cluster.status(member)["wsrep_cluster_state_uuid"] for member in cluster.members} == {
        cluster.uuid
    }
    return witness.longest_pause_seconds, took


@pytest.mark.parametrize("cluster", ["ordered", "direct"], indirect=True)
def test_twenty_rounds_of_all_members_killed(cluster: Cluster, measured: list[Figure]) -> None:
    pauses, synced = zip(*(killed_together(cluster) for _ in range(ROUNDS)), strict=True)
    step = f"all containers killed, {ROUNDS} rounds"
    measured += [
        Figure(step=step, what="no write acknowledged, median", value=statistics.median(pauses), target=7.0),
        Figure(step=step, what="all Synced, median", value=statistics.median(synced)),
        Figure(step=step, what="all Synced, slowest", value=max(synced), target=30.0),
    ]


def flap_the_leader(cluster: Cluster, cuts: tuple[int, ...]) -> tuple[list[str], float]:
    """Return the members on other servers that were restarted, and the longest write pause on those servers.

    The leader is the worst server to lose: it is the one that finds nodes down.
    """
    roles = cluster.on(cluster.members[0], "docker node ls --format '{{.Hostname}} {{.ManagerStatus}}'")
    (leader,) = (member for member in cluster.members if f"{member.hostname} Leader" in roles.splitlines())
    others = Cluster(
        [member for member in cluster.members if member is not leader], cluster.password, cluster.uuid
    )
    before = others.containers()
    with witnessed(cluster, others.endpoints) as witness:
        for seconds in cuts:
            with apart(cluster, leader):
                time.sleep(seconds)
            time.sleep(SECONDS_BETWEEN_CUTS)
        cluster.await_recovered(300)
    restarted = [name for name, container in others.containers().items() if container != before[name]]
    return restarted, witness.longest_pause_seconds


@pytest.mark.parametrize("cluster", ["ordered"], indirect=True)
def test_a_flapping_link_restarts_no_other_member(cluster: Cluster, measured: list[Figure]) -> None:
    pauses = []
    for cuts in FLAPS:
        restarted, pause = flap_the_leader(cluster, cuts)
        assert restarted == [], f"after cuts of {cuts} s"
        pauses.append(pause)
    step = f"the swarm leader's link cut {sum(map(len, FLAPS))} times"
    note = "no other member restarted"
    measured.append(Figure(step=step, what="no write acknowledged", value=max(pauses), note=note))
