"""An ordered Galera cluster: a service per member, each pinned to a server.

The first start, a rolling change and a scale-up use the same steps: update a service, check over SQL that its
member is Synced and has this stack's cluster UUID, then continue with the next batch (turns.py).
`tried` first validates the configuration on a throwaway server. `turns.ahead` is the previous batch.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import pulumi

from components.dead_peers import MEMBER_SYSCTLS
from components.galera.cluster_args import ClusterArgs
from components.galera.datacenters import segment_variable
from components.galera.member_files import CAPABILITIES, PROGRAM, STOP_GRACE, container_user, member_files
from components.galera.python_volume import PYTHON_VOLUME, install_python
from components.galera.trial import tried
from components.galera.turns import Turns, unless
from components.host import EngineSettings
from components.infrastructure import ServiceHost
from components.swarm_file import SwarmFile
from components.swarm_service import NO_HEALTH_CHECK, Port, SwarmService, SwarmServiceArgs, Volume
from providers.galera import (
    AbsentMembers,
    AbsentMembersArgs,
    ClusterBirth,
    ClusterBirthArgs,
    MemberVolume,
    RootAccount,
    RootAccountArgs,
    SyncedMember,
    SyncedMemberArgs,
)

#: The port on which a member reports whether it can serve clients (services/supervisor/routes.py).
HEALTH_PORT = 9200


@dataclass(frozen=True, kw_only=True)
class GaleraArgs:
    """The settings of an ordered cluster. hosts: one per member, in order. port: the members' own SQL port.

    segments: the Galera segment of each host by its name; empty in one datacenter.
    leaving: members that this run removes at its end. Nothing waits for them, since they may be dead.
    unstarted: members that have no service yet, in a stack that may have to start from kept data.
    """

    cluster: ClusterArgs
    hosts: Sequence[ServiceHost]
    port: int = 3306
    segments: Mapping[str, int] = field(default_factory=dict)
    leaving: Sequence[str] = ()
    unstarted: Sequence[str] = ()


class Galera(pulumi.ComponentResource):
    """Ready when every member is Synced."""

    cluster_uuid: pulumi.Output[str]
    """The UUID assigned at the initial bootstrap."""
    exchange_token: pulumi.Output[str]
    root_password: pulumi.Output[str]
    """Password of root, a secret."""
    size: pulumi.Output[int]
    state: pulumi.Output[str]
    version: pulumi.Output[str]
    endpoints: pulumi.Output[list[dict[str, object]]]
    """One of `{member, host, port}` for each member: its own port, on the private network."""
    services: dict[str, SwarmService]
    """The members' services by their names in the swarm."""
    synced: list[SyncedMember]
    """The readiness checks, in the order of the members."""
    prepared: list[pulumi.Resource]
    """What precedes any change of a member: the validation, and a new password of root."""
    image: pulumi.Input[str]
    files: list[SwarmFile]
    """The members' configs and secrets, for containers that need the same ones."""

    def __init__(self, name: str, args: GaleraArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:galera:Cluster", name, None, opts)
        self._name, self._args, self.image = name, args, args.cluster.image
        validated = tried(name, args.cluster, self._volumes(), parent=self)
        files = member_files(name, args.cluster, parent=self, tried=validated)
        self.monitor_password = files.monitor_password
        self.root_password, self.files = files.root_password, files.files
        self.exchange_token = files.exchange_token
        self.synced, self.services = [], {}
        absent = AbsentMembers(
            f"{name}-absent",
            AbsentMembersArgs(members=self._volumes(), absent=args.cluster.absent),
            pulumi.ResourceOptions(parent=self),
        )
        root = RootAccount(
            f"{name}-root-account",
            RootAccountArgs(
                members=[host.ssh for host in args.hosts], port=args.port, root_password=self.root_password
            ),
            pulumi.ResourceOptions(parent=self),
        )
        self.prepared = [root, validated]
        gone = {index for index in range(len(args.hosts)) if self._member(index) in args.cluster.absent}
        turns = Turns(len(args.hosts), validated.writer.apply(self._index), gone)
        self._declare_members(turns, absent)
        last = self.synced[-1]
        self.size, self.state, self.version = cluster_size(self.synced), last.state, last.version
        self.endpoints = pulumi.Output.all(*[host.private_ip for host in args.hosts]).apply(
            lambda addresses: [
                {"member": self._member(index), "host": address, "port": args.port}
                for index, address in enumerate(addresses)
            ]
        )
        self.register_outputs({"cluster_uuid": self.cluster_uuid, "size": self.size})

    def _declare_members(self, turns: Turns, absent: AbsentMembers) -> None:
        """Declare each member with its readiness check. The first one bootstraps the cluster."""
        args = self._args
        service_ids: dict[int, pulumi.Output[str]] = {}
        tls = args.cluster.tls
        bootstrap: ClusterBirth | None = None
        for index in range(len(args.hosts)):
            ahead = turns.ahead(index, self.synced)
            if bootstrap and self._member(index) in args.unstarted:
                ahead = unless(bootstrap.needs_peers, ahead)
            just_before = turns.just_before(index, service_ids)
            # The other services may be unable to spare a whole batch, and their checks see only what is down.
            singly = [just_before] if args.hosts[index].engine.before_restart else []
            engine = self._engine(index, [*self.prepared, ahead, *singly])
            tls_files = tls.write_to([args.hosts[index]], self) if tls else []
            needed = [
                engine,
                *tls_files,
                *install_python(args.cluster.python_image, [args.hosts[index]], self),
            ]
            service = self._service(index, [ahead, just_before, *needed])
            service_ids[index] = service.service_id
            self.services[self._member(index)] = service
            if bootstrap is None:
                bootstrap = self._initial_bootstrap(turns.before_bootstrap(service))
                self.cluster_uuid = bootstrap.cluster_uuid
            self.synced.append(self._readiness_check(index, engine, service, bootstrap, [absent, ahead]))

    def _member(self, index: int) -> str:
        return f"{self._args.cluster.name}-{self._args.hosts[index].number}"

    def _index(self, member: str | None) -> int | None:
        names = [self._member(index) for index in range(len(self._args.hosts))]
        return names.index(member) if member in names else None

    def _engine(self, index: int, before: Sequence[pulumi.Input[pulumi.Resource]]) -> EngineSettings:
        """Apply Docker's settings on the member's server, which may restart the daemon and so the member."""
        host = self._args.hosts[index]
        return EngineSettings(
            host.hostname, host.engine, pulumi.ResourceOptions(parent=self, depends_on=[*host.ready, *before])
        )

    def _service(self, index: int, before: Sequence[pulumi.Input[pulumi.Resource]]) -> SwarmService:
        args, host, member = self._args, self._args.hosts[index], self._member(index)
        tls = args.cluster.tls
        return SwarmService(
            member,
            SwarmServiceArgs(
                service_name=member,
                image=args.cluster.image,
                command=[PROGRAM],
                stop_grace=STOP_GRACE,
                sysctls=MEMBER_SYSCTLS,
                capabilities=CAPABILITIES,
                user=container_user(args.cluster.flavor),
                env={
                    "GALERA_CLUSTER_NAME": args.cluster.name,
                    "GALERA_MEMBER": member,
                    "GALERA_PEERS": f"{args.cluster.name}-members",
                    **args.cluster.options,
                    **segment_variable(args.segments, host.hostname),
                    **(tls.environment if tls else {}),
                },
                server=host.hostname,
                network_id=args.cluster.network_id,
                search_domains=args.cluster.search_domains,
                aliases=[f"{args.cluster.name}-members"],
                files=self.files,
                ports=member_ports(args.port, publish_health=args.cluster.publish_health),
                volumes=[
                    Volume(name=volume_name(args.cluster.name), target="/var/lib/mysql"),
                    PYTHON_VOLUME,
                    *(tls.volumes if tls else []),
                ],
                labels={"galera-swarm.cluster": args.cluster.name, "galera-swarm.member": member},
                health=NO_HEALTH_CHECK,
                memory_mb=args.cluster.memory_mb,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[*host.ready, *before]),
        )

    def _volumes(self) -> list[MemberVolume]:
        return [
            {
                "member": self._member(index),
                "ssh": host.ssh,
                "volume": volume_name(self._args.cluster.name),
            }
            for index, host in enumerate(self._args.hosts)
        ]

    def _initial_bootstrap(self, first: pulumi.Input[pulumi.Resource]) -> ClusterBirth:
        args = self._args
        return ClusterBirth(
            f"{self._name}-birth",
            ClusterBirthArgs(
                ssh_of_members=self._volumes(),
                first=self._member(0),
                cluster_name=args.cluster.name,
                init_scripts=args.cluster.init_scripts,
            ),
            # It inspects every server, and they may become ready minutes apart.
            pulumi.ResourceOptions(
                parent=self, depends_on=[first, *(resource for host in args.hosts for resource in host.ready)]
            ),
        )

    def _readiness_check(
        self,
        index: int,
        engine: EngineSettings,
        service: SwarmService,
        bootstrap: ClusterBirth,
        before: Sequence[pulumi.Input[pulumi.Resource]],
    ) -> SyncedMember:
        args, host, member = self._args, self._args.hosts[index], self._member(index)
        return SyncedMember(
            f"{member}-synced",
            SyncedMemberArgs(
                ssh=host.ssh,
                manager_ssh=args.cluster.managers,
                member=member,
                service=member,
                port=args.port,
                cluster_name=args.cluster.name,
                cluster_uuid=bootstrap.cluster_uuid,
                password=self.root_password,
                triggers=[
                    *(service.service_id, service.spec_digest),
                    *(host.node_id, host.shape, engine.restart_key),
                    *(args.cluster.tls.triggers if args.cluster.tls else ()),
                ],
                restarts=service.restarts,
                absent=[*args.cluster.absent, *args.leaving],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[service, *before]),
        )


def cluster_size(checks: Sequence[SyncedMember]) -> pulumi.Output[int]:
    """Return the cluster size that the readiness checks found, at most the number of members.

    Members are removed only after all checks, so a check may have counted some that are leaving.
    """
    return pulumi.Output.all(*[check.size for check in checks]).apply(
        lambda seen: min(max(map(int, seen)), len(checks))
    )


def member_ports(port: int, *, publish_health: bool) -> list[Port]:
    """Return the ports that a member publishes on its server."""
    health = [Port(target=HEALTH_PORT, published=HEALTH_PORT)] if publish_health else []
    return [Port(target=3306, published=port), *health]


def volume_name(cluster_name: str) -> str:
    """Return the name of the data volume on each server."""
    return f"{cluster_name}-data"
