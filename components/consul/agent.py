"""One Consul agent: its volume, its service on the host network, and its readiness check."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import cast

import pulumi

from components.certificate_authority import CertificateAuthority
from components.consul.config import (
    INSIDE,
    KEY_FILE,
    SECRETS_FILE,
    AgentFacts,
    DatabaseMember,
    Ports,
    agent_config,
    agent_secrets,
    certificate_names,
    derived_gossip_key,
    derived_uuid,
)
from components.infrastructure import ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import Health, SwarmService, SwarmServiceArgs, Volume, spec_digest
from providers.consul import (
    ROLE_LABEL,
    AgentVolume,
    AgentVolumeArgs,
    ServerRestartCheck,
    ServerRestartCheckArgs,
    WorkingAgent,
    WorkingAgentArgs,
)
from providers.pki import Certificate
from providers.ssh import SshInputs

#: The uid that agents run as in the official image.
_USER_ID = 100
_VOLUME = "consul-data"


@dataclass(frozen=True, kw_only=True)
class ConsulAgentArgs:
    """The settings that all agents share.

    servers: the hosts of the voting Consul servers. expected: how many of them elect the first leader.
    members: the database members, by server name.
    managers: SSH to the swarm's managers. network_id: the swarm's host network.
    seed: the secret from which tokens and the gossip key are derived. token: the management token, a secret.
    scripts: entrypoint and health check. recursors: empty to use each server's own resolvers.
    metrics: whether Prometheus scrapes the agents.
    """

    image: pulumi.Input[str]
    servers: Sequence[ServiceHost]
    members: Mapping[str, DatabaseMember]
    expected: int
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    authority: CertificateAuthority
    datacenter: str
    domain: str
    ports: Ports
    recursors: Sequence[str]
    seed: pulumi.Output[str]
    token: pulumi.Output[str]
    scripts: Sequence[SwarmFile]
    metrics: bool = False


class ConsulAgent(pulumi.ComponentResource):
    """The agent on one server. It has to pass its readiness check before the next one changes."""

    working: WorkingAgent
    spec_digest: pulumi.Output[str]
    """Changes when the agent's container is recreated."""
    volume_id: pulumi.Output[str]
    """Changes when a lost volume is recreated."""

    def __init__(
        self, name: str, args: ConsulAgentArgs, host: ServiceHost, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:consul:Agent", name, None, opts)
        self._name, self._args, self._host = name, args, host
        self._is_server = host in args.servers
        before = cast("Sequence[pulumi.Resource]", (opts and opts.depends_on) or ())
        self._child = pulumi.ResourceOptions(parent=self)
        volume = self._volume()
        service = self._service([*host.ready, volume, *before])
        self.spec_digest, self.volume_id = service.spec_digest, volume.id
        self.working = self._readiness_check(service)
        self.register_outputs({"state": self.working.state})

    @property
    def _role(self) -> str:
        return "server" if self._is_server else "client"

    def _volume(self) -> AgentVolume:
        args, host = self._args, self._host
        return AgentVolume(
            f"{self._name}-seat",
            AgentVolumeArgs(
                ssh=host.ssh,
                server_id=host.server_id,
                node=host.hostname,
                role=self._role,
                address=host.private_ip,
                volume=_VOLUME,
                peers=[server.ssh for server in args.servers],
                peer_addresses=[server.private_ip for server in args.servers],
                http_port=args.ports.http,
                rpc_port=args.ports.rpc,
                token=args.token,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(host.ready)),
        )

    def _service(self, before: Sequence[pulumi.Resource]) -> SwarmService:
        issued = self._certificate()
        spec = self._spec(issued)
        check = [self._restart_check(spec, issued, before)] if self._is_server else []
        opts = pulumi.ResourceOptions(parent=self, depends_on=[*before, *check])
        return SwarmService(self._name, replace(spec, before_repair=check[0].repeat if check else None), opts)

    def _restart_check(
        self, spec: SwarmServiceArgs, issued: Certificate, before: Sequence[pulumi.Resource]
    ) -> ServerRestartCheck:
        """Declare the check that the other Consul servers keep their quorum while this one restarts."""
        args, host = self._args, self._host
        return ServerRestartCheck(
            f"{self._name}-leeway",
            ServerRestartCheckArgs(
                ssh=host.ssh,
                member=host.hostname,
                certificate=issued.certificate,
                servers=[server.hostname for server in args.servers],
                http_port=args.ports.http,
                token=args.token,
                triggers=[spec_digest(spec)],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(before)),
        )

    def _spec(self, issued: Certificate) -> SwarmServiceArgs:
        args, host = self._args, self._host
        return SwarmServiceArgs(
            service_name=self._name,
            image=args.image,
            command=[f"{INSIDE}/entrypoint"],
            env={
                "CONSUL_ROLE": self._role,
                "CONSUL_ADDRESS": host.private_ip,
                "CONSUL_DNS_PORT": str(args.ports.dns),
                "CONSUL_HTTP_PORT": str(args.ports.http),
                "CONSUL_GOSSIP_PORT": str(args.ports.gossip),
                "CONSUL_RECURSORS": " ".join(args.recursors),
            },
            server=host.hostname,
            network_id=args.network_id,
            files=[*args.scripts, *self._files(issued)],
            volumes=[Volume(name=_VOLUME, target="/consul/data")],
            labels={ROLE_LABEL: self._role},
            health=Health(command=[f"{INSIDE}/health"], interval="5s", start_period="10s", retries=3),
            stop_grace="20s",
        )

    def _certificate(self) -> Certificate:
        args = self._args
        names = certificate_names(args.datacenter, args.domain, is_server=self._is_server)
        return args.authority.issue(
            f"{self._name}-certificate",
            common_name=names[0],
            dns_names=names,
            addresses=["127.0.0.1", self._host.private_ip],
            opts=self._child,
        )

    def _files(self, issued: Certificate) -> list[SwarmFile]:
        """Return the files with the configuration, the secrets and the certificate."""
        files = {
            "config": SwarmFileArgs(path=f"{INSIDE}/config/agent.json", content=self._config()),
            "certificate": SwarmFileArgs(path=f"{INSIDE}/tls/agent.pem", content=issued.certificate),
            "secrets": self._secret(SECRETS_FILE, self._secrets()),
            "key": self._secret(KEY_FILE, issued.private_key),
        }
        return [SwarmFile(f"{self._name}-{noun}", file, self._child) for noun, file in files.items()]

    def _secret(self, path: str, content: pulumi.Output[str]) -> SwarmFileArgs:
        return SwarmFileArgs(path=path, content=content, mode=0o400, salt=self._args.seed, owner=_USER_ID)

    def _config(self) -> pulumi.Output[str]:
        args, host, is_server = self._args, self._host, self._is_server
        return host.private_ip.apply(
            lambda address: agent_config(
                AgentFacts(
                    node=host.hostname,
                    address=address,
                    is_server=is_server,
                    member=args.members.get(host.hostname),
                ),
                expected=args.expected,
                datacenter=args.datacenter,
                domain=args.domain,
                ports=args.ports,
                metrics=args.metrics,
            )
        )

    def _secrets(self) -> pulumi.Output[str]:
        node = self._host.hostname
        return self._args.seed.apply(
            lambda seed: agent_secrets(
                gossip_key=derived_gossip_key(seed),
                agent_token=derived_uuid(seed, f"agent {node}"),
                dns_token=derived_uuid(seed, "dns"),
            )
        )

    def _readiness_check(self, service: SwarmService) -> WorkingAgent:
        args, host = self._args, self._host
        return WorkingAgent(
            f"{self._name}-working",
            WorkingAgentArgs(
                ssh=host.ssh,
                server_id=host.server_id,
                manager_ssh=args.managers,
                node=host.hostname,
                role=self._role,
                address=host.private_ip,
                service=self._name,
                volume=_VOLUME,
                peers=[server.ssh for server in args.servers],
                expected=args.expected,
                http_port=args.ports.http,
                rpc_port=args.ports.rpc,
                token=args.token,
                triggers=[service.service_id, service.spec_digest, host.node_id, host.shape, self.volume_id],
                restarts=service.restarts,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[service]),
        )
