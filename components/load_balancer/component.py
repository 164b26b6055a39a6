"""HAProxy on every server, with one port for the writer and one for the readers.

Each server has its own pinned service, so that a change rolls from server to server, and continues only once
SQL works through both ports of the previous one.
`_order` has the exceptions, for a run that moves `database.port`.
"""

import functools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import pulumi

from components.certificate_authority import CertificateAuthority
from components.dead_peers import BALANCER_SYSCTLS
from components.galera import Cluster
from components.galera.datacenters import segment_variable, segments_of_servers
from components.galera.tls import trusted_by_own_clients
from components.infrastructure import Infrastructure, ServiceHost
from components.load_balancer import client_address
from components.load_balancer.config import READER_PORT, WRITER_PORT, BalancerPlan, configuration
from components.load_balancer.credential import secret_section
from components.load_balancer.site import SITE_PORT, SitePlan
from components.load_balancer.statistics_page import STATS_IDENTITY, STATS_PORT, STATS_USER, statistics_page
from components.load_balancer.virtual_ip import declare_virtual_ip
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import Health, Port, SwarmService, SwarmServiceArgs
from galera_swarm.settings import Settings, writers
from galera_swarm.settings.model.load_balancer import ALIAS
from galera_swarm.settings.my_cnf import longest_idle_seconds
from providers.load_balancer import ServingBalancer, ServingBalancerArgs
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs

_TYPE = "galera-swarm:load-balancer:LoadBalancer"
_SERVICE_FILES = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "load_balancer"
_INSIDE = "/opt/galera-swarm"
_CONFIG = "/usr/local/etc/haproxy"
#: Uid and gid of HAProxy in its image.
_HAPROXY = 99


@dataclass(frozen=True, kw_only=True)
class LoadBalancerArgs:
    """The load balancers' configuration and placement.

    hosts: every server, in the order of a rolling change.
    ports: the published port for each of `writer`, `reader` and `stats`.
    site_port: the published port of the plan's web site.
    root_password, authority: the login and CA certificate for the readiness checks.
    issuer: the CA of the statistics pages. metrics: whether Prometheus scrapes them.
    virtual_ip: the address for which keepalived checks them, if any.
    segments: the Galera segment of each host by its name; empty in one datacenter.
    exchange_token: the members' token, from which the load balancers' credential is derived.
    is_new: none is deployed yet, so they start together.
    after: what each waits for. released_by: by server, what a load balancer waits for in place of `after` and
    of the previous one.
    """

    image: pulumi.Input[str]
    hosts: Sequence[ServiceHost]
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str] = ()
    plan: BalancerPlan
    ports: dict[str, int]
    root_password: pulumi.Input[str]
    authority: pulumi.Input[str] | None = None
    issuer: CertificateAuthority
    site_port: int | None = None
    stats_password: pulumi.Input[str] | None = None
    metrics: bool = False
    virtual_ip: str = ""
    segments: Mapping[str, int] = field(default_factory=dict)
    exchange_token: pulumi.Input[str] = ""
    is_new: bool = False
    after: Sequence[pulumi.Resource] = ()
    released_by: Mapping[str, pulumi.Resource] = field(default_factory=dict)


