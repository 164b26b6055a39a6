"""An etcd cluster with TLS: a service per member, each pinned to a server, changed one at a time.

The first member bootstraps alone; the others join as learners and vote once they have caught up. The first
start, a replaced server and a scale-up use the same steps per member: add it, start it, check readiness.
Before a restart, the `-leeway` resource checks that the other members keep their quorum. Before any member
changes, the release check (`EtcdRelease`) refuses an image that the members or their data are not ready for.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import pulumi

from components.certificate_authority import CertificateAuthority
from components.infrastructure import Infrastructure, ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import Port, SwarmService, SwarmServiceArgs, Volume, spec_digest
from providers.etcd import (
    AddedMember,
    AddedMemberArgs,
    EtcdMember,
    EtcdMemberArgs,
    EtcdPeer,
    EtcdRelease,
    EtcdReleaseArgs,
    EtcdRestartCheck,
    EtcdRestartCheckArgs,
)
from providers.pki import Certificate
from providers.secrets import RandomPassword, RandomPasswordArgs

VOLUME = "etcd-data"
#: The ports inside the container.
CLIENT_PORT, PEER_PORT = 2379, 2380

_DATA = "/var/lib/etcd"
_AUTHORITY = "/etc/etcd/tls/authority.pem"
_CERTIFICATE = "/etc/etcd/tls/certificate.pem"
_KEY = "/run/secrets/etcd_key.pem"
#: etcd's defaults of 100 and 1000 suit a quiet local network; virtual servers pause for longer.
_HEARTBEAT_MS, _ELECTION_MS = 200, 2000


@dataclass(frozen=True, kw_only=True)
class EtcdArgs:
    """The cluster's configuration and placement.

    hosts: in the order in which members join; the first bootstraps the cluster.
    cluster_token: distinguishes this cluster from others on the same network.
    client_port, peer_port: published on the servers.
    """

    hosts: Sequence[ServiceHost]
    image: pulumi.Input[str]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str] = ()
    authority: CertificateAuthority
    cluster_token: str
    client_port: int = 2379
    peer_port: int = 2380
    quota_mb: int = 2048
    compaction_hours: int = 1
    memory_mb: int | None = None


class Etcd(pulumi.ComponentResource):
    """The voting members. Each has to be healthy before the next one changes."""

    peers: list[EtcdPeer]
    endpoints: list[pulumi.Output[str]]
    """Where clients reach the members: `https://<private address>:<port>`."""
    members: list[EtcdMember]
    """The readiness checks, in the order of the hosts."""
    cluster_id: pulumi.Output[str]
    version: pulumi.Output[str]
    authority_certificate: pulumi.Output[str]
    """PEM, for clients."""

    def __init__(self, name: str, args: EtcdArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:etcd:Cluster", name, None, opts)
        self._name, self._args = name, args
        self.authority_certificate = args.authority.certificate
        self.endpoints = [
            pulumi.Output.concat("https://", host.private_ip, f":{args.client_port}") for host in args.hosts
        ]
        child = pulumi.ResourceOptions(parent=self)
        self._salt = RandomPassword(f"{name}-file-salt", RandomPasswordArgs(), child).result
        trusted = SwarmFileArgs(path=_AUTHORITY, content=args.authority.certificate)
        self._trusted = SwarmFile(f"{name}-authority", trusted, child)
        self.peers: list[EtcdPeer] = [
            {"name": member_name(name, index), "ssh": host.ssh, "peer_url": self._peer_url(index)}
            for index, host in enumerate(args.hosts)
        ]
        everywhere = [resource for host in args.hosts for resource in host.ready]
        self._release = EtcdRelease(
            f"{name}-release",
            EtcdReleaseArgs(image=args.image, peers=self.peers, volume=VOLUME),
            pulumi.ResourceOptions(parent=self, depends_on=everywhere),
        )
        self.members = []
        for index in range(len(args.hosts)):
            self.members.append(self._member(index))
        self.cluster_id, self.version = self.members[-1].cluster_id, self.members[-1].version
        self.register_outputs({"cluster_id": self.cluster_id, "version": self.version})

    def _peer_url(self, index: int) -> pulumi.Output[str]:
        return pulumi.Output.concat(
            "https://", self._args.hosts[index].private_ip, f":{self._args.peer_port}"
        )

    def _member(self, index: int) -> EtcdMember:
        """Add a member, start its service and check it, after the previous member's readiness check.

        The first member inspects every server, and they may become ready minutes apart. Depending on the
        release check, which waits for all of them, covers that.
        """
        host, name = self._args.hosts[index], member_name(self._name, index)
        ready = [*host.ready, self._release]
        after = pulumi.ResourceOptions(parent=self, depends_on=[*ready, *self.members])
        settings = self._settings(index)
        added = AddedMember(
            f"{name}-seat",
            AddedMemberArgs(
                server_id=host.server_id,
                ssh=host.ssh,
                name=name,
                peer_url=self._peer_url(index),
                peers=self.peers,
                volume=VOLUME,
                token=self._args.cluster_token,
                settings=settings,
            ),
            after,
        )
        service = self._service(index, name, settings, [*ready, *self.members, added])
        return EtcdMember(
            f"{name}-member",
            EtcdMemberArgs(
                server_id=host.server_id,
                ssh=host.ssh,
                name=name,
                peer_url=self._peer_url(index),
                peers=self.peers,
                triggers=[service.service_id, service.spec_digest, host.node_id, host.shape, added.id],
                restarts=service.restarts,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[*ready, *self.members, service]),
        )

    def _settings(self, index: int) -> pulumi.Output[str]:
        """Return etcd's configuration, except for what is decided when the member is added."""
        args = self._args
        tls = {
            "cert-file": _CERTIFICATE,
            "key-file": _KEY,
            "trusted-ca-file": _AUTHORITY,
            "client-cert-auth": True,
        }
        return pulumi.Output.json_dumps(
            {
                "data-dir": f"{_DATA}/data",
                "listen-client-urls": f"https://0.0.0.0:{CLIENT_PORT}",
                "listen-peer-urls": f"https://0.0.0.0:{PEER_PORT}",
                "advertise-client-urls": self.endpoints[index],
                "client-transport-security": tls,
                "peer-transport-security": tls,
                "quota-backend-bytes": args.quota_mb * 1024 * 1024,
                "auto-compaction-mode": "periodic",
                "auto-compaction-retention": f"{args.compaction_hours}h",
                "heartbeat-interval": _HEARTBEAT_MS,
                "election-timeout": _ELECTION_MS,
            },
            sort_keys=True,
        )

    def _service(
        self, index: int, name: str, settings: pulumi.Output[str], before: Sequence[pulumi.Resource]
    ) -> SwarmService:
        """Declare a member's service, after the check that the others keep their quorum without it.

        `before_repair` repeats that check if `up` restarts the member only to revert a change by hand.
        """
        issued = self._certificate(index, name)
        spec = self._spec(index, name, settings, issued)
        check = EtcdRestartCheck(
            f"{name}-leeway",
            EtcdRestartCheckArgs(
                ssh=self._args.hosts[index].ssh,
                member=name,
                certificate=issued.certificate,
                triggers=[spec_digest(spec)],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(before)),
        )
        spec = replace(spec, before_repair=check.repeat)
        return SwarmService(name, spec, pulumi.ResourceOptions(parent=self, depends_on=[*before, check]))

    def _spec(
        self, index: int, name: str, settings: pulumi.Output[str], issued: Certificate
    ) -> SwarmServiceArgs:
        args, host = self._args, self._args.hosts[index]
        return SwarmServiceArgs(
            service_name=name,
            image=args.image,
            command=["/usr/local/bin/etcd", f"--config-file={_DATA}/etcd.yaml"],
            env={
                "ETCDCTL_ENDPOINTS": f"https://127.0.0.1:{CLIENT_PORT}",
                "ETCDCTL_CACERT": _AUTHORITY,
                "ETCDCTL_CERT": _CERTIFICATE,
                "ETCDCTL_KEY": _KEY,
                # The configuration is in the volume, so its digest is what triggers a restart.
                "GALERA_SWARM_SETTINGS": settings.apply(_digest),
            },
            server=host.hostname,
            network_id=args.network_id,
            search_domains=args.search_domains,
            aliases=[f"{self._name}-members"],
            files=[self._trusted, *self._identity(name, issued)],
            ports=[
                Port(target=CLIENT_PORT, published=args.client_port),
                Port(target=PEER_PORT, published=args.peer_port),
            ],
            volumes=[Volume(name=VOLUME, target=_DATA)],
            labels={"galera-swarm.etcd": self._name},
            memory_mb=args.memory_mb,
        )

    def _certificate(self, index: int, name: str) -> Certificate:
        """Return a member's certificate, for all of its names and addresses."""
        return self._args.authority.issue(
            f"{name}-certificate",
            common_name=name,
            dns_names=[name, f"{self._name}-members", "localhost"],
            addresses=[self._args.hosts[index].private_ip, "127.0.0.1"],
            opts=pulumi.ResourceOptions(parent=self),
        )

    def _identity(self, name: str, issued: Certificate) -> list[SwarmFile]:
        """Return the member's certificate and key as container files."""
        child = pulumi.ResourceOptions(parent=self)
        certificate = SwarmFileArgs(path=_CERTIFICATE, content=issued.certificate)
        key = SwarmFileArgs(path=_KEY, content=issued.private_key, mode=0o400, salt=self._salt)
        return [SwarmFile(f"{name}-certificate", certificate, child), SwarmFile(f"{name}-key", key, child)]


