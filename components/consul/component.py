"""Consul: an agent on every server's host network. The first three or five are voting Consul servers.

Consul servers are created and changed one at a time, each after the previous one's readiness check. The ACL
system is set up next, and then the clients start in parallel.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import pulumi

from components.certificate_authority import CertificateAuthority
from components.consul.agent import ConsulAgent, ConsulAgentArgs
from components.consul.config import (
    FIRST_SERVERS,
    INSIDE,
    DatabaseMember,
    Ports,
    agent_rules,
    derived_uuid,
    dns_rules,
    metrics_rules,
)
from components.galera import HEALTH_PORT, Cluster
from components.infrastructure import Infrastructure, ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from galera_swarm.settings import Settings
from galera_swarm.settings.model.consul import DATABASE_SERVICE
from providers.consul import (
    AclSystem,
    AclSystemArgs,
    AclToken,
    ServerResolver,
    ServerResolverArgs,
    WorkingConsul,
    WorkingConsulArgs,
)
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs
from providers.swarm import HostNetwork, HostNetworkArgs

_SERVICE_FILES = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "consul"


@dataclass(frozen=True, kw_only=True)
class ConsulArgs:
    """Consul's configuration and placement.

    hosts: one per agent, the Consul servers first. servers: how many of them vote, 3 or 5.
    members: the database members, by server name.
    managers: SSH to the swarm's managers.
    recursors: upstream DNS servers; empty to use each server's own.
    resolver: whether the servers' own resolvers query Consul.
    database: resources to wait for before expecting every member in DNS.
    metrics: whether Prometheus scrapes the agents.
    """

    image: pulumi.Input[str]
    hosts: Sequence[ServiceHost]
    members: Mapping[str, DatabaseMember]
    servers: int
    managers: Sequence[SshInputs]
    swarm_id: pulumi.Input[str]
    authority: CertificateAuthority
    datacenter: str
    domain: str
    ports: Ports
    recursors: Sequence[str] = ()
    resolver: bool = True
    database: Sequence[pulumi.Resource] = ()
    metrics: bool = False


class Consul(pulumi.ComponentResource):
    """All agents. Ready when they work and the database's DNS name resolves to every member."""

    token: pulumi.Output[str]
    """The management token, a secret."""
    metrics_token: pulumi.Output[str]
    """The token with which Prometheus scrapes the agents, a secret."""
    facts: pulumi.Output[Mapping[str, object]]
    """The stack's output: `datacenter`, `servers`, `leader`, `version`, `endpoints`, `httpPort` on each
    server's loopback address, `dns`."""

    def __init__(self, name: str, args: ConsulArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:consul:Consul", name, None, opts)
        self._name, self._args = name, args
        self._child = pulumi.ResourceOptions(parent=self)
        self._seed = RandomPassword(f"{name}-seed", RandomPasswordArgs(length=43), self._child).result
        self.token, self.metrics_token = self._derived("management"), self._derived("metrics")
        common = self._common()
        servers: list[ConsulAgent] = []
        for index in range(FIRST_SERVERS):
            servers.append(self._agent(index, common, servers[-1:]))
        acl = self._acl(servers)
        for index in range(FIRST_SERVERS, args.servers):
            servers.append(self._agent(index, common, [acl, servers[-1]]))
        clients = [
            self._agent(index, common, [acl, servers[-1]]) for index in range(args.servers, len(args.hosts))
        ]
        working = self._readiness_check([*servers, *clients], acl)
        self._resolvers(working)
        self.facts = self._facts(working)
        self.register_outputs({"facts": self.facts})

    def _common(self) -> ConsulAgentArgs:
        args = self._args
        network = HostNetwork(
            f"{self._name}-host-network",
            HostNetworkArgs(swarm_id=args.swarm_id, managers=args.managers),
            pulumi.ResourceOptions(parent=self, depends_on=list(args.hosts[0].ready)),
        )
        return ConsulAgentArgs(
            image=args.image,
            servers=args.hosts[: args.servers],
            members=args.members,
            expected=FIRST_SERVERS,
            managers=args.managers,
            network_id=network.network_id,
            authority=args.authority,
            datacenter=args.datacenter,
            domain=args.domain,
            ports=args.ports,
            recursors=args.recursors,
            seed=self._seed,
            token=self.token,
            scripts=self._shared_files(),
            metrics=args.metrics,
        )

    def _shared_files(self) -> list[SwarmFile]:
        """Return the files that are the same for every agent."""
        files = {
            script: SwarmFileArgs(
                path=f"{INSIDE}/{script}", content=(_SERVICE_FILES / script).read_text("utf-8"), mode=0o555
            )
            for script in ("entrypoint", "health")
        }
        files["ca"] = SwarmFileArgs(path=f"{INSIDE}/tls/ca.pem", content=self._args.authority.certificate)
        return [SwarmFile(f"{self._name}-{noun}", file, self._child) for noun, file in files.items()]

    def _agent(self, index: int, common: ConsulAgentArgs, before: Sequence[pulumi.Resource]) -> ConsulAgent:
        opts = pulumi.ResourceOptions(parent=self, depends_on=list(before))
        return ConsulAgent(f"{self._name}-{index + 1}", common, self._args.hosts[index], opts)

    def _derived(self, purpose: str) -> pulumi.Output[str]:
        made: pulumi.Output[str] = pulumi.Output.secret(
            self._seed.apply(lambda seed: derived_uuid(seed, purpose))
        )
        return made

    def _token(self, name: str, purpose: str, rules: str) -> AclToken:
        """Return an ACL token.

        Its public accessor ID is also derived from the seed, but does not reveal it.
        """
        accessor = pulumi.Output.unsecret(self._derived(f"accessor of {purpose}"))
        return {"name": name, "rules": rules, "accessor": accessor, "secret": self._derived(purpose)}

    def _acl(self, first: Sequence[ConsulAgent]) -> AclSystem:
        args = self._args
        nodes = [host.hostname for host in args.hosts]
        agents = [self._token(f"agent-{node}", f"agent {node}", agent_rules(node)) for node in nodes]
        metrics = [self._token("metrics", "metrics", metrics_rules())] if args.metrics else []
        return AclSystem(
            f"{self._name}-acl",
            AclSystemArgs(
                servers=[server.ssh for server in args.hosts[: args.servers]],
                http_port=args.ports.http,
                management_token=self.token,
                tokens=[self._token("dns", "dns", dns_rules()), *agents, *metrics],
                triggers=[agent.volume_id for agent in first],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(first)),
        )

    def _readiness_check(self, agents: Sequence[ConsulAgent], acl: AclSystem) -> WorkingConsul:
        args = self._args
        servers = args.hosts[: args.servers]
        return WorkingConsul(
            f"{self._name}-working",
            WorkingConsulArgs(
                servers=[server.ssh for server in servers],
                server_names=[server.hostname for server in servers],
                agents=[host.hostname for host in args.hosts],
                service=DATABASE_SERVICE,
                instances=[
                    args.members[host.hostname].name for host in args.hosts if host.hostname in args.members
                ],
                http_port=args.ports.http,
                token=self.token,
                triggers=[
                    *(agent.spec_digest for agent in agents),
                    *(host.node_id for host in args.hosts),
                    *(agent.volume_id for agent in agents),
                ],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[*agents, acl, *args.database]),
        )

    def _resolvers(self, working: WorkingConsul) -> None:
        """Point the servers' resolvers at Consul. This comes last, so that none queries an unready agent."""
        args = self._args
        for host in args.hosts if args.resolver else ():
            ServerResolver(
                f"{host.hostname}-resolver",
                ServerResolverArgs(
                    ssh=host.ssh,
                    server_id=host.server_id,
                    node=host.hostname,
                    address=host.private_ip,
                    domain=args.domain,
                    script=(_SERVICE_FILES / "resolver").read_text("utf-8"),
                ),
                pulumi.ResourceOptions(parent=self, depends_on=[working]),
            )

    def _facts(self, working: WorkingConsul) -> pulumi.Output[Mapping[str, object]]:
        args = self._args
        addresses = pulumi.Output.all(*[host.private_ip for host in args.hosts])
        authority = args.authority.certificate
        return pulumi.Output.all(addresses, working.leader, working.version, authority).apply(
            lambda known: {
                "datacenter": args.datacenter,
                "servers": [server.hostname for server in args.hosts[: args.servers]],
                "leader": known[1],
                "version": known[2],
                "endpoints": [
                    {"server": host.hostname, "host": address, "port": args.ports.https}
                    for host, address in zip(args.hosts, known[0], strict=True)
                ],
                "authority": known[3],
                "httpPort": args.ports.http,
                "dns": [{"host": address, "port": args.ports.dns} for address in known[0]],
            }
        )


def named_in_certificates(settings: Settings) -> dict[str, str]:
    """Return the names in the agents' certificates, which cannot change while they run.

    Empty without Consul.
    """
    consul = settings.consul
    return {"datacenter": consul.datacenter, "domain": consul.domain} if consul.enabled else {}


def declare_consul(
    infra: Infrastructure,
    galera: Cluster,
    balancer: pulumi.Resource | None,
    after: Sequence[pulumi.Resource] = (),
) -> Consul:
    """Declare Consul from the stack's settings, and export its outputs."""
    settings, consul = infra.settings, infra.settings.consul
    members = {
        member.server.name: DatabaseMember(
            name=member.name,
            cluster=settings.database.cluster_name,
            port=member.client_port,
            health_port=HEALTH_PORT,
            balancer_port=settings.load_balancer.stats_port if settings.config.is_single_writer else None,
        )
        for member in settings.members
    }
    made = Consul(
        "consul",
        ConsulArgs(
            image=infra.pinned("consul", consul.image),
            hosts=[*infra.hosts.values()],
            members=members,
            servers=consul.servers,
            managers=infra.managers,
            swarm_id=infra.swarm.swarm_id,
            authority=infra.authority,
            datacenter=consul.datacenter,
            domain=consul.domain,
            ports=Ports(**consul.ports.model_dump()),
            recursors=consul.recursors,
            resolver=consul.resolver,
            database=[galera, balancer] if balancer else [galera],
            metrics=settings.monitoring.enabled,
        ),
        infra.on_swarm_after(after),
    )
    # The management token grants full access.
    pulumi.export("consul", made.facts)
    pulumi.export("consulToken", pulumi.Output.secret(made.token))
    return made
