"""Decides when a running server must stop, so that its member takes part in an election."""

from dataclasses import dataclass, replace
from itertools import chain
from typing import Literal

from galera_swarm.services.supervisor.election.decide import decide
from galera_swarm.services.supervisor.election.lineage import most_complete
from galera_swarm.services.supervisor.election.standing import Standing
from galera_swarm.services.supervisor.election.table import Table, in_disjoint_views, left_behind_at

RECONNECT_SECONDS = 60


def should_step_down(table: Table, seconds_alone: int) -> tuple[bool, str]:
    """Return whether a server without quorum must stop, and why or why not.

    A component without quorum recovers with the network, provided that all its members still run. If all
    required members answer, none is Primary and one is parked, it cannot recover. The same is assumed if all
    run but have not reconnected within a minute. A required member that is unreachable may still be alive.
    """
    is_overdue = seconds_alone >= RECONNECT_SECONDS
    for each in chain(table.all, *table.duplicates.values()):
        if each.phase == "primary":
            state = f"has not reconnected in {seconds_alone} s" if is_overdue else "should reconnect"
            return is_overdue, f"{each.member} is Primary, and this member {state}"
        if each.phase in ("bootstrapping", "birth"):
            return False, f"{each.member} is bootstrapping"
    verdict = decide(replace(table, by_name={each.member: _as_if_parked(each) for each in table.all}))
    if not verdict.winner:
        return False, verdict.reason
    if parked := " ".join(each.member for each in table.all if each.phase == "parked"):
        return True, f"all required members answer, none is Primary, and these are parked: {parked}"
    if is_overdue:
        return True, f"all required members run, but have not reconnected in {seconds_alone} s"
    return False, "all required members run, and should reconnect"


def _as_if_parked(standing: Standing) -> Standing:
    """This shows whether a required member is missing. Positions do not matter for that."""
    if standing.phase != "nonprimary":
        return standing
    return replace(standing, phase="parked", data=replace(standing.data, kind="position", seqno=0))


@dataclass(frozen=True)
class Split:
    """A second Primary component. side: this one was left behind, the other was, or that is unknown."""

    side: Literal["behind", "ahead", "torn"]
    others: tuple[str, ...]
    reason: str


def find_split(table: Table) -> Split | None:
    """Find a split brain: two Primary components with one cluster UUID.

    Galera prevents a minority from becoming Primary, but the operator may promote one while the majority is
    unreachable, or frozen and Primary again when it resumes. The two components no longer look for each
    other, so they would diverge forever. The lineage shows which side was promoted.
    """
    if table.name not in table.by_name or table.own.phase != "primary":
        return None
    own, found = table.own, None
    primaries = [each for each in table.all if each.phase == "primary" and each.data.uuid == own.data.uuid]
    # This member may not have learnt of its own side's promotion.
    lineage = most_complete(
        own.lineage, *(each.lineage for each in primaries if each.member in own.view_members)
    )
    for other in (each for each in primaries if in_disjoint_views(own, each)):
        others, names = other.view_members, ",".join(other.view_members)
        if (fork := left_behind_at(lineage, other.lineage)) is not None:
            return Split(
                "behind", others, f"{names} continued as Primary without this component from seqno {fork}"
            )
        if (fork := left_behind_at(other.lineage, lineage)) is None:
            unknown = "it is unknown which side was promoted: stop the wrong one"
            found = Split("torn", others, f"{names} is also Primary, and {unknown}")
        elif not found:
            stops = "it stops automatically when it reaches this member"
            found = Split("ahead", others, f"{names} is also Primary, left behind at seqno {fork}; {stops}")
    return found
