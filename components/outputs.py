"""The outputs that every stack has, read by users, by `status` and by the next deployment."""

from collections.abc import Sequence
from typing import Any

import pulumi

from components.galera import Cluster, SqlObjects
from components.server import Server
from components.swarm import Swarm
from galera_swarm.settings import Settings
from providers.swarm import SwarmNode


def export(
    settings: Settings,
    servers: Sequence[Server],
    swarm: Swarm,
    galera: Cluster,
    sql: SqlObjects,
    authority: pulumi.Input[str] | None,
    key_file: str | None,
) -> None:
    """Export the common outputs. `access` is what commands need to reach the servers.

    authority: the CA certificate with which clients verify the members; None if they need none.
    key_file: the SSH key of all servers; None if each has its own login.
    """
    pulumi.export("servers", [_server(server) for server in servers])
    pulumi.export("swarm", {"managers": swarm.managers, "workers": swarm.workers})
    database = _database(settings, galera, authority)
    # A diff would print all of it whenever a part is unknown, but omits what is unknown as a whole.
    pulumi.export("database", pulumi.Output.from_input(database) if pulumi.runtime.is_dry_run() else database)
    if authority:
        pulumi.export("databaseAuthority", authority)  # plain PEM, to be saved to a file
    pulumi.export("databaseRootPassword", pulumi.Output.secret(galera.root_password))
    if settings.config.servers.existing:
        pulumi.export("databaseMonitorPassword", galera.monitor_password)
    pulumi.export("databaseUserPasswords", sql.passwords)
    hosts = [_access(settings, server, node) for server, node in zip(servers, swarm.nodes, strict=True)]
    pulumi.export("access", {"keyFile": key_file, "hosts": hosts})


def _server(server: Server) -> dict[str, Any]:
    return {
        "hostname": server.hostname,
        "id": server.guest_id,
        "publicIp": server.public_ip,
        "privateIp": server.private_ip,
        "datacenter": server.datacenter,
    }


def _database(settings: Settings, galera: Cluster, authority: pulumi.Input[str] | None) -> dict[str, Any]:
    endpoints = galera.endpoints.apply(
        lambda known: [
            {**endpoint, "port": member.client_port, "memberPort": member.port}
            for endpoint, member in zip(known, settings.members, strict=True)
        ]
    )
    return {
        "mode": settings.database.mode,
        "writers": "one" if settings.config.is_single_writer else "all",
        "version": galera.version,
        "clusterName": settings.database.cluster_name,
        "clusterUuid": galera.cluster_uuid,
        "size": galera.size,
        "state": galera.state,
        "endpoints": endpoints,
        **({"authority": authority} if authority else {}),
        **({"ownCertificate": True} if settings.database.tls.certificate else {}),
    }


def _access(settings: Settings, server: Server, node: SwarmNode) -> pulumi.Output[dict[str, Any]]:
    """Return how a server is reached, and the members on it. `member` is the first of them.

    The swarm knows it by `nodeId`, whatever its host name. An existing server's services have its `number`.
    """
    members = [member for member in settings.members if member.server.name == server.hostname]
    number = next(entry.number for entry in settings.servers if entry.name == server.hostname)
    entry = {
        "hostname": server.hostname,
        "member": members[0].name if members else None,
        "members": [{"member": member.name, "service": member.service} for member in members],
        "nodeId": node.id,
        **({"number": number} if server.engine.plan.existing else {}),
    }
    return server.machine.access.apply(lambda access: {**access, **entry})
