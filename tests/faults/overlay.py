"""Checks whether the overlay network connects every pair of members."""

from tests.e2e.cluster import PATIENCE_SECONDS, Cluster, Member, of_service
from tests.e2e.stack import await_condition


def await_direct_links(cluster: Cluster) -> float:
    """Wait until each member reaches every other itself; returns the seconds it took.

    After a partition, Docker restores the overlay network's entries one server at a time. Meanwhile Galera
    relays through a third member, so all are Synced, but stopping that member costs the quorum.
    """

    def inside(member: Member, script: str) -> str:
        container = f"$(docker ps -q --filter {of_service(member)})"
        return cluster.on(member, f"docker exec {container} bash -c '{script}' 2>/dev/null || true")

    def are_linked() -> bool:
        addresses = [
            str(cluster.ask(member, "SELECT @@wsrep_node_address")[0][0]) for member in cluster.members
        ]
        probes = "".join(f'timeout 2 bash -c ": </dev/tcp/{address}/4569" && ' for address in addresses)
        return all(inside(member, probes + "echo linked") == "linked" for member in cluster.members)

    return await_condition("direct links between all members", are_linked, PATIENCE_SECONDS)
