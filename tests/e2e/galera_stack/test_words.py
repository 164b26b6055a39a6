"""The operator's overrides for a parked member, through the commands in the runbooks."""

import pytest

from tests.e2e.cluster import VOLUME, Cluster, Member
from tests.e2e.stack import Stack, await_condition
from tests.e2e.witness import witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]


def await_parked(cluster: Cluster, member: Member, why: str) -> None:
    await_condition(f"{member.name} says: {why}", lambda: why in cluster.evidence(member), 180, every=1.0)


def test_a_member_discards_foreign_data_and_takes_the_clusters(stack: Stack, cluster: Cluster) -> None:
    first, _, last = cluster.members
    with witnessed(cluster):
        cluster.stop(last)
        cluster.wipe(last)
        cluster.on(last, f"echo of-somebody-else >{VOLUME}/strange.db")
        cluster.start(last)
        await_parked(cluster, last, "[v1 foreign-data]")
        refused = stack.make("discard", f"MEMBER={first.name}", "YES=1")
        assert refused.returncode != 0
        assert "only on a parked member" in refused.stderr
        done = stack.make("discard", f"MEMBER={last.name}", "YES=1")
        assert done.returncode == 0, done.stdout + done.stderr
        cluster.await_synced()
    assert "strange.db" not in cluster.on(last, f"ls {VOLUME}")


def test_members_that_have_lost_their_last_view_are_bootstrapped_by_force(
    stack: Stack, cluster: Cluster
) -> None:
    with witnessed(cluster):
        cluster.stop(*cluster.members)
        for member in cluster.members:
            cluster.on(member, f"rm {VOLUME}/.galera-swarm/view")
        cluster.start(*cluster.members)
        for member in cluster.members:
            await_parked(cluster, member, "[v1 no-last-view]")
        done = stack.make("force-bootstrap", "YES=1")
        assert done.returncode == 0, done.stdout + done.stderr
        cluster.await_synced()
    assert {cluster.status(member)["wsrep_cluster_state_uuid"] for member in cluster.members} == {
        cluster.uuid
    }
