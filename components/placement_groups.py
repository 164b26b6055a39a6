"""Declares SoftLayer's placement groups for `servers.spread`, which keep servers on different hosts."""

import pulumi

from galera_swarm.settings import Settings
from providers.softlayer import PlacementGroup, PlacementGroupArgs


def placement_groups(settings: Settings, opts: pulumi.ResourceOptions) -> dict[str, pulumi.Output[int]]:
    """Declare the placement groups that the servers name, and return their IDs by name."""
    first = {server.spread_group: server for server in reversed(settings.servers) if server.spread_group}
    ids: dict[str, pulumi.Output[int]] = {}
    for name in sorted(first):
        server = first[name]
        group = PlacementGroup(
            f"placement-group-{name}",
            PlacementGroupArgs(
                endpoint=settings.cloud.endpoint,
                group_name=f"galera-swarm-{settings.first_name}-{server.domain}-{name}",
                datacenter=server.datacenter,
                vlan_id=server.private_vlan or server.public_vlan,
            ),
            opts,
        )
        # Known in a preview as long as the group is not new, whatever else of it changes.
        ids[name] = group.id.apply(int)
    return ids