def declare_etcd(infra: Infrastructure) -> Etcd:
    """Declare the stack's etcd cluster on its first servers."""
    settings = infra.settings
    section = settings.etcd
    hosts = [*infra.hosts.values()][: section.members]
    if settings.database.mode == "homogeneous" or infra.has_guarded_restarts:
        # Galera's members then wait for etcd. The Docker settings of servers without a Galera member wait for
        # those members, and `host.ready` includes them. To avoid a cycle, etcd waits only for the server's
        # preparation, its images and its swarm node.
        pairs = zip(hosts, infra.servers, infra.swarm.nodes, strict=False)
        hosts = [replace(host, ready=[*server.ready, node]) for host, server, node in pairs]
    return Etcd(
        "etcd",
        EtcdArgs(
            hosts=hosts,
            image=infra.pinned("etcd", section.image),
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            authority=infra.authority,
            cluster_token=f"galera-swarm-{settings.first_name}",
            client_port=section.client_port,
            peer_port=section.peer_port,
            quota_mb=section.quota_mb,
            compaction_hours=section.compaction_hours,
            memory_mb=section.memory_mb,
        ),
        infra.on_swarm,
    )


def export_etcd(infra: Infrastructure, etcd: Etcd) -> None:
    """Issue a client certificate and export etcd's outputs. Call it last: they list all client
    certificates."""
    hosts = infra.servers[: len(etcd.members)]
    client = infra.authority.issue(
        "etcd-client", common_name="client", usages=["client"], opts=pulumi.ResourceOptions(parent=etcd)
    )
    pulumi.export(
        "etcd",
        {
            "endpoints": etcd.endpoints,
            "clusterId": etcd.cluster_id,
            "version": etcd.version,
            "members": [
                {
                    "name": peer["name"],
                    "id": member.member_id,
                    "server": host.hostname,
                    "state": member.state,
                    "peerUrl": peer["peer_url"],
                }
                for peer, member, host in zip(etcd.peers, etcd.members, hosts, strict=True)
            ],
            "health": pulumi.Output.all(*[member.state for member in etcd.members]).apply(
                lambda states: f"{sum(state == 'Voter' for state in states)} of {len(states)} members vote"
            ),
            "authority": etcd.authority_certificate,
            "clientCertificates": infra.authority.clients,
        },
    )
    pulumi.export(
        "etcdClient", pulumi.Output.secret({"certificate": client.certificate, "key": client.private_key})
    )


def member_name(cluster: str, index: int) -> str:
    """Return the name of a member, and of its service: `etcd-1` is the first."""
    return f"{cluster}-{index + 1}"


def _digest(settings: Any) -> str:
    return hashlib.sha256(str(settings).encode()).hexdigest()[:12]
