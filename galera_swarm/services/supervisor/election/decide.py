"""Decides the next action of a member that runs no server. The first rule that applies decides."""

from galera_swarm.services.supervisor.election import join, last_view, preconditions, winner
from galera_swarm.services.supervisor.election.table import Table, Verdict


def decide(table: Table) -> Verdict:
    """The rules have the numbers of docs/explanation/recovery.md."""
    early = (
        _wait_for_own_answer(table)
        or join.join_primary(table)  # 1
        or preconditions.wait_for_changing_peers(table)  # 2
        or preconditions.park_with_damaged_data(table)  # 3
        or preconditions.create_cluster(table)  # 4
        or preconditions.park_without_data(table)  # 5
        or preconditions.park_for_different_clusters(table)  # 6
    )
    if early:
        return early
    required = last_view.find_required(table)
    return (
        last_view.park_without_last_view(table, required)  # 7
        or last_view.park_for_unknown_positions(table, required)  # 8
        or winner.park_for_diverged_members(table, required)  # 9
        or winner.elect_highest_position(table, required)  # 10
    )


def _wait_for_own_answer(table: Table) -> Verdict | None:
    if table.name in table.duplicates:
        reason = f"another container answers as {table.name}"
        return Verdict("wait", "duplicate-name", reason, "only one of them runs")
    if table.name not in table.by_name or table.own.phase != "parked":
        reason = "this member has not reported its own state yet"
        return Verdict("wait", "recovering", reason, "its position is known")
    return None
