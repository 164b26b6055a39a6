"""A member's incidents and differences, for `status` and repairs.

Galera evicts ("votes out") a member on which a statement had another outcome than on the majority. The member
records that as an incident, and can keep its old data for inspection.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

#: Where a member keeps its old data, inside its container.
KEPT_IN = "/var/lib/mysql/.galera-swarm/voted-out"


@dataclass(frozen=True, kw_only=True)
class Difference:
    """A schema object or account, and the members on which it differs.

    repair: how that stands if the right version is known. Otherwise the members are the minority.
    """

    object: str
    members: tuple[str, ...]
    repair: str = ""


@dataclass(frozen=True, kw_only=True)
class Incident:
    """A lost inconsistency vote; without votes, other data that was replaced; without a position, a resync.

    time: seconds since the epoch, which also identifies it. is_new: not acknowledged yet.
    data: the old data is `kept`, `pending` (not moved yet) or `deleted`; else why it was not kept.
    position: the UUID:seqno at which it happened. votes: the vote's result. statement: the SQL voted on.
    """

    time: int
    is_new: bool
    data: str
    position: str
    votes: str
    statement: str

    @property
    def path(self) -> str:
        """Return the path of the old data inside the member's container."""
        return f"{KEPT_IN}/{self.time}/data"

    @property
    def location(self) -> str:
        """Describe where the old data is."""
        known = {"kept": f"kept in {self.path}", "pending": "still in place", "deleted": "not kept"}
        return known.get(self.data, f"not kept: {self.data}")

    @property
    def summary(self) -> str:
        """Return what happened to the member."""
        return "was voted out" if self.votes else "had data that may differ from the cluster's"

    def __str__(self) -> str:
        if not self.position:
            return "resync"
        if not self.votes:
            return self.summary
        return f"voted out at {self.position} ({self.votes}); statement: {self.statement or 'unknown'}"


@dataclass(frozen=True, kw_only=True)
class Findings:
    """The comparisons of the service cluster-checks, or a member's incidents.

    compared_at, compared: the time and the members of the last comparison. failure: why the last one failed.
    """

    compared_at: int | None = None
    compared: tuple[str, ...] = ()
    differences: tuple[Difference, ...] = ()
    failure: str = ""
    incidents: tuple[Incident, ...] = ()


def findings_in(reply: Mapping[str, Any]) -> Findings:
    """Return the incidents in a member's reply."""
    return Findings(incidents=tuple(Incident(**incident) for incident in reply["incidents"]))
