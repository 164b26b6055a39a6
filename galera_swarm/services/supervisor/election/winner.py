"""Rules 9 and 10: every required member has reported its position, and the member with the best data wins."""

from collections.abc import Sequence

from galera_swarm.services.supervisor.election.last_view import Required
from galera_swarm.services.supervisor.election.lineage import divergence
from galera_swarm.services.supervisor.election.standing import Standing
from galera_swarm.services.supervisor.election.table import Table, Verdict

#: At the same position, the more complete last schema change wins. `force-bootstrap` ranks alike.
SCHEMA_CHANGE_RANKS = {
    "filled": 3,  # It has the rows of its last CREATE TABLE ... SELECT, perhaps the only copy.
    "no": 2,
    "ddl": 1,  # It may hold part of a schema change, or lack its last write.
    "unfilled": 0,  # It has the table of its last CREATE TABLE ... SELECT, but no rows in it.
}


def _discard(standing: Standing) -> str:
    return f"`galera-swarm discard` (discard {standing.data.uuid})"


def _copies(table: Table) -> list[Standing]:
    """Return the members whose data counts."""
    return [each for each in table.all if table.has_cluster_data(each) and not table.is_superseded(each)]


def _diverged_from(standing: Standing, others: Sequence[Standing]) -> Standing | None:
    for other in others:
        fork = divergence(standing.lineage, standing.seqno, other.lineage, other.seqno)
        if other is not standing and fork is not None:
            return other
    return None


def park_for_diverged_members(table: Table, required: Required) -> Verdict | None:
    """Rule 9. If two required members each hold transactions that the other lacks, any winner loses some."""
    copies = [each for each in _copies(table) if each.member in required.names]
    for each in copies:
        if other := _diverged_from(each, copies):
            return Verdict(
                "park",
                "diverged",
                f"{each.member} at {each.data.position} and {other.member} at {other.data.position}"
                " have diverged",
                f"you choose one, and delete the other with {_discard(each)}",
                view=required.view,
            )
    return None


def elect_highest_position(table: Table, required: Required) -> Verdict:
    """Rule 10. Of equal candidates, the first by name wins."""
    own, view = table.own, required.view
    of_view = [each for each in _copies(table) if each.member in required.names]
    if not of_view:  # Members outside the last view have missed its transactions.
        return Verdict(
            "park",
            "view-without-data",
            "no member of the last Primary view has data any more",
            "a member becomes Primary,"
            " or you accept older data by adding the empty members to database.absent",
            view=view,
        )
    candidates = [
        each for each in _copies(table) if each.phase == "parked" and not _diverged_from(each, of_view)
    ]
    winner = max(candidates, key=lambda each: (each.seqno, SCHEMA_CHANGE_RANKS.get(each.data.flaw, 2)))
    name, highest = winner.member, f"has the highest position, {winner.data.position}"
    if verdict := _park_for_inconsistent_member_ahead(table, required, winner):
        return verdict
    if winner is own:
        reason = f"all required members have answered, and this member {highest}"
        return table.own_bootstrap("bootstrapping", reason, view)
    if table.has_cluster_data(own) and own not in candidates:
        reason = "this member holds transactions that the others do not have"
        until = f"a member becomes Primary, and you delete them with {_discard(own)}"
        return Verdict("park", "diverged", reason, until, winner=name, view=view)
    reason = f"{name} will bootstrap: it {highest}"
    return Verdict("wait", "peer-bootstraps", reason, f"{name} is Primary", winner=name, view=view)


def _park_for_inconsistent_member_ahead(table: Table, required: Required, winner: Standing) -> Verdict | None:
    """Galera also assumes an inconsistency when a vote is interrupted, so it may hold a write's only copy."""
    for each in (table.by_name[name] for name in required.names):
        may_be_ahead = each.data.seqno is None or each.data.seqno > winner.seqno
        if each.data.flaw == "inconsistent" and each.discard != "unusable" and may_be_ahead:
            return Verdict(
                "park",
                "inconsistent",
                f"{each.member} may hold newer transactions than {winner.member},"
                " but Galera found it inconsistent",
                "you choose its data with `galera-swarm force-bootstrap`,"
                " or give it up with `galera-swarm discard`",
                view=required.view,
            )
    return None
