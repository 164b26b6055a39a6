"""Checks of section `servers`: placement in the cloud, and transient servers.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid. `declared`
yields the common settings and each server's overrides (`group`), with their key prefix (`above`). A carrier
is a server that runs database members.
"""

from collections.abc import Iterator, Sequence

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.servers import datacenter_problems, declared
from galera_swarm.settings.model import StackConfig, carriers, manager_count
from galera_swarm.settings.problems import Problem, join, show

#: Keys that tie a server to one datacenter.
_BOUND = ("publicVlan", "privateVlan", "placementGroup", "dedicatedHost", "spread")


def fallbacks(context: Context) -> Iterator[Problem]:
    """Check the fallback datacenters, and reject them if a server is tied to its datacenter."""
    servers = context.config.servers
    for index, name in enumerate(servers.fallback_datacenters):
        yield from datacenter_problems(f"servers.fallbackDatacenters[{index}]", name)
    bound = {
        key
        for server in servers.expanded
        for key, value in zip(
            _BOUND,
            (
                server.public_vlan,
                server.private_vlan,
                server.placement_group,
                server.dedicated_host,
                server.spread_group,
            ),
            strict=True,
        )
        if value is not None
    }
    if servers.fallback_datacenters and bound:
        text = f"cannot be used with {' and '.join(sorted(bound))}, which is limited to one datacenter"
        yield Problem(
            key="servers.fallbackDatacenters", value=show(list(servers.fallback_datacenters)), text=text
        )


def subnets(context: Context) -> Iterator[Problem]:
    """Require a VLAN for each subnet."""
    for side in ("public", "private"):
        for server in context.config.servers.expanded:
            number = getattr(server, f"{side}_subnet")
            if number is not None and getattr(server, f"{side}_vlan") is None:
                text = f"needs {side}Vlan, the VLAN that the subnet is in"
                yield Problem(key=f"servers.{side}Subnet", value=show(number), text=text)
                break


def dedicated_host(context: Context) -> Iterator[Problem]:
    """Reject flavors on a dedicated host, where they are not sold."""
    for server in context.config.servers.expanded:
        if server.dedicated_host is not None and server.flavor is not None:
            text = f"cannot be combined with flavor {server.flavor}: give {server.name} cpus and memoryMb"
            yield Problem(key="servers.dedicatedHost", value=show(server.dedicated_host), text=text)
            return


def transient(context: Context) -> Iterator[Problem]:
    """Reject transient servers that hold a vote or data, since the cloud may reclaim them at any time."""
    config = context.config
    needed = _needed(config)
    billed_otherwise = {server.name for server in config.servers.expanded if not server.hourly}
    for above, group in declared(config.servers):
        if not group.transient:
            continue
        named = [
            name
            for name in config.servers.names
            if above in ("servers", join(("servers", "overrides", name)))
        ]
        kept = [name for name in named if name in needed]
        if kept:
            text = (
                f"cannot be used for {', '.join(kept)}, which run database members, swarm managers or other"
                " voters: set it only for other servers, in servers.overrides"
            )
            yield Problem(key=f"{above}.transient", value=show(True), text=text)
        elif billed_otherwise & {*named}:
            text = "needs servers.billing hourly"
            yield Problem(key=f"{above}.transient", value=show(True), text=text)


def one_host(context: Context) -> Iterator[Problem]:
    """With `servers.spread`, warn if one physical host could still carry half of a quorum."""
    config = context.config
    if not any(server.spread_group for server in config.servers.expanded):
        return
    for voters, names in quorums(config).items():
        together = _on_one_host(config, names)
        if len(names) > 2 and len(together) * 2 >= len(names):
            text = (
                f"does not keep apart {', '.join(together)}: one physical host may run {len(together)} of"
                f" {len(names)} {voters}, and its failure would cost their quorum"
            )
            yield Problem(key="servers.spread", value=show(config.servers.spread), text=text, is_warning=True)
            return


def _on_one_host(config: StackConfig, names: Sequence[str]) -> list[str]:
    """Return the largest set of servers that can share a host: at most one from each placement group.

    A server appears once per vote.
    """
    hosts: dict[str, dict[object, list[str]]] = {}
    for server in config.servers.expanded:
        group = server.spread_group or server.placement_group or server.name
        votes = [name for name in names if name == server.name]
        groups = hosts.setdefault(server.datacenter, {})
        groups[group] = max(groups.get(group, []), votes, key=len)
    return max(([name for votes in groups.values() for name in votes] for groups in hosts.values()), key=len)


def quorums(config: StackConfig) -> dict[str, Sequence[str]]:
    """Return the servers that vote in each quorum. A server appears once per vote."""
    names = config.servers.names
    further = (service for service in config.services.values() if service.enabled and service.voters)
    return {
        "members of the database": [
            carrier.server.name for carrier in carriers(config) for _ in range(carrier.members)
        ],
        "managers of the swarm": names[: manager_count(config)],
        **{service.VOTERS: names[: service.voters] for service in further},
    }


def _needed(config: StackConfig) -> set[str]:
    """Return the servers whose loss costs a vote, or the copy of a record."""
    keepers = max((service.keepers for service in config.services.values() if service.enabled), default=0)
    votes = (name for names in quorums(config).values() for name in names)
    return {*config.servers.names[:keepers], *votes}


_PLACES = ("servers.datacenter", "servers.datacenters", "servers.count")
CHECKS = (
    Check(reads=_PLACES, find=fallbacks),
    Check(reads=_PLACES, find=subnets),
    Check(reads=(*_PLACES, "database.mode", "database.groups", "swarm.managers"), find=one_host),
    Check(reads=("servers.flavor", "servers.count"), find=dedicated_host),
    Check(reads=("servers.count", "servers.billing", "database.mode", "swarm.managers"), find=transient),
)
