"""Prometheus, Alertmanager and mysqld_exporter on one server, and node_exporter on every server.

Nothing else in the stack depends on them: losing one loses metrics, but no writes. Grafana is optional.
In the names here, "page" means a web interface, and `*_WORD` is the path of a password or token file.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import pulumi

from components.backup import FIGURES
from components.certificate_authority import CertificateAuthority
from components.host.priority import METRICS_VOLUME
from components.infrastructure import ServiceHost
from components.monitoring import config, grafana
from components.monitoring.config import Targets
from components.monitoring.messages import alertmanager
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import (
    NO_HEALTH_CHECK,
    Port,
    ReadinessCheck,
    SwarmService,
    SwarmServiceArgs,
    Volume,
)
from galera_swarm.settings.model.monitoring import Alerts, Grafana
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs

_PROMETHEUS, _ALERTS, _GRAFANA = "monitoring", "monitoring-alerts", "monitoring-grafana"
MEMBERS, SERVER = "monitoring-members", "monitoring-server"
_RULES = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "monitoring" / "alerts.yml"
#: Uid and gid of `nobody`, which all the images run as.
_NOBODY = 65534
#: A mostly empty directory that every distribution has (FHS 3.0), mounted to measure the system disk.
_ON_SYSTEM_DISK = "/var/opt"


@dataclass(frozen=True, kw_only=True)
class MonitoringArgs:
    """Monitoring's configuration, placement and targets.

    stack: its name. place: the server with Prometheus. fqdn: that server's, for links. hosts: every server.
    image: Prometheus. alert_image: Alertmanager. member_image: mysqld_exporter. server_image: node_exporter.
    grafana_image: None without Grafana.
    alerts: the receivers. rules: the user's own Prometheus rules.
    account_password: of ACCOUNT in the database. balancer_password: of the load balancers' statistics.
    members_authority: the CA certificate that verifies the members.
    certificates: expiry by name, in ISO 8601. authority: the stack's CA.
    etcd: whether the stack has etcd. consul_token: for scraping Consul's agents, if any.
    backups: whether backup or replication agents write metrics.
    password: of the web interfaces; generated if None.
    queries: whether the members record query statistics.
    """

    stack: str
    place: ServiceHost
    fqdn: str
    hosts: Sequence[ServiceHost]
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str] = ()
    image: pulumi.Input[str]
    member_image: pulumi.Input[str]
    server_image: pulumi.Input[str]
    alert_image: pulumi.Input[str]
    grafana_image: pulumi.Input[str] | None = None
    grafana: Grafana = field(default_factory=Grafana)
    alerts: Alerts
    rules: str = ""
    targets: pulumi.Input[Targets]
    account_password: pulumi.Input[str]
    members_authority: pulumi.Input[str] | None = None
    balancer_password: pulumi.Input[str] | None = None
    certificates: Mapping[str, pulumi.Input[str]] = field(default_factory=dict)
    authority: CertificateAuthority
    etcd: bool = False
    consul_token: pulumi.Input[str] | None = None
    backups: bool = False
    queries: bool = False
    password: str | None = None
    port: int = config.PAGE_PORT
    keep_days: int = 15
    keep_gb: int = 10
    memory_mb: int = 512


class Monitoring(pulumi.ComponentResource):
    """Prometheus and its exporters. Ready when their containers run."""

    password: pulumi.Output[str]
    """The password of the web interfaces, a secret."""
    database_client: pulumi.Resource
    """mysqld_exporter, the only part that is a client of the database."""

    def __init__(self, name: str, args: MonitoringArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:monitoring:Monitoring", name, None, opts)
        self._name, self._args = name, args
        self._child = pulumi.ResourceOptions(parent=self)
        self._salt = made_password(f"{name}-file-salt", self._child)
        given = args.password
        self.password = (
            made_password(f"{name}-password", self._child) if given is None else pulumi.Output.secret(given)
        )
        for host in args.hosts:
            self._node_exporter(f"{SERVER}-{host.number}", host)
        page = pulumi.Output.all(self.password, self._salt).apply(lambda both: config.page_access(*both))
        self._identity = args.authority.issue_for_https(
            _PROMETHEUS,
            self,
            dns_names=[_ALERTS, _GRAFANA, MEMBERS, args.fqdn],
            addresses=args.place.browser_addresses(),
        )
        self._access = [
            self._secret_file("page-access", config.PAGE_ACCESS, page),
            self._secret_file("https", config.IDENTITY, self._identity),
        ]
        self.database_client = self._mysqld_exporter()
        self._alertmanager()
        self._prometheus()
        if args.grafana_image is not None:
            self._grafana(args.grafana_image)
        self.register_outputs({})

    def _secret_file(
        self, role: str, path: str, content: pulumi.Input[str], owner: int = _NOBODY
    ) -> SwarmFile:
        secret = SwarmFileArgs(path=path, content=content, mode=0o400, salt=self._salt, owner=owner)
        return SwarmFile(f"{self._name}-{role}", secret, self._child)

    def _config_file(self, role: str, path: str, content: pulumi.Input[str]) -> SwarmFile:
        return SwarmFile(f"{self._name}-{role}", SwarmFileArgs(path=path, content=content), self._child)

    def _service(
        self,
        name: str,
        host: ServiceHost,
        image: pulumi.Input[str],
        arguments: Sequence[str],
        *,
        command: Sequence[str] = (),
        env: Mapping[str, pulumi.Input[str]] | None = None,
        files: Sequence[SwarmFile] = (),
        ports: Sequence[Port] = (),
        volumes: Sequence[Volume] = (),
        memory_mb: int,
    ) -> SwarmService:
        args = self._args
        return SwarmService(
            name,
            SwarmServiceArgs(
                service_name=name,
                image=image,
                command=command,
                arguments=arguments,
                env=env or {},
                server=host.hostname,
                network_id=args.network_id,
                search_domains=args.search_domains,
                files=files,
                ports=ports,
                volumes=volumes,
                health=NO_HEALTH_CHECK,
                memory_mb=memory_mb,
                stop_grace="30s",
                readiness=ReadinessCheck(managers=args.managers),
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(host.ready)),
        )

    def _node_exporter(self, name: str, host: ServiceHost) -> None:
        """Declare node_exporter.

        Any container sees the CPUs and memory; each disk needs a mounted directory.
        """
        system = {"type": "none", "o": "bind,ro", "device": _ON_SYSTEM_DISK}
        self._service(
            name,
            host,
            self._args.server_image,
            config.SERVER_ARGUMENTS,
            volumes=[
                Volume(name=f"{SERVER}-system", target=f"{config.DISKS}/system", options=system),
                Volume(name=METRICS_VOLUME, target=f"{config.DISKS}/data"),
                Volume(name=METRICS_VOLUME, target=config.PLANNED),
                *([FIGURES] if self._args.backups else []),
            ],
            memory_mb=64,
        )

    def _mysqld_exporter(self) -> SwarmService:
        """Declare one mysqld_exporter for all members. One per member would cost more and report the same."""
        authority = self._args.members_authority
        trusted = (
            [] if authority is None else [self._config_file("members-authority", config.AUTHORITY, authority)]
        )
        access = pulumi.Output.from_input(self._args.account_password).apply(
            lambda password: config.members_access(password, verifies=bool(trusted))
        )
        return self._service(
            MEMBERS,
            self._args.place,
            self._args.member_image,
            [*config.MEMBERS_ARGUMENTS, *(config.QUERY_ARGUMENTS if self._args.queries else ())],
            files=[
                self._secret_file("members-access", config.MEMBERS_ACCESS, access),
                *self._access,
                *trusted,
            ],
            memory_mb=64,
        )

    def _alertmanager(self) -> None:
        args = self._args
        receivers = pulumi.Output.secret(alertmanager(args.alerts, args.stack))
        self._service(
            _ALERTS,
            args.place,
            args.alert_image,
            config.alert_arguments(f"https://{args.fqdn}:{args.alerts.port}"),
            files=[*self._access, self._secret_file("receivers", config.RECEIVERS, receivers)],
            ports=[Port(target=config.ALERTS_PORT, published=args.alerts.port)],
            volumes=[Volume(name=f"{_ALERTS}-data", target="/alertmanager")],
            memory_mb=64,
        )

    def _facts(self) -> pulumi.Output[str]:
        """Return rules with the expiry of the certificates declared so far. The CA may issue more later."""
        ends = {**self._args.certificates, **self._args.authority.ends}
        return pulumi.Output.all(*ends.values()).apply(
            lambda known: config.facts(dict(zip(ends, known, strict=True)))
        )

    def _prometheus(self) -> None:
        args = self._args
        manager = f"{_ALERTS}:{config.ALERTS_PORT}"
        scrape_config = pulumi.Output.from_input(args.targets).apply(
            lambda all_: config.configuration(all_, manager)
        )
        self._service(
            _PROMETHEUS,
            args.place,
            args.image,
            config.arguments(args.keep_days, args.keep_gb, f"https://{args.fqdn}:{args.port}"),
            env={"GOMEMLIMIT": f"{args.memory_mb * 9 // 10}MiB"},
            files=[
                self._config_file("config", config.CONFIG, scrape_config),
                self._config_file("alerts", config.ALERTS, _RULES.read_text("utf-8")),
                self._config_file("pages", f"{config.PAGES}/index.html", config.pages()),
                *self._access,
                self._secret_file("page-password", config.PAGE_WORD, self.password),
                *self._scrape_credentials(),
                *([self._config_file("own", config.OWN_RULES, args.rules)] if args.rules else []),
                self._config_file("facts", config.FACTS, self._facts()),
            ],
            ports=[Port(target=config.PAGE_PORT, published=args.port)],
            volumes=[Volume(name=f"{_PROMETHEUS}-data", target="/prometheus")],
            memory_mb=args.memory_mb,
        )

    def _grafana(self, image: pulumi.Input[str]) -> None:
        """Declare Grafana.

        Its volume holds what users create in it; the rest is provisioned at each start.
        """
        args = self._args
        key = made_password(f"{self._name}-grafana-key", self._child)
        source = pulumi.Output.all(self.password, args.authority.certificate).apply(
            lambda both: grafana.source(_PROMETHEUS, *both)
        )
        self._service(
            _GRAFANA,
            args.place,
            image,
            (),
            command=("/bin/sh", grafana.START),
            env=grafana.environment(f"https://{args.fqdn}:{args.grafana.port}", args.grafana.memory_mb),
            files=[
                self._config_file("grafana-start", grafana.START, grafana.start()),
                self._config_file("grafana-provider", grafana.PROVIDER, grafana.provider()),
                *(
                    self._config_file(f"grafana-{name}", path, grafana.dashboard(name))
                    for name, path in grafana.dashboards().items()
                ),
                self._secret_file("grafana-source", grafana.SOURCE, source, grafana.OWNER),
                self._secret_file("grafana-password", grafana.WORD, self.password, grafana.OWNER),
                self._secret_file("grafana-key", grafana.KEY, key, grafana.OWNER),
                self._secret_file("grafana-https", config.IDENTITY, self._identity, grafana.OWNER),
            ],
            ports=[Port(target=grafana.PORT, published=args.grafana.port)],
            volumes=[Volume(name=f"{_GRAFANA}-data", target=grafana.DATA)],
            memory_mb=args.grafana.memory_mb,
        )

    def _scrape_credentials(self) -> list[SwarmFile]:
        """Return the credentials for the scrape targets that require them."""
        args, files = self._args, list[SwarmFile]()
        if args.balancer_password is not None:
            files.append(self._secret_file("stats-password", config.STATS_WORD, args.balancer_password))
        if args.consul_token is not None:
            files.append(self._secret_file("consul-token", config.CONSUL_WORD, args.consul_token))
        files.append(self._config_file("authority", config.AUTHORITY, args.authority.certificate))
        if args.etcd:
            issued = args.authority.issue(
                f"{self._name}-etcd-client", common_name="monitoring", usages=["client"], opts=self._child
            )
            files.append(self._config_file("certificate", config.CERTIFICATE, issued.certificate))
            files.append(self._secret_file("key", config.KEY, issued.private_key))
        return files


def made_password(name: str, opts: pulumi.ResourceOptions) -> pulumi.Output[str]:
    """Return a generated password, as a secret."""
    return RandomPassword(name, RandomPasswordArgs(), opts).result
