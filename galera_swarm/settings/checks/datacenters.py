"""Configuration checks that warn of risks in a stack in several datacenters.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
"""

from collections import Counter
from collections.abc import Iterator

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.places import quorums
from galera_swarm.settings.datacenters import of_members
from galera_swarm.settings.problems import Problem, show


def one_datacenter(context: Context) -> Iterator[Problem]:
    """Warn if one datacenter holds half or more of the votes in any quorum."""
    servers = context.config.servers
    place = {server.name: server.datacenter for server in servers.expanded}
    count = len(set(place.values()))
    if count < 2:
        return
    held: dict[str, list[str]] = {}
    for voters, names in quorums(context.config).items():
        for datacenter, votes in Counter(place[name] for name in names if name in place).items():
            if 2 * votes >= len(names):
                held.setdefault(datacenter, []).append(f"{votes} of {len(names)} {voters}")
    if not held:
        return
    facts = "; ".join(
        f"{name or 'the unnamed datacenter'} holds {' and '.join(shares)}" for name, shares in held.items()
    )
    remedy = "Add a third datacenter" if count == 2 else "Give each datacenter less than half of them"
    text = (
        f"{facts}. Losing {'it' if len(held) == 1 else 'one of these'} leaves no majority. {remedy}, or run"
        " the cluster in one datacenter with a standby (database.replicateFrom) in another"
    )
    key = "existing" if servers.existing else "datacenters" if servers.datacenters else "overrides"
    yield Problem(key=f"servers.{key}", text=text, is_warning=True)


def fast_across(context: Context) -> Iterator[Problem]:
    """Warn of `fast` failure detection between datacenters. Only members with segments ignore that value."""
    is_fast = context.config.database.failure_detection == "fast"
    if is_fast and context.kept_unaware and len(of_members(context.config)) > 1:
        text = (
            "lets a short failure of a link between the datacenters evict members; remove it, or set"
            " database.datacenterAware to false if they are close enough to count as one"
        )
        yield Problem(key="database.failureDetection", value=show("fast"), text=text, is_warning=True)


_READS = (
    *("servers.datacenter", "servers.datacenters", "servers.count", "servers.overrides"),
    *("database.mode", "database.members", "database.groups", "swarm.managers"),
)
CHECKS = (Check(reads=_READS, find=one_datacenter), Check(reads=_READS, find=fast_across))
