"""Words what an election has found, for the member's log."""

from galera_swarm.services.supervisor.election.lineage import Lineage, format_lineage
from galera_swarm.services.supervisor.election.standing import Data, Standing
from galera_swarm.services.supervisor.election.table import Verdict

_KINDS = {
    "position": "position {}",
    "none": "no data",
    "null": "data that an SST has to replace",
    "lost": "data without a position",
    "foreign": "data that never belonged to a cluster",
    "unknown": "an unknown position",
}
_FLAWS = {
    "no": "",
    "ddl": ", perhaps with an interrupted schema change or a failed write",
    "filled": ", with a table that CREATE TABLE ... SELECT left filled",
    "unfilled": ", with a table that CREATE TABLE ... SELECT left unfilled",
    "inconsistent": ", inconsistent at {}",
}
_HEADINGS = {
    "park": "parked for {} s",
    "wait": "waiting for {} s",
    "birth": "decided after {} s to create the cluster",
    "join": "decided after {} s to join",
    "bootstrap": "decided after {} s to bootstrap",
}


def describe_data(data: Data) -> str:
    text = _KINDS[data.kind].format(data.position) + _FLAWS[data.flaw].format(data.position)
    return f"{text}, safe_to_bootstrap {data.safe} (only a hint)" if data.safe else text


def describe_verdict(verdict: Verdict, seconds: int) -> str:
    return f"{_HEADINGS[verdict.action].format(seconds)}: {verdict.reason}"


def describe_standing(standing: Standing) -> str:
    data, view = standing.data, standing.view
    text = f"{standing.member} at {standing.address or 'this-member'}: {standing.phase}"
    parts = [f"{text} in {data.uuid}"] if standing.phase == "primary" else [text, describe_data(data)]
    if view:
        parts.append(f"last view {view.uuid}:{view.seqno} {' '.join(view.members)}")
    if standing.lineage:
        parts.append(f"bootstrapped again at {_last_points(standing.lineage)}")
    if standing.vote:
        parts.append(f"vote promised to {standing.vote.partition('/')[0]}")
    if standing.has_permit:
        parts.append("has the bootstrap permit")
    return ", ".join(parts)


def _last_points(lineage: Lineage) -> str:
    earlier = f"{len(lineage) - 3} earlier points, " if len(lineage) > 3 else ""
    return earlier + format_lineage(lineage[-3:])
