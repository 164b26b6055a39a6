"""Declares a whole stack, in order: servers, swarm, overlay network, database, other services, outputs."""

import os
from collections.abc import Callable

import pulumi

from components.deployment import DatabaseAccess, Deployment
from components.etcd import export_etcd
from components.existing_servers import existing_fleet
from components.galera.tls import trusted_by_clients
from components.infrastructure import Infrastructure
from components.last_outputs import LastOutputs
from components.machine import Fleet
from components.ordered_servers import ordered_fleet
from components.outputs import export
from components.safeguards import Safeguards
from components.stack_infrastructure import declare_infrastructure
from components.stack_services import Services, declare_services
from components.stack_topology import guard_topology, planned_topology, record_topology
from components.swarm_api import check_environment
from galera_swarm.settings import Settings, default_tls, held_ports
from providers.topology import TopologyArgs

#: Called with the settings, the planned topology, and a reference to the stack as last deployed.
PlanCallback = Callable[[Settings, TopologyArgs, pulumi.StackReference], object]


def deploy(settings: Settings, on_plan: PlanCallback = lambda *_: None) -> Deployment:
    """Declare every resource of the stack and export its outputs. Use the result to add your own services."""
    check_environment(os.environ)
    safeguards = Safeguards(settings)
    deployed = LastOutputs(settings)

    fleet = _choose_fleet(settings, deployed)
    topology = planned_topology(settings, fleet)
    on_plan(settings, topology, deployed)
    guard = guard_topology(settings, fleet, topology, deployed)

    infra = declare_infrastructure(settings, fleet, guard, deployed)
    services = declare_services(infra, deployed)

    record_topology(infra, topology, guard, deployed, services.galera, after=services.resources)
    _export_outputs(infra, services, fleet)
    safeguards.finish(infra.servers, fleet.key_file, services.galera.monitor_password)
    return Deployment.of(infra, DatabaseAccess(infra, services.galera, services.sql, services.balancer))


def _choose_fleet(settings: Settings, deployed: LastOutputs) -> Fleet:
    """Return the source of the servers: the user's existing ones, or orders in the cloud."""
    return existing_fleet(settings) if settings.config.servers.existing else ordered_fleet(settings, deployed)


def _export_outputs(infra: Infrastructure, services: Services, fleet: Fleet) -> None:
    """Export the outputs that are not exported where their service is declared."""
    ca_certificate = trusted_by_clients(infra)
    export(
        infra.settings,
        infra.servers,
        infra.swarm,
        services.galera,
        services.sql,
        ca_certificate,
        fleet.key_file,
    )
    if services.etcd:
        export_etcd(infra, services.etcd)
    if default_tls.is_pending(infra.settings.config):
        pulumi.export(default_tls.OUTPUT, "required")
        pulumi.log.warn(
            "the members get TLS for replication in two rolling restarts; `galera-swarm up` starts the second"
            " by itself, plain `pulumi up` has to be repeated"
        )
    if held := held_ports.held_ports(infra.settings):
        pulumi.export(held_ports.OUTPUT, held)
        pulumi.log.warn(
            f"the public port {' and '.join(map(str, held))} opens in a second run, once the members require"
            " TLS; `galera-swarm up` starts that by itself, plain `pulumi up` has to be repeated"
        )
    if infra.used_authority:
        pulumi.export("authority", infra.used_authority.certificate)  # plain PEM, to be saved to a file
