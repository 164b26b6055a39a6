"""Declares a whole stack, in order: servers, swarm, overlay network, database, other services, outputs."""

import gc
import os
from collections import Counter
from collections.abc import Callable

import pulumi

from components.aerospike import declare_aerospike, kept_copies
from components.backup import declare_backup
from components.cluster_checks import declare_cluster_checks
from components.consul import declare_consul, named_in_certificates
from components.deployment import DatabaseAccess, Deployment
from components.etcd import declare_etcd, export_etcd
from components.existing_servers import existing_fleet
from components.galera import Cluster, SqlObjects, SqlObjectsArgs, declare_database
from components.galera.tls import demand_tls, trusted_by_clients
from components.host import EngineSettings, Neighbours, NeighboursArgs
from components.infrastructure import Infrastructure
from components.last_outputs import LastOutputs
from components.load_balancer import declare_load_balancer
from components.machine import Fleet
from components.monitoring import declare_monitoring, try_monitoring
from components.network_anchor import declare_network_anchor
from components.ordered_servers import ordered_fleet
from components.outputs import export
from components.overlay_network import OverlayNetwork, OverlayNetworkArgs
from components.replication import declare_replication
from components.safeguards import Safeguards
from components.server import Server, ServerArgs
from components.server_plan import host_plan, registry_accounts
from components.swarm import Swarm, SwarmArgs
from components.swarm_api import check_environment, swarm_api
from components.wordpress import declare_wordpress, kept_uploads, site_plan
from providers.topology import (
    TopologyArgs,
    TopologyGuard,
    TopologyGuardArgs,
    TopologySettled,
    TopologySettledArgs,
)
from settings import Settings
from settings.renamed import renamed_keyword

#: Called with the settings, the planned topology, and a reference to the stack as last deployed.
PlanCallback = Callable[[Settings, TopologyArgs, pulumi.StackReference], object]
Onlooker = PlanCallback  # The former name.


@renamed_keyword("onlooker", "on_plan")
def deploy(settings: Settings, on_plan: PlanCallback = lambda *_: None) -> Deployment:
    """Declare every resource of the stack and export its outputs. Use the result to add your own services."""
    gc.set_threshold(50_000)  # outputs live until the program ends, so collections find little
    check_environment(os.environ)
    safeguards = Safeguards(settings)
    deployed = LastOutputs(settings)
    fleet = (
        existing_fleet(settings) if settings.config.servers.existing else ordered_fleet(settings, deployed)
    )
    topology = _topology(settings, fleet)
    on_plan(settings, topology, deployed)
    guard = _guard(settings, fleet, topology, deployed)
    servers = _servers(settings, fleet, guard)
    _hosts_files(servers, settings)
    swarm = _swarm(settings, fleet, servers)
    after_swarm = pulumi.ResourceOptions(depends_on=[swarm.nodes[0]])
    on_swarm = pulumi.ResourceOptions(provider=swarm_api(servers[0], deployed, after_swarm))
    infra = Infrastructure(
        settings=settings,
        servers=servers,
        swarm=swarm,
        network=_network(settings, fleet, on_swarm),
        on_swarm=on_swarm,
        hardware=fleet.hardware,
    )
    etcd = declare_etcd(infra) if settings.etcd.enabled else None
    trial = try_monitoring(infra) if settings.monitoring.enabled else None
    galera = declare_database(infra, etcd, trial.done if trial else ())
    anchor = declare_network_anchor(infra, galera)
    sql = _sql_objects(settings, servers, galera)
    checks = declare_cluster_checks(infra, galera)
    member_servers = {member.server.name for member in settings.members}
    other_engines = _other_engine_settings(
        [server for server in servers if server.hostname not in member_servers], galera
    )
    consul = declare_consul(infra, galera) if settings.consul.enabled else None
    balancer, uploads, clients = None, None, list[pulumi.Resource]()
    if settings.load_balancer.enabled:
        balancer = declare_load_balancer(infra, galera, site_plan(settings))
        if settings.wordpress.enabled:
            clients.append(site := declare_wordpress(infra, galera, balancer))
            uploads = site.local_uploads
    aerospike = declare_aerospike(infra) if settings.aerospike.enabled else None
    replication = declare_replication(infra, galera, sql)
    before_backup = [*filter(None, [replication]), *(balancer.restarted if balancer else ())]
    backup = declare_backup(infra, galera, deployed, after=before_backup, uploads=uploads)
    if trial:
        clients.append(declare_monitoring(infra, trial, galera, balancer, consul).asks_members)
    demands = demand_tls(infra, [galera, sql, *clients, *filter(None, (backup, replication, checks))])
    services = [
        component for component in (anchor, etcd, aerospike, consul, backup, replication, checks) if component
    ]
    everything = [galera, sql, *swarm.nodes, *other_engines, *services, *demands]
    record = _settle(infra, topology, guard, galera, everything)  # a diff would print all of it
    pulumi.export("topology", deployed.get_output("topology") if pulumi.runtime.is_dry_run() else record)
    export(settings, servers, swarm, galera, sql, trusted_by_clients(infra), fleet.key_file)
    if etcd:
        export_etcd(infra, etcd)
    safeguards.finish(servers, fleet.key_file, galera.monitor_password)
    return Deployment.of(infra, DatabaseAccess(infra, galera, sql, balancer))


