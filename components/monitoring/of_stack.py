"""Declares a stack's monitoring from its settings: the scrape targets and the database account."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

import pulumi

from components import cluster_checks
from components.aerospike.discovery import METRICS_PORT as AEROSPIKE_PORT
from components.consul import Consul
from components.etcd import CLIENT_PORT as ETCD_PORT
from components.galera import Cluster
from components.galera.tls import own_accounts_need_tls, trusted_by_own_clients
from components.infrastructure import Infrastructure, ServiceHost
from components.load_balancer import LoadBalancer
from components.load_balancer.statistics_page import STATS_PORT
from components.monitoring import config, engine
from components.monitoring.component import MEMBERS, SERVER, Monitoring, MonitoringArgs, made_password
from components.monitoring.config import Target, Targets
from components.monitoring.trial import Trial
from galera_swarm.settings.model import monitoring_place
from galera_swarm.settings.model.monitoring import ACCOUNT
from galera_swarm.settings.model.monitoring import Monitoring as MonitoringSection
from providers.galera import DatabaseUser, DatabaseUserArgs

#: The members' extra port, which answers when clients have used up all connections
#: (services/supervisor/flavors/mariadb.py).
_EXTRA_PORT = 3316


def declare_monitoring(
    infra: Infrastructure, trial: Trial, galera: Cluster, balancer: LoadBalancer | None, consul: Consul | None
) -> Monitoring:
    """Declare monitoring for every enabled service, and export its outputs."""
    settings, section = infra.settings, infra.settings.monitoring
    monitoring_host = infra.hosts[monitoring_place(settings.config)]
    before = [galera, *(balancer.restarted if balancer else ())]
    monitoring = Monitoring(
        "monitoring",
        MonitoringArgs(
            stack=settings.stack,
            place=monitoring_host,
            fqdn=next(server.fqdn for server in settings.servers if server.name == monitoring_host.hostname),
            hosts=[*infra.hosts.values()],
            managers=infra.managers,
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            image=trial.image,  # The Prometheus image with which the settings were validated.
            member_image=infra.pinned("monitoring-member", section.member_image),
            server_image=infra.pinned("monitoring-server", section.server_image),
            alert_image=infra.pinned("monitoring-alert", section.alert_image),
            grafana=section.grafana,
            grafana_image=infra.pinned("monitoring-grafana", section.grafana_image)
            if section.grafana.enabled
            else None,
            alerts=section.alerts,
            rules=section.rules,
            targets=_targets(infra, galera),
            account_password=_account(infra, galera),
            members_authority=trusted_by_own_clients(infra),
            balancer_password=balancer.stats_password if balancer else None,
            certificates=infra.certificate_ends,
            backups=settings.backup.enabled or settings.database.replicate_from is not None,
            queries=settings.database.query_statistics,
            authority=infra.authority,
            etcd=settings.etcd.enabled,
            consul_token=consul.metrics_token if consul else None,
            password=section.password.get_secret_value() if section.password else None,
            port=section.port,
            keep_days=section.keep_days,
            keep_gb=section.keep_gb,
            memory_mb=section.memory_mb,
        ),
        pulumi.ResourceOptions.merge(infra.on_swarm, pulumi.ResourceOptions(depends_on=before)),
    )
    engine.relay_engines(infra, galera.image, monitoring)  # Exposes the Docker daemons' metrics.
    pulumi.export("monitoring", _output(section, monitoring_host))
    pulumi.export("monitoringPassword", pulumi.Output.secret(monitoring.password))
    return monitoring


def _output(section: MonitoringSection, host: ServiceHost) -> dict[str, pulumi.Input[str]]:
    def url(port: int, path: str = "") -> pulumi.Output[str]:
        return pulumi.Output.concat("https://", host.private_ip, f":{port}{path}")

    return {
        "server": host.hostname,
        "url": url(section.port),
        "overview": url(section.port, f"/{config.OVERVIEW}"),
        "alerts": url(section.alerts.port),
        **({"grafana": url(section.grafana.port)} if section.grafana.enabled else {}),
        "user": config.PAGE_USER,
    }


def _targets(infra: Infrastructure, galera: Cluster) -> pulumi.Output[Targets]:
    settings, names = infra.settings, [*infra.hosts]
    managers = {server.name for server in settings.managers}
    numbers, voters = (
        {server.name: server.number for server in settings.servers},
        settings.voters.get("etcd", []),
    )

    def numbered(service: str, port: int, servers: Mapping[str, int]) -> list[Target]:
        return [
            Target(name=f"{service}-{number}", server=server, address=f"{service}-{number}:{port}")
            for server, number in servers.items()
        ]

    def targets(members: Sequence[str], addresses: Sequence[str]) -> Targets:
        return Targets(
            members=[
                Target(name=member.name, server=member.server.name, address=address)
                for member, address in zip(settings.members, members, strict=True)
            ],
            members_alias=f"{settings.database.cluster_name}-members",
            checks=cluster_checks.NAME if settings.database.flavor == "mariadb" else "",
            exporter=f"{MEMBERS}:{config.MEMBERS_PORT}",
            place=monitoring_place(settings.config),
            servers=[
                replace(target, labels={"manager": "yes" if target.server in managers else "no"})
                for target in numbered(SERVER, config.SERVER_PORT, numbers)
            ],
            engines=[
                replace(target, name=f"docker-{numbers[target.server]}")
                for target in numbered(engine.SERVICE, engine.PORT, numbers)
            ],
            balancers=numbered(
                "load-balancer", STATS_PORT, numbers if settings.load_balancer.enabled else {}
            ),
            etcd=numbered("etcd", ETCD_PORT, {name: at for at, name in enumerate(voters, 1)}),
            aerospike=_aerospike_nodes(infra),
            aerospike_agent=f"{settings.aerospike.cluster_name}-discovery:{AEROSPIKE_PORT}",
            # Consul's agents use the host network.
            consul=[
                Target(
                    name=f"consul-{number}", server=server, address=f"{address}:{settings.consul.ports.https}"
                )
                for number, (server, address) in enumerate(zip(names, addresses, strict=True), 1)
                if settings.consul.enabled
            ],
        )

    addresses = pulumi.Output.all(*[host.private_ip for host in infra.hosts.values()])
    if settings.database.mode == "ordered":
        port = _EXTRA_PORT if settings.database.flavor == "mariadb" else 3306
        members = [f"{member.name}:{port}" for member in settings.members]
        return addresses.apply(lambda known: targets(members, known))
    # In homogeneous mode, members are tasks of one service, with no individual names on the overlay network.
    return pulumi.Output.all(galera.endpoints, addresses).apply(
        lambda known: targets([f"{endpoint['host']}:{endpoint['port']}" for endpoint in known[0]], known[1])
    )


def _aerospike_nodes(infra: Infrastructure) -> list[Target]:
    section = infra.settings.aerospike
    servers = [*infra.hosts][: section.replicas] if section.enabled else []
    nodes = {f"{section.cluster_name}-{number}": server for number, server in enumerate(servers, 1)}
    return [Target(name=node, server=server, address=node) for node, server in nodes.items()]


def _account(infra: Infrastructure, galera: Cluster) -> pulumi.Output[str]:
    """Declare the exporter's account. Only query statistics need a grant; status and variables do not."""
    database, port = infra.settings.database, infra.settings.member_port
    password = made_password("monitoring-account-password", pulumi.ResourceOptions(parent=galera))
    member_servers = {member.server.name for member in infra.settings.members if member.port == port}
    DatabaseUser(
        "monitoring-account",
        DatabaseUserArgs(
            members=[host.ssh for name, host in infra.hosts.items() if name in member_servers],
            port=port,
            root_password=galera.root_password,
            user=ACCOUNT,
            password=password,
            require_tls=own_accounts_need_tls(infra),
            grants=[{"on": config.QUERY_TABLE, "privileges": ["SELECT"]}]
            if database.query_statistics
            else [],
        ),
        pulumi.ResourceOptions(depends_on=[galera], deleted_with=galera),
    )
    return password
