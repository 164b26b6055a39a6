"""Keeps a member down or parked for a whole round, also across a power cut."""

from tests.e2e.cluster import VOLUME, Cluster, Member
from tests.e2e.stack import await_condition
from tests.faults.soak.site import PATIENCE_SECONDS

_FAILURES = f"{VOLUME}/.galera-swarm/sst-failures"


def park(cluster: Cluster, member: Member) -> None:
    """Park a member as after many failed SSTs.

    It evaluates the last failure's time, so its delay never ends.
    """
    cluster.stop(member)
    cluster.on(member, f"echo 9 EPOCHSECONDS >{_FAILURES} && sync -f {_FAILURES}")
    cluster.start(member)
    await_condition(
        f"{member.name} to park", lambda: "failed 9 times" in cluster.evidence(member), PATIENCE_SECONDS, 2
    )


def end(cluster: Cluster) -> None:
    """Lets every member join, also one that a killed run has left out."""
    for member in cluster.members:
        cluster.on(member, f"rm -f {_FAILURES}")
    cluster.start(*cluster.members)
