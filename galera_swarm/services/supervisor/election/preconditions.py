"""Rules 2 to 6: no member is Primary, but this member cannot take part in an election, or not yet."""

from collections import defaultdict

from galera_swarm.services.supervisor.election.join import UNKNOWN_POSITION
from galera_swarm.services.supervisor.election.standing import Standing
from galera_swarm.services.supervisor.election.table import Table, Verdict

#: What a peer in such a phase does, and what ends that.
_CHANGING = {
    "joining": ("is joining a Primary component", "it is Synced, or gives up"),
    "recovering": ("is recovering its position", "it has recovered"),
    "stopping": ("is stopping", "it has stopped"),
    "nonprimary": ("runs without quorum", "it regains quorum or parks"),
}


def wait_for_changing_peers(table: Table) -> Verdict | None:
    """Rule 2. A peer that is changing its state may be Primary in a moment, or report a higher position."""
    for name in (each.member for each in table.all if each.phase in ("bootstrapping", "birth")):
        return Verdict(
            "wait", "peer-bootstraps", f"{name} is bootstrapping", f"{name} is Primary", winner=name
        )
    for each in (each for each in table.all if each.phase in _CHANGING):
        doing, until = _CHANGING[each.phase]
        return Verdict("wait", "peer-not-ready", f"{each.member} {doing}", until)
    return None


def park_with_damaged_data(table: Table) -> Verdict | None:
    """Rule 3. Data that is inconsistent or has lost its position starts a cluster only on request."""
    data = table.own.data
    if data.kind != "lost" and data.flaw != "inconsistent":
        return None
    if data.uuid and table.own.is_forced:
        return table.own_bootstrap(
            "forced-bootstrap", f"the operator forces a bootstrap from {data.position}"
        )
    force = f"`galera-swarm force-bootstrap --force {table.name}`"
    until = f"a member becomes Primary, or you choose this data with {force}"
    if data.kind == "lost":
        return Verdict(
            "park",
            "position-lost",
            "this member has data without a position, and no member is Primary",
            f"{until}, or give it up with `galera-swarm discard` (discard unusable)",
        )
    reason = "Galera found this member's data inconsistent, and no member is Primary"
    return Verdict("park", "inconsistent", reason, until)


def create_cluster(table: Table) -> Verdict | None:
    """Rule 4. The first `up` gives one member a permit to create the cluster.

    A recorded view shows that the cluster has been created, whatever permit is left.
    """
    if not table.own.has_permit or table.own.view:
        return None
    for peer in (peer for peer in table.peers if peer.has_permit):
        reason = f"both this member and {peer.member} have a bootstrap permit"
        return Verdict("park", "two-permits", reason, "one permit is removed")
    if with_data := [peer.member for peer in table.peers if not _is_blank(peer) and not peer.is_discarded]:
        return Verdict(
            "park",
            "existing-data",
            f"this member has the bootstrap permit, but there is cluster data on {', '.join(with_data)}",
            "a member becomes Primary, or you find out whose data that is",
        )
    reason = "this member has the bootstrap permit, and no reachable member has data"
    return Verdict("birth", "initial-bootstrap", reason)


def _is_blank(standing: Standing) -> bool:
    return not standing.view and standing.data.kind in ("none", "null")


def park_without_data(table: Table) -> Verdict | None:
    """Rule 5. A member without cluster data never starts a cluster, which would be empty."""
    match table.own.data.kind:
        case "none" | "null":
            until = "a member becomes Primary, or the bootstrap permit arrives"
            return Verdict("park", "no-data", "this member has no data, and no member is Primary", until)
        case "foreign":
            reason = "this member's data never belonged to a cluster, and no member is Primary"
            return Verdict(
                "park", "foreign-data", reason, "a member becomes Primary, or you move the data away"
            )
        case "unknown":
            return UNKNOWN_POSITION
    return None


def park_for_different_clusters(table: Table) -> Verdict | None:
    """Rule 6. The positions of different cluster UUIDs cannot be compared. Discarded data does not count."""
    holders = defaultdict(list)
    for each in table.all:
        if each.data.kind == "position":
            if each.is_discarded:
                continue
            holders[each.data.uuid].append(f"{each.member} at {each.seqno}")
        # A view without its data shows that its cluster existed, unless the operator has discarded that.
        if each.view and each.view.uuid not in (each.data.uuid, each.discard):
            holders[each.view.uuid].append(f"the last view of {each.member}")
    if len(holders) > 1:
        clusters = "; ".join(f"{uuid}: {', '.join(holders[uuid])}" for uuid in sorted(holders))
        until = "you choose one, and delete the others with `galera-swarm discard` (discard UUID)"
        return Verdict("park", "two-clusters", f"there are {len(holders)} cluster UUIDs: {clusters}", until)
    if table.own.data.uuid not in holders:
        reason = "this member's data is to be discarded, and no member is Primary"
        return Verdict("park", "no-data", reason, "a member becomes Primary")
    return None
