"""Finds the GTIDs from which a member resumes a MariaDB source, whichever member replicated before."""

from collections.abc import Collection

from services.agent_common.gtid import parse_gtids


def by_domain(position: str) -> dict[int, str]:
    """Return the GTIDs of a list such as `0-1-4711,5-2-3`."""
    return {gtid.domain: str(gtid) for gtid in parse_gtids(position)}


def _number(gtid: str) -> int:
    return int(gtid.rpartition("-")[2])


def as_list(gtids: dict[int, str]) -> str:
    """Format the result of `by_domain` as a position."""
    return ",".join(gtids[domain] for domain in sorted(gtids))


def resume_gtids(
    *, checkpoint: str, recorded: str, own: Collection[int], logged: str = "", stale: str = ""
) -> str:
    """Return, for each domain, the latest transaction that the member is known to have applied or filtered
    out.

    Galera carries the source's GTID with each transaction, so every member has it in its binary log
    (`logged`) and in mysql.gtid_slave_pos (`recorded`). An SST keeps only the latter. Filtered transactions
    are only in the checkpoint. stale: GTIDs that the members logged before this replication began, which tell
    of another history. own: the cluster's own domains, which advance without the source.
    """
    found = by_domain(checkpoint)
    for domain, gtid in [*by_domain(logged).items(), *by_domain(recorded).items()]:
        is_new = domain not in own and gtid not in stale.split(",")
        if is_new and (domain not in found or _number(gtid) > _number(found[domain])):
            found[domain] = gtid
    return as_list(found)


def as_logged_by_member(
    position: str, *, last: str, state: str, domain: int, former: Collection[str], is_replicating: bool
) -> str:
    """Return a position in a galera-swarm source, which another of its members may have given, for this
    member.

    last, state: the member's gtid_binlog_pos and gtid_binlog_state. domain: of that cluster's own writes.
    Members differ in three ways. An SST forgets the other domains, which advance only while the source
    replicates. Each member leaves a `former` domain at another transaction. And after a change of server_id,
    a member keeps logging under the old id until it bootstraps the cluster.
    """
    gtids = by_domain(position)
    for other, gtid in by_domain(last).items():
        is_over = gtids[other] in former and gtid in former if other in gtids else not is_replicating
        if other != domain and is_over:
            gtids[other] = gtid
    if domain in gtids:
        number = _number(gtids[domain])
        ends = [str(gtid) for gtid in parse_gtids(state) if gtid.domain == domain and gtid.number >= number]
        if ends:
            gtids[domain] = f"{min(ends, key=_number).rpartition('-')[0]}-{number}"
    return as_list(gtids)


def has_reached(applied: str, target: str, ignored: Collection[int] = ()) -> bool:
    """Return whether `applied` includes the target in each of its domains."""
    have = by_domain(applied)
    wanted = {domain: gtid for domain, gtid in by_domain(target).items() if domain not in ignored}
    return all(domain in have and _number(have[domain]) >= _number(gtid) for domain, gtid in wanted.items())
