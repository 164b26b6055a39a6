"""Rule 1: if another member is Primary, join it, unless that would lose data or connect two clusters."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import product

from galera_swarm.services.supervisor.election.lineage import divergence, most_complete
from galera_swarm.services.supervisor.election.standing import Standing
from galera_swarm.services.supervisor.election.table import (
    Table,
    Verdict,
    in_disjoint_views,
    left_behind_at,
)

UNKNOWN_POSITION = Verdict(
    "wait", "recovering", "this member's position is not known", "crash recovery finishes"
)
_MOVE_OR_DISCARD = "you move the data away, or delete it with `galera-swarm discard`"


def join_primary(table: Table) -> Verdict | None:
    primaries = [peer for peer in table.peers if peer.phase == "primary"]
    if not primaries:
        return None
    verdict = (
        _park_for_two_clusters(primaries)
        or _hold_for_split_brain(primaries)
        or _park_for_older_release(table.own, primaries)
        or _join_with_own_data(table.own, primaries)
    )
    return (verdict.action == "join" and _wait_to_leave_the_view(table, primaries)) or verdict


def _park_for_two_clusters(primaries: Sequence[Standing]) -> Verdict | None:
    uuids = sorted({each.data.uuid for each in primaries})
    if len(uuids) == 1:
        return None
    clusters = "; ".join(
        f"{uuid} is Primary on {', '.join(each.member for each in primaries if each.data.uuid == uuid)}"
        for uuid in uuids
    )
    return Verdict("park", "two-clusters", f"two clusters answer: {clusters}", "you stop the wrong one")


def _hold_for_split_brain(primaries: Sequence[Standing]) -> Verdict | None:
    """Two Primary components share a cluster UUID if one was promoted while the other was unreachable.

    A joiner would connect the two, so the component that was left behind has to stop first.
    """
    for one, other in product(primaries, primaries):
        if not in_disjoint_views(one, other):
            continue
        if (fork := left_behind_at(one.lineage, other.lineage)) is not None:
            return Verdict(
                "wait",
                "split-brain-resolving",
                f"{one.member} is also Primary, in a component that {other.member} diverged from"
                f" at seqno {fork}",
                f"{one.member} stops, which it does automatically when it reaches {other.member}",
            )
        if left_behind_at(other.lineage, one.lineage) is None:
            views = f"{','.join(one.view_members)} and {','.join(other.view_members)}"
            reason = f"two components of one cluster are Primary: {views}"
            return Verdict("park", "split-brain", reason, "you stop the wrong one")
    return None


def _park_for_older_release(own: Standing, primaries: Sequence[Standing]) -> Verdict | None:
    """An older server cannot take data from a newer one, and would retry forever and keep the donors busy.

    The reverse works, and rolling upgrades depend on it.
    """
    theirs = [each.series or 0 for each in primaries]
    if not own.series or min(theirs) <= own.series:
        return None
    reason = f"this member runs {_series(own.series)}, and all Primary members run {_series(theirs[-1])}"
    return Verdict("park", "image-too-old", reason, "`galera-swarm up` gives it their image")


def _series(number: int) -> str:
    return f"{number // 100}.{number % 100}"


def _join_with_own_data(own: Standing, primaries: Sequence[Standing]) -> Verdict:
    """Joining overwrites whatever is not part of the Primary component's history."""
    uuid, names, data = primaries[0].data.uuid, tuple(each.member for each in primaries), own.data
    lineage = most_complete(*(each.lineage for each in primaries))
    join = Verdict(
        "join", "joining", f"Primary in {uuid}: {' '.join(names)}", primaries=names, lineage=lineage
    )
    if data.kind == "unknown":
        return UNKNOWN_POSITION
    if data.kind == "foreign":
        reason = f"this member's data never belonged to a cluster, and joining {uuid} would delete it"
        park = Verdict("park", "foreign-data", reason, f"{_MOVE_OR_DISCARD} (discard foreign)")
    elif data.kind != "position":
        return join
    elif data.uuid != uuid:
        reason = f"this member's data is at {data.position}, and joining the cluster {uuid} would delete it"
        park = Verdict("park", "other-cluster", reason, f"{_MOVE_OR_DISCARD} (discard {data.uuid})")
    elif (fork := divergence(own.lineage, own.seqno, lineage, None)) is None:
        return join
    elif own.quiet is not None and own.quiet <= fork + 1:
        # View changes take seqnos too. With nothing else after the fork, there is no transaction to lose.
        return replace(join, discard="views")
    else:
        park = Verdict(
            "park",
            "diverged",
            f"this member holds transactions up to {data.position}, but the Primary component diverged"
            f" at seqno {fork}",
            f"you delete them with `galera-swarm discard` (discard {data.uuid})",
            ahead=tuple(
                dict.fromkeys(name for each in primaries for name in (each.member, *each.view_members))
            ),
        )
    return replace(join, discard="yes") if own.is_discarded else park


def _wait_to_leave_the_view(table: Table, primaries: Sequence[Standing]) -> Verdict | None:
    """Right after a kill, a member must not join: the component may lose quorum when it notices the kill."""
    for each in () if table.has_waited else primaries:
        if table.name in each.view_members:
            reason = f"{each.member} still has this member's previous run in its view"
            return Verdict("wait", "still-in-view", reason, "that view changes")
    return None
