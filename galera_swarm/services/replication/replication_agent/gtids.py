"""Finds the GTIDs from which a member resumes a MariaDB source, whichever member replicated before.

A GTID is DOMAIN-SERVER_ID-NUMBER, and a position has the last GTID of each domain. The checkpoint is the
position that the replicating member last stored in the cluster.
"""

from collections.abc import Collection

from galera_swarm.services.agent_common.gtid import parse_gtids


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
    """Return the latest transaction in each domain that the member is known to have applied or filtered out.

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
    """Translate a position, so that the member of a galera-swarm source that was reached accepts it.

    The position may come from another member of the source, and their binary logs differ in three ways:

    - An SST forgets the domains that the source once replicated from elsewhere. Those that the position lacks
      are added, unless the source still replicates (`is_replicating`), and so has new transactions in them.
    - When the source moved to another domain, each member left the old one at another GTID. `former` has
      these GTIDs, and one of them is replaced with the reached member's.
    - After a change of server_id, a member may keep logging under the old id.
      So the GTID in `domain`, that of the source's own writes, gets the id that the reached member logged.

    last, state: the reached member's gtid_binlog_pos and gtid_binlog_state.
    """
    gtids = by_domain(position)
    for other, gtid in by_domain(last).items():
        has_ended = gtids[other] in former and gtid in former if other in gtids else not is_replicating
        if other != domain and has_ended:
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
