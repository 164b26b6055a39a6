"""Declares what a stack's services run on: the servers, their swarm and its overlay network."""

import pulumi

from components.docker_restarts import restart_guard
from components.host import Neighbours, NeighboursArgs
from components.infrastructure import Infrastructure
from components.machine import Fleet
from components.overlay_network import OverlayNetwork, OverlayNetworkArgs
from components.server import Server, ServerArgs
from components.server_plan import host_plan, registry_accounts
from components.swarm import Swarm, SwarmArgs
from components.swarm_api import swarm_api
from galera_swarm.settings import Settings
from providers.swarm import SwarmPeers, SwarmPeersArgs
from providers.topology import (
    TopologyGuard,
)


def declare_infrastructure(
    settings: Settings, fleet: Fleet, guard: TopologyGuard, deployed: pulumi.StackReference
) -> Infrastructure:
    """Declare the servers, which wait for the guard, then the swarm and the network."""
    servers = _servers(settings, fleet, guard)
    _hosts_files(servers, settings)
    swarm = _swarm(settings, fleet, servers)
    after_swarm = pulumi.ResourceOptions(depends_on=[swarm.nodes[0]])
    on_swarm = pulumi.ResourceOptions(provider=swarm_api(servers[0], deployed, after_swarm))
    return Infrastructure(
        settings=settings,
        servers=servers,
        swarm=swarm,
        network=_network(settings, fleet, on_swarm),
        on_swarm=on_swarm,
        hardware=fleet.hardware,
    )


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
                restart_guard=restart_guard(settings, server),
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


def _peers(servers: list[Server]) -> list[pulumi.Resource]:
    """Give each ordered server's firewall the addresses of all. Existing servers get them with their claim.

    The lists are kept while `host.firewall` is off, so that they are complete when it is switched on.
    """
    return [
        SwarmPeers(
            f"{server.hostname}-peers",
            SwarmPeersArgs(
                name=server.hostname,
                ssh=server.ssh,
                prepared=server.prepared,
                peers={peer.hostname: peer.private_ip for peer in servers},
                others=[other.ssh for other in servers if other is not server],
            ),
            pulumi.ResourceOptions(parent=server, depends_on=[server.host]),
        )
        for server in servers
        if server.engine.plan.existing is None
    ]


def _swarm(settings: Settings, fleet: Fleet, servers: list[Server]) -> Swarm:
    return Swarm(
        "swarm",
        SwarmArgs(
            servers=servers,
            managers=len(settings.managers),
            data_path_port=settings.swarm.data_path_port,
            address_pool=settings.swarm.address_pool,
            address_pool_mask=settings.swarm.address_pool_mask,
            after=[server.host for server in servers] if fleet.joint_firewall else _peers(servers),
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
