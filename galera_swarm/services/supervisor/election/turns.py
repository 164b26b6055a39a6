"""Lets members join one after another.

If two reach a component at the same moment, Galera may need its suspect timeout to agree on a view, or even
lose the quorum. Each delay is short, since the other member may never get there.
"""

from collections.abc import Collection, Sequence

from galera_swarm.services.supervisor.election.standing import Standing
from galera_swarm.services.supervisor.election.table import Verdict

#: A parked member decides within the first time, and its server reaches the component within the second.
_PARKED_SECONDS, _JOINING_SECONDS = 0.7, 3


def wait_for_turn(
    name: str, peers: Sequence[Standing], view: Collection[str], waited: float
) -> Verdict | None:
    """view: the Primary component's members. waited: since this member could first have joined that view."""
    for peer in (peer for peer in peers if peer.member not in view):
        is_on_its_way = peer.phase == "joining" and waited < _JOINING_SECONDS
        is_next = peer.phase == "parked" and peer.member < name and waited < _PARKED_SECONDS
        if is_on_its_way or is_next:
            return Verdict("wait", "peer-not-ready", f"{peer.member} joins first", "it is in the view")
    return None