class LoadBalancer(pulumi.ComponentResource):
    """HAProxy on each server. Ready when SQL works through all of them."""

    endpoints: pulumi.Output[dict[str, object]]
    """`writer`, `reader` and `stats`, each a list of `{server, host, port}`."""
    stats_password: pulumi.Output[str]
    """Password of the statistics page, a secret."""
    serving: list[ServingBalancer]
    """The readiness checks, in the order of the servers."""
    restarted: list[ServingBalancer]
    """The checks of a rolling restart, for other services to wait for; empty in a new stack. A restarting
    load balancer's port stays closed much longer while Docker starts other containers.
    """

    def __init__(self, name: str, args: LoadBalancerArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(_TYPE, name, None, opts)
        self._name, self._args = name, args
        self.stats_password = self._stats_password()
        self._salt = self._password("file-salt")
        self._files = self._container_files()
        self.serving = []
        for host in args.hosts:
            before = [*args.after, *([] if args.is_new else self.serving[-1:])]
            if host.hostname in args.released_by:
                before = [args.released_by[host.hostname]]
            service = self._service(host.number, host, before)
            self.serving.append(self._readiness_check(f"{name}-{host.number}", host, service, before))
        self.restarted = [] if args.is_new else [*self.serving]
        self.endpoints = pulumi.Output.all(*[host.private_ip for host in args.hosts]).apply(
            lambda addresses: {
                role: [
                    {"server": host.hostname, "host": address, "port": port}
                    for host, address in zip(args.hosts, addresses, strict=True)
                ]
                for role, port in args.ports.items()
            }
        )
        self.register_outputs({"endpoints": self.endpoints})

    def _password(self, role: str) -> pulumi.Output[str]:
        password = RandomPassword(
            f"{self._name}-{role}", RandomPasswordArgs(), pulumi.ResourceOptions(parent=self)
        )
        return password.result

    def _stats_password(self) -> pulumi.Output[str]:
        given = self._args.stats_password
        return self._password("stats-password") if given is None else pulumi.Output.secret(given)

    def _container_files(self) -> list[SwarmFile]:
        child = pulumi.ResourceOptions(parent=self)
        args = self._args
        secret = self.stats_password.apply(
            functools.partial(
                statistics_page,
                metrics=args.metrics,
                health=bool(args.virtual_ip),
                single_writer=args.plan.is_single_writer,
            )
        )
        if args.plan.needs_credential:
            token = pulumi.Output.secret(args.exchange_token).apply(secret_section)
            secret = pulumi.Output.concat(secret, token)
        return [
            *[
                SwarmFile(
                    f"{self._name}-{program}",
                    SwarmFileArgs(path=f"{_INSIDE}/{program}", content=text, mode=0o555),
                    child,
                )
                for program, text in programs(args.plan).items()
            ],
            SwarmFile(
                f"{self._name}-config",
                SwarmFileArgs(path=f"{_CONFIG}/haproxy.cfg", content=configuration(args.plan)),
                child,
            ),
            SwarmFile(
                f"{self._name}-statistics",
                SwarmFileArgs(
                    path=f"{_CONFIG}/statistics.cfg",
                    content=secret,
                    mode=0o400,
                    salt=self._salt,
                    owner=_HAPROXY,
                ),
                child,
            ),
        ]

    def _identity(self, service: str, host: ServiceHost) -> SwarmFile:
        """Declare one load balancer's certificate. A shared one would restart all for each new server."""
        addresses = host.browser_addresses(self._args.virtual_ip)
        content = self._args.issuer.issue_for_https(service, self, addresses=addresses)
        file = SwarmFileArgs(
            path=STATS_IDENTITY, content=content, mode=0o400, salt=self._salt, owner=_HAPROXY
        )
        return SwarmFile(f"{service}-https", file, pulumi.ResourceOptions(parent=self))

    def _service(self, number: int, host: ServiceHost, before: Sequence[pulumi.Resource]) -> SwarmService:
        args, name = self._args, f"{self._name}-{number}"
        numbered = {client_address.NUMBER_VARIABLE: str(number)} if args.plan.client_address else {}
        inside = {"writer": WRITER_PORT, "reader": READER_PORT, "stats": STATS_PORT}
        ports = [Port(target=inside[role], published=port) for role, port in args.ports.items()]
        ports += [Port(target=target, published=port) for target, port in args.plan.database_targets.items()]
        if args.site_port is not None:
            ports.append(Port(target=SITE_PORT, published=args.site_port))
        return SwarmService(
            name,
            SwarmServiceArgs(
                service_name=name,
                image=args.image,
                command=[
                    *(f"{_INSIDE}/serve", "haproxy", "-W", "-db"),
                    *("-f", f"{_CONFIG}/haproxy.cfg", "-f", f"{_CONFIG}/statistics.cfg"),
                ],
                env={**segment_variable(args.segments, host.hostname), **numbered},
                server=host.hostname,
                network_id=args.network_id,
                search_domains=args.search_domains,
                aliases=[ALIAS],
                files=[*self._files, self._identity(name, host)],
                ports=ports,
                sysctls=BALANCER_SYSCTLS,
                health=Health(command=[f"{_INSIDE}/health"], interval="5s", retries=3),
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[*host.ready, *before]),
        )

    def _readiness_check(
        self, name: str, host: ServiceHost, service: SwarmService, before: Sequence[pulumi.Resource]
    ) -> ServingBalancer:
        args = self._args
        return ServingBalancer(
            f"{name}-serving",
            ServingBalancerArgs(
                ssh=host.ssh,
                manager_ssh=args.managers,
                service=name,
                writer_port=args.ports["writer"],
                reader_port=args.ports["reader"],
                password=args.root_password,
                authority=args.authority,
                triggers=[service.service_id, service.spec_digest, host.node_id, host.shape],
                restarts=service.restarts,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[service, *before]),
        )


def programs(plan: BalancerPlan) -> dict[str, str]:
    """Return the scripts in a load balancer's container, by name."""
    names = ["health", "serve", "members.lua", "writer.lua", "discovery.lua"]
    names += ["nearby.lua"] * plan.wan + ["trust.lua"] * plan.client_address
    texts = {name: (_SERVICE_FILES / name).read_text("utf-8") for name in names}
    if plan.client_address:
        texts["discovery.lua"] = client_address.unused_until_checked(texts["discovery.lua"])
    return texts


def _order(settings: Settings, galera: Cluster) -> tuple[list[pulumi.Resource], dict[str, pulumi.Resource]]:
    """Return `after` and `released_by` of `LoadBalancerArgs`.

    The load balancers follow the members, which their readiness checks query, unless the members wait for a
    port of theirs. When they take the members' port, each follows only its own server's member, or the port
    would be closed on all servers at the end of the rolling restart. In mode `homogeneous` Swarm chooses the
    order of the members, so no check marks the turn of one.
    """
    deployed = writers.deployed(settings.deployed)
    if deployed.balancers_must_release(settings.config):
        return galera.prepared, {}
    if deployed.members_must_release(settings.config) and settings.database.mode == "ordered":
        servers = [member.server.name for member in settings.members]
        return [galera], dict(zip(servers, galera.synced, strict=True))
    return [galera], {}


def declare_load_balancer(
    infra: Infrastructure, galera: Cluster, site: SitePlan | None = None
) -> LoadBalancer:
    """Declare the load balancers.

    site: the web site to serve on every server, if any.
    """
    settings, balancer = infra.settings, infra.settings.load_balancer
    database, segments = settings.database, segments_of_servers(settings)
    after, released_by = _order(settings, galera)
    balancing = LoadBalancer(
        "load-balancer",
        LoadBalancerArgs(
            image=infra.pinned("load-balancer", balancer.image),
            hosts=[*infra.hosts.values()],
            managers=infra.managers,
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            plan=BalancerPlan(
                members_name=f"{database.cluster_name}-members",
                members=len(settings.members),
                max_connections=balancer.max_connections,
                site=site,
                image=balancer.image,
                reader_balance=balancer.reader_balance,
                wan=bool(segments),
                client_address=balancer.client_address,
                tolerant=database.failure_detection != "fast",
                idle_seconds=0 if database.auto_size is False else longest_idle_seconds(database.my_cnf),
                database_ports=settings.config.writer_ports,
            ),
            site_port=settings.wordpress.port if site else None,
            ports=dict(balancer.ports.items()),
            root_password=galera.root_password,
            authority=trusted_by_own_clients(infra),
            issuer=infra.authority,
            stats_password=(balancer.stats_password.get_secret_value() if balancer.stats_password else None),
            metrics=settings.monitoring.enabled,
            virtual_ip=balancer.address or "",
            segments=segments,
            exchange_token=galera.exchange_token,
            is_new=settings.lacks(_TYPE),
            after=after,
            released_by=released_by,
        ),
        pulumi.ResourceOptions.merge(infra.on_swarm, pulumi.ResourceOptions(depends_on=galera.prepared)),
    )
    extra = {"statsUser": STATS_USER}
    if balancer.address:
        declare_virtual_ip(infra, balancer.address, balancing.serving)
        extra["virtualIp"] = balancer.address
    pulumi.export("loadBalancer", balancing.endpoints.apply(lambda endpoints: {**endpoints, **extra}))
    pulumi.export("loadBalancerStatsPassword", pulumi.Output.secret(balancing.stats_password))
    return balancing
