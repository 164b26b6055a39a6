"""The guard that refuses a change which would lose a quorum or data, and the record that it compares with.

The topology is which servers hold each quorum and each copy of data. The record is written once a run has
deployed all of it.
"""

from collections import Counter
from collections.abc import Sequence

import pulumi

from components.aerospike import kept_copies
from components.consul import named_in_certificates
from components.galera import Cluster
from components.infrastructure import Infrastructure
from components.machine import Fleet
from components.wordpress import kept_uploads
from galera_swarm.settings import Settings
from providers.topology import (
    TopologyArgs,
    TopologyGuard,
    TopologyGuardArgs,
    TopologySettled,
    TopologySettledArgs,
)


def planned_topology(settings: Settings, fleet: Fleet) -> TopologyArgs:
    """Return the servers, quorums and copies of data that the settings ask for."""
    return TopologyArgs(
        servers=fleet.identities,
        managers=len(settings.managers),
        members=[member.server.name for member in settings.members],
        cluster=settings.database.cluster_name,
        network={
            "name": settings.network.name,
            "subnet": settings.network.subnet,
            "gateway": settings.network.gateway_address,
            "attachable": settings.network.attachable,
            "encrypted": settings.network.encrypted,
            "mtu": str(settings.network.mtu or "by default"),
        },
        voters=settings.voters,
        copies=kept_copies(settings),
        stepwise=settings.database.mode == "homogeneous",
        protected=[server.name for server in settings.servers if server.protect],
        consul=named_in_certificates(settings),
        uploads=kept_uploads(settings),
        tls=settings.database.tls.members,
    )


def guard_topology(
    settings: Settings, fleet: Fleet, topology: TopologyArgs, deployed: pulumi.StackReference
) -> TopologyGuard:
    """Declare the guard, which checks what a change would remove before anything is touched."""
    settled, start_empty = deployed.get_output("topology"), settings.wordpress.uploads.start_empty
    args = TopologyGuardArgs(
        **vars(topology),
        settled=settled,
        start_empty=start_empty,
        orders=fleet.orders,
        lost=fleet.lost,
        max_monthly_cost=settings.cloud.max_monthly_cost if fleet.orders else None,
    )
    guard = TopologyGuard("topology", args)
    guard.servers.apply(
        lambda checked: _refuse_unchecked_removal(settings, {member["name"] for member in checked or ()})
    )
    return guard


def _refuse_unchecked_removal(settings: Settings, checked: set[str]) -> None:
    """Stop a targeted run that skips the guard and would remove a server.

    In such a run the guard keeps its old list of servers, and Pulumi deletes only after the program ends.
    """
    if removed := sorted(checked - {server.name for server in settings.servers}):
        message = (
            f"this run skips the quorum guard, which has not checked the removal of {', '.join(removed)};"
            " run without `--target` and `--exclude`"
        )
        raise pulumi.RunError(message)


def record_topology(
    infra: Infrastructure,
    topology: TopologyArgs,
    guard: TopologyGuard,
    deployed: pulumi.StackReference,
    galera: Cluster,
    after: Sequence[pulumi.Resource],
) -> None:
    """Record the topology once all of it is deployed. The next run's guard compares against this record."""
    settled = TopologySettled(
        "topology-settled",
        TopologySettledArgs(
            topology=topology,
            attempt=guard.attempt,
            network_id=infra.network.network_id,
            services={name: service.service_id for name, service in galera.services.items()},
            members=Counter(member.service for member in infra.settings.members),
        ),
        pulumi.ResourceOptions(depends_on=list(after)),
    )
    # A preview exports the last record, since its diff would otherwise print all of the new one.
    is_preview = pulumi.runtime.is_dry_run()
    pulumi.export("topology", deployed.get_output("topology") if is_preview else settled.record)
