"""Judges for `galera-swarm status` whether the members form the one cluster that the stack recorded."""

from collections.abc import Iterator, Sequence

from galera_swarm.cli.client.outputs import Database
from galera_swarm.cli.status.live import MemberNow

#: The cluster UUID of a member that has never been in a cluster.
_NULL_UUID = "00000000-0000-0000-0000-000000000000"


def is_whole(database: Database, members: Sequence[MemberNow]) -> bool:
    """Return whether members exist and all are Synced in one Primary component of the recorded cluster."""
    synced = all(member.state == "Synced" for member in members)
    return bool(members) and synced and not list(faults(database, members))


def faults(database: Database, members: Sequence[MemberNow]) -> Iterator[str]:
    """Yield what is wrong with the cluster, beside members that are not Synced."""
    if not members:
        yield "no member is known"
    synced = [member for member in members if member.state == "Synced"]
    for member in synced:
        if member.status != "Primary":
            yield f"{member.member} is {member.status or 'not Primary'}"
        if not _has_uuid(member):
            yield f"{member.member} reports no cluster UUID"
    clusters = by_cluster(members)
    if len(clusters) > 1:
        yield f"in {len(clusters)} clusters"
        return
    yield from _too_small(synced)
    recorded = database.get("clusterUuid")
    for uuid in clusters:
        if recorded and uuid != recorded:
            yield f"in cluster {uuid}, while the stack recorded {recorded}"


def by_cluster(members: Sequence[MemberNow]) -> dict[str, list[str]]:
    """Return the members of each cluster by its UUID, without those that report none."""
    clusters: dict[str, list[str]] = {}
    for member in members:
        if _has_uuid(member):
            clusters.setdefault(member.uuid, []).append(member.member)
    return clusters


def _too_small(synced: Sequence[MemberNow]) -> Iterator[str]:
    """Report members whose component is smaller than the number of Synced ones.

    It may be larger, while scaling.
    """
    for member in synced:
        size = int(member.size) if member.size.isdigit() else 0
        if size < len(synced):
            yield f"{member.member} is in a component of {size}"


def _has_uuid(member: MemberNow) -> bool:
    return member.uuid not in ("", _NULL_UUID)
