"""Keeps a member down or parked for a whole round, also across a power cut."""

from tests.e2e.cluster import VOLUME, Cluster, Member
from tests.e2e.stack import await_condition
from tests.faults.soak.site import PATIENCE_SECONDS

_KEEP = f"{VOLUME}/.galera-swarm"


def park(cluster: Cluster, member: Member) -> None:
    """Park a member by naming a donor that does not exist. Unlike a back-off, that wait never ends."""
    cluster.stop(member)
    cluster.on(member, f"cd {_KEEP} && mkdir -p operator && echo nobody >operator/donor && sync -f .")
    cluster.start(member)
    await_condition(
        f"{member.name} to park", lambda: "copy from nobody" in cluster.evidence(member), PATIENCE_SECONDS, 2
    )


def end(cluster: Cluster) -> None:
    """Lets every member join, also one that a killed run has left out."""
    for member in cluster.members:
        cluster.on(member, f"rm -f {_KEEP}/operator/donor")
    cluster.start(*cluster.members)