def _topology(settings: Settings, fleet: Fleet) -> TopologyArgs:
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


def _guard(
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
    """A targeted run that skips the guard gets its old servers. Pulumi deletes only after the program."""
    if removed := sorted(checked - {server.name for server in settings.servers}):
        message = (
            f"this run skips the quorum guard, which has not checked the removal of {', '.join(removed)};"
            " run without `--target` and `--exclude`"
        )
        raise pulumi.RunError(message)


def _settle(
    infra: Infrastructure,
    topology: TopologyArgs,
    guard: TopologyGuard,
    galera: Cluster,
    after: list[pulumi.Resource],
) -> pulumi.Output[dict[str, object]]:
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
        pulumi.ResourceOptions(depends_on=after),
    )
    return settled.record


def _servers(settings: Settings, fleet: Fleet, guard: TopologyGuard) -> list[Server]:
    return [
        Server(
            server.name,
            ServerArgs(
                source=source,
                domain=server.domain,
                datacenter=server.datacenter,
                plan=host_plan(settings, server),
                images=settings.images,
                accounts=registry_accounts(settings),
            ),
            pulumi.ResourceOptions(depends_on=[guard], protect=server.protect or None),
        )
        for server, source in zip(settings.servers, fleet.sources(guard), strict=True)
    ]


def _hosts_files(servers: list[Server], settings: Settings) -> None:
    """Write all private addresses to each server's /etc/hosts, except on existing servers."""
    addresses = pulumi.Output.all(*[server.private_ip for server in servers])
    entries = addresses.apply(
        lambda known: [
            {"address": address, "hostname": server.name, "domain": server.domain}
            for address, server in zip(known, settings.servers, strict=True)
        ]
    )
    for server in (server for server in servers if server.engine.plan.existing is None):
        Neighbours(
            server.hostname,
            NeighboursArgs(
                connection=server.engine.connection,
                server_id=server.server_id,
                hostname=server.hostname,
                servers=entries,
            ),
            pulumi.ResourceOptions(parent=server, depends_on=[server.host]),
        )


def _sql_objects(settings: Settings, servers: list[Server], galera: Cluster) -> SqlObjects:
    # Only members on the main port, since these resources take a single port.
    member_servers = {
        member.server.name for member in settings.members if member.port == settings.database.port
    }
    return SqlObjects(
        "sql",
        SqlObjectsArgs(
            cluster=galera,
            databases=settings.database.databases,
            users=settings.database.users,
            servers=[server.ssh for server in servers if server.hostname in member_servers],
            port=settings.database.port,
            root_password=galera.root_password,
            flavor=settings.database.flavor,
        ),
        pulumi.ResourceOptions(depends_on=[galera]),
    )


def _other_engine_settings(servers: list[Server], galera: Cluster) -> list[pulumi.Resource]:
    """Apply Docker's settings to servers without a member: one at a time, after all members."""
    before: list[pulumi.Resource] = [galera]
    for server in servers:
        before = [
            EngineSettings(
                server.hostname, server.engine, pulumi.ResourceOptions(parent=server, depends_on=before)
            )
        ]
    return before


def _swarm(settings: Settings, fleet: Fleet, servers: list[Server]) -> Swarm:
    return Swarm(
        "swarm",
        SwarmArgs(
            servers=servers,
            managers=len(settings.managers),
            data_path_port=settings.swarm.data_path_port,
            address_pool=settings.swarm.address_pool,
            address_pool_mask=settings.swarm.address_pool_mask,
            after=[server.host for server in servers] if fleet.joint_firewall else (),
            keep_certificates=fleet.newer_joiners,
            encrypted=settings.network.encrypted,
        ),
    )


def _network(settings: Settings, fleet: Fleet, on_swarm: pulumi.ResourceOptions) -> OverlayNetwork:
    return OverlayNetwork(
        "network",
        OverlayNetworkArgs(
            network_name=settings.network.name,
            subnet=settings.network.subnet,
            gateway=settings.network.gateway_address,
            attachable=settings.network.attachable,
            encrypted=settings.network.encrypted,
            mtu=fleet.mtu,
        ),
        on_swarm,
    )
