"""Declares the database and every other service that the settings enable, each after those that it needs."""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from components.aerospike import declare_aerospike
from components.backup import declare_backup
from components.cluster_checks import declare_cluster_checks
from components.consul import declare_consul
from components.etcd import Etcd, declare_etcd
from components.galera import Cluster, SqlObjects, SqlObjectsArgs, declare_database
from components.galera.tls import demand_tls
from components.host import EngineSettings
from components.infrastructure import Infrastructure
from components.load_balancer import LoadBalancer, declare_load_balancer
from components.monitoring import declare_monitoring, try_monitoring
from components.network_anchor import declare_network_anchor
from components.replication import declare_replication
from components.wordpress import declare_wordpress, site_plan


@dataclass(frozen=True, kw_only=True)
class Services:
    """The services that the stack's outputs describe. A service that is disabled is None.

    resources: what must be deployed before the topology is recorded.
    """

    galera: Cluster
    sql: SqlObjects
    etcd: Etcd | None
    balancer: LoadBalancer | None
    resources: Sequence[pulumi.Resource]


def declare_services(infra: Infrastructure, deployed: pulumi.StackReference) -> Services:
    """Declare the services. `deployed` refers to the stack as last deployed."""
    settings = infra.settings

    # What the database waits for. Monitoring's settings are validated before a member restarts for them.
    etcd = declare_etcd(infra) if settings.etcd.enabled else None
    trial = try_monitoring(infra) if settings.monitoring.enabled else None
    # A check before a restart of Docker holds only while no service restarts its own containers. So in such a
    # run, etcd changes before these restarts, and Consul and Aerospike after them.
    before_docker = _declared(etcd) if infra.has_guarded_restarts else []

    # The database, and what every stack has beside it.
    galera = declare_database(infra, etcd, [*(trial.done if trial else ()), *before_docker])
    anchor = declare_network_anchor(infra, galera)
    sql = _sql_objects(infra, galera)
    checks = declare_cluster_checks(infra, galera)
    engine_settings = _other_engine_settings(infra, galera)
    docker_restarts = [galera, *engine_settings] if infra.has_guarded_restarts else []

    # The optional services.
    balancer = (
        declare_load_balancer(infra, galera, site_plan(settings)) if settings.load_balancer.enabled else None
    )
    consul = declare_consul(infra, galera, balancer, docker_restarts) if settings.consul.enabled else None
    site = declare_wordpress(infra, galera, balancer) if balancer and settings.wordpress.enabled else None
    aerospike = declare_aerospike(infra, docker_restarts) if settings.aerospike.enabled else None
    replication = declare_replication(infra, galera, sql)
    before_backup = [*_declared(replication), *(balancer.restarted if balancer else ())]
    uploads = site.local_uploads if site else None
    backup = declare_backup(infra, galera, deployed, after=before_backup, uploads=uploads)
    exporters = declare_monitoring(infra, trial, galera, balancer, consul).database_client if trial else None

    # The members can require TLS only after all of the stack's own clients use it.
    tls_demands = demand_tls(infra, _declared(galera, sql, site, exporters, backup, replication, checks))

    others = _declared(anchor, etcd, balancer, aerospike, consul, backup, replication, checks)
    resources = [galera, sql, *infra.swarm.nodes, *engine_settings, *others, *tls_demands]
    return Services(galera=galera, sql=sql, etcd=etcd, balancer=balancer, resources=resources)


def _declared(*resources: pulumi.Resource | None) -> list[pulumi.Resource]:
    return [resource for resource in resources if resource is not None]


def _sql_objects(infra: Infrastructure, galera: Cluster) -> SqlObjects:
    """Declare the configured databases and users."""
    settings = infra.settings
    # Only members on the main port, since these resources take a single port.
    member_servers = {
        member.server.name for member in settings.members if member.port == settings.member_port
    }
    return SqlObjects(
        "sql",
        SqlObjectsArgs(
            cluster=galera,
            databases=settings.database.databases,
            users=settings.database.users,
            servers=[server.ssh for server in infra.servers if server.hostname in member_servers],
            port=settings.member_port,
            root_password=galera.root_password,
            flavor=settings.database.flavor,
            deployed=settings.deployed,
        ),
        pulumi.ResourceOptions(depends_on=[galera]),
    )


def _other_engine_settings(infra: Infrastructure, galera: Cluster) -> list[pulumi.Resource]:
    """Apply Docker's settings to servers without a member: one at a time, after all members."""
    member_servers = {member.server.name for member in infra.settings.members}
    other_servers = [server for server in infra.servers if server.hostname not in member_servers]
    before: list[pulumi.Resource] = [galera]
    for server in other_servers:
        before = [
            EngineSettings(
                server.hostname, server.engine, pulumi.ResourceOptions(parent=server, depends_on=before)
            )
        ]
    return before
