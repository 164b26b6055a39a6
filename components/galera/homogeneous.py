"""A homogeneous Galera cluster: services of identical tasks, whose members find each other through etcd.

Each member has a place: a server whose node label lets a task of its service run there. Places are added in
batches, each after the previous members are Synced, and removed one at a time from the last. Swarm itself
rolls out a change of the spec and waits for each task to be healthy, which here means Synced.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

import pulumi

from components.data_guard import RestartWatch
from components.dead_peers import MEMBER_SYSCTLS
from components.galera.cluster_args import ClusterArgs
from components.galera.member_files import (
    CAPABILITIES,
    INSIDE,
    PROGRAM,
    STOP_GRACE,
    MemberFiles,
    container_user,
    member_files,
    secret_file,
)
from components.galera.ordered import cluster_size, member_ports
from components.galera.places import MemberService, Place, places_of
from components.galera.python_volume import PYTHON_VOLUME, install_python
from components.galera.tls import MemberTls
from components.galera.trial import tried
from components.galera.turns import batch_ranges
from components.host import EngineSettings
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import Health, LabelledNodes, SwarmService, SwarmServiceArgs, Volume
from providers.galera import (
    AbsentMembers,
    AbsentMembersArgs,
    ClusterBirth,
    ClusterBirthArgs,
    MemberSeat,
    MemberSeatArgs,
    MemberVolume,
    RootAccount,
    RootAccountArgs,
    SyncedMember,
    SyncedMemberArgs,
    place_label,
)
from providers.galera.restart_check import MemberCopies, MemberCopiesArgs

#: How long the health check may fail before a member is first Synced: enough for a very large SST.
_START_PERIOD = "168h"
#: Only the first success matters, to let Swarm continue. A slow check on a busy host must not kill a member.
_ONCE_SYNCED = Health(
    command=[f"{INSIDE}/health"], interval="5s", timeout="1m", start_period=_START_PERIOD, retries=100_000
)


@dataclass(frozen=True, kw_only=True)
class EtcdEndpoint:
    """How members reach etcd. endpoints: comma-separated `address:port` of etcd's members.

    ends: the expiry of the client certificate.
    """

    endpoints: pulumi.Input[str]
    authority: pulumi.Input[str]
    certificate: pulumi.Input[str]
    private_key: pulumi.Input[str]
    ends: pulumi.Input[str]
    ready: Sequence[pulumi.Resource] = ()


@dataclass(frozen=True, kw_only=True)
class HomogeneousGaleraArgs:
    """The settings of a homogeneous cluster.

    services: the first one bootstraps the cluster. etcd: None for a standalone member.

    environment: extra variables, which may be Swarm templates.
    ephemeral: set if the deployed members have no volumes.
    """

    cluster: ClusterArgs
    services: Sequence[MemberService]
    etcd: EtcdEndpoint | None = None
    environment: Mapping[str, str] = field(default_factory=dict)
    ephemeral: RestartWatch | None = None


class HomogeneousGalera(pulumi.ComponentResource):
    """Ready when every member is Synced. Has the same outputs as `Galera`."""

    cluster_uuid: pulumi.Output[str]
    exchange_token: pulumi.Output[str]
    root_password: pulumi.Output[str]
    size: pulumi.Output[int]
    state: pulumi.Output[str]
    version: pulumi.Output[str]
    endpoints: pulumi.Output[list[dict[str, object]]]
    synced: list[SyncedMember]
    prepared: list[pulumi.Resource]
    services: dict[str, SwarmService]
    image: pulumi.Input[str]

    def __init__(
        self, name: str, args: HomogeneousGaleraArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:galera:HomogeneousCluster", name, None, opts)
        self._name, self._args, self.image = name, args, args.cluster.image
        self._places = places_of(args.services)
        validated = tried(name, args.cluster, self._volumes(), parent=self)
        files = member_files(name, args.cluster, parent=self, tried=validated)
        self.monitor_password = files.monitor_password
        self.root_password, self.exchange_token = files.root_password, files.exchange_token
        self._files = [*files.files, *self._etcd_files(files)]
        self._absent = AbsentMembers(
            f"{name}-absent",
            AbsentMembersArgs(members=self._volumes(), absent=args.cluster.absent),
            pulumi.ResourceOptions(parent=self),
        )
        self._copies = self._copies_check()
        root = RootAccount(
            f"{name}-root-account",
            RootAccountArgs(
                members=[place.host.ssh for place in self._places if place.of is args.services[0]],
                port=args.services[0].port,
                root_password=self.root_password,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[self._copies]),
        )
        hosts, tls = [place.host for place in self._places], args.cluster.tls
        certificates = self._with_etcd_certificate(tls).write_to(hosts, self) if tls else []
        python = install_python(args.cluster.python_image, hosts, self)
        self.prepared = [root, validated]
        self._add_members([*self._steady_engines(self.prepared), *certificates, *python])
        last = self.synced[-1]
        self.size, self.state, self.version = cluster_size(self.synced), last.state, last.version
        self.endpoints = pulumi.Output.all(*[place.host.private_ip for place in self._places]).apply(
            lambda addresses: [
                {"member": place.member, "host": address, "port": place.of.port}
                for place, address in zip(self._places, addresses, strict=True)
            ]
        )
        self.register_outputs({"cluster_uuid": self.cluster_uuid, "size": self.size})

    def _add_members(self, engines: Sequence[pulumi.Resource]) -> None:
        """Declare the services, and for each place its node label (`MemberSeat`) and its readiness check.

        The first place also gets the initial bootstrap (`ClusterBirth`).
        """
        self.synced = []
        services = self.services = dict[str, SwarmService]()
        bootstrap: ClusterBirth | None = None
        added: MemberSeat | None = None
        for batch in batch_ranges(len(self._places)):
            before = list(self.synced)
            for place in self._places[batch.start : batch.stop]:
                if place.of.service not in services:
                    services[place.of.service] = self._service(place.of, [*engines, *before])
                service = services[place.of.service]
                added = self._add_member(place, [service, *before, *([added] if added else [])])
                if bootstrap is None:
                    bootstrap = self._initial_bootstrap(added)
                    self.cluster_uuid = bootstrap.cluster_uuid
                self.synced.append(
                    self._readiness_check(place, service, bootstrap, [added, self._absent, *before])
                )

    def _with_etcd_certificate(self, tls: MemberTls) -> MemberTls:
        """Add etcd's client certificate to the TLS volume, so that renewing it restarts no member."""
        etcd = self._args.etcd
        if etcd is None:
            return tls
        etcd_files = {
            "etcd.pem": pulumi.Output.concat(etcd.certificate, etcd.private_key),
            "etcd-authority.pem": etcd.authority,
        }
        return replace(tls, files={**tls.files, **etcd_files})

    def _etcd_files(self, files: MemberFiles) -> list[SwarmFile]:
        """Return etcd's client certificate as swarm files, for members without a TLS volume."""
        etcd, child = self._args.etcd, pulumi.ResourceOptions(parent=self)
        if etcd is None or self._args.cluster.tls is not None:
            return []
        authority = SwarmFileArgs(path=f"{INSIDE}/etcd-authority.pem", content=etcd.authority)
        return [
            SwarmFile(f"{self._name}-etcd-authority", authority, child),
            secret_file(self._name, "etcd_certificate", etcd.certificate, files.salt, child),
            secret_file(self._name, "etcd_key", etcd.private_key, files.salt, child),
        ]

    def _steady_engines(self, before: Sequence[pulumi.Resource]) -> list[pulumi.Resource]:
        """Apply Docker settings one server at a time, since restarting the daemon restarts its members."""
        done = list(before)
        hosts = {place.host.hostname: place.host for place in self._places}
        for hostname, host in hosts.items():
            engine = EngineSettings(
                hostname, host.engine, pulumi.ResourceOptions(parent=self, depends_on=[*host.ready, *done])
            )
            done.append(engine)
            done += [self._steady(place, engine) for place in self._places if place.host.hostname == hostname]
        return done

    def _steady(self, place: Place, engine: EngineSettings) -> SyncedMember:
        """Declare the check that a running member is Synced again after its Docker daemon has restarted."""
        return SyncedMember(
            f"{place.member}-steady",
            replace(self._check_args(place), triggers=[engine.restart_key]),
            pulumi.ResourceOptions(parent=self, depends_on=[engine]),
        )

    def _copies_check(self) -> MemberCopies:
        """Declare the check that other members have the data before ephemeral members restart.

        It is declared with persistent storage too, since a change to that restarts ephemeral members.
        """
        args = self._args
        restarts = args.ephemeral.restarts(*map(self._spec, args.services)) if args.ephemeral else False
        check = MemberCopiesArgs(service=args.services[0].service, members=self._volumes(), restarts=restarts)
        return MemberCopies(f"{self._name}-copies", check, pulumi.ResourceOptions(parent=self))

    def _service(self, of: MemberService, before: Sequence[pulumi.Resource]) -> SwarmService:
        after = [*before, *(self._args.etcd.ready if self._args.etcd else ())]
        spec, watch = self._spec(of), self._args.ephemeral
        spec = watch.guarding(spec, self._copies.repeat) if watch else spec
        return SwarmService(of.service, spec, pulumi.ResourceOptions(parent=self, depends_on=after))

    def _spec(self, of: MemberService) -> SwarmServiceArgs:
        args, tls = self._args, self._args.cluster.tls
        data = [Volume(name=of.volume, target="/var/lib/mysql")] if of.volume else []
        return SwarmServiceArgs(
            service_name=of.service,
            image=args.cluster.image,
            command=[PROGRAM],
            stop_grace=STOP_GRACE,
            sysctls=MEMBER_SYSCTLS,
            capabilities=CAPABILITIES,
            user=container_user(args.cluster.flavor),
            env={
                "GALERA_CLUSTER_NAME": args.cluster.name,
                "GALERA_MEMBER": "{{.Service.Name}}-{{.Node.Hostname}}",
                "GALERA_PEERS": f"{args.cluster.name}-members",
                **args.cluster.options,
                **args.environment,
                **(tls.environment if tls else {}),
                "GALERA_WELL_WHEN": "synced",
                **({} if of.volume else {"GALERA_STORAGE": "ephemeral"}),
                **({"GALERA_ETCD": args.etcd.endpoints} if args.etcd else {}),
            },
            labelled_nodes=LabelledNodes(label=place_label(of.service), managers=args.cluster.managers),
            network_id=args.cluster.network_id,
            search_domains=args.cluster.search_domains,
            aliases=[f"{args.cluster.name}-members"],
            files=self._files,
            ports=member_ports(of.port, publish_health=args.cluster.publish_health),
            volumes=[*data, PYTHON_VOLUME, *(tls.volumes if tls else [])],
            labels={"galera-swarm.cluster": args.cluster.name},
            health=_ONCE_SYNCED,
            memory_mb=args.cluster.memory_mb,
        )

    def _add_member(self, place: Place, before: Sequence[pulumi.Resource]) -> MemberSeat:
        """Declare the node label and the scale-up that start a member. Deleting the resource removes it."""
        args = self._args
        first = args.services[0]
        staying = [
            earlier.host for earlier in self._places[: self._places.index(place)] if earlier.of is first
        ]
        return MemberSeat(
            f"{place.member}-seat",
            MemberSeatArgs(
                managers=args.cluster.managers,
                service=place.of.service,
                label=place_label(place.of.service),
                node_id=place.host.node_id,
                hostname=place.host.hostname,
                rank=place.rank,
                cluster_name=args.cluster.name,
                port=first.port,
                password=self.root_password,
                survivors=[host.ssh for host in staying],
                absent=args.cluster.absent,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[*place.host.ready, *before], deleted_with=self),
        )

    def _volumes(self) -> list[MemberVolume]:
        return [
            {
                "member": place.member,
                "ssh": place.host.ssh,
                "volume": place.of.volume or "",
                "service": place.of.service,
            }
            for place in self._places
        ]

    def _initial_bootstrap(self, added: MemberSeat) -> ClusterBirth:
        args = self._args
        return ClusterBirth(
            f"{self._name}-birth",
            ClusterBirthArgs(
                ssh_of_members=self._volumes(),
                first=self._places[0].member,
                cluster_name=args.cluster.name,
                init_scripts=args.cluster.init_scripts,
            ),
            pulumi.ResourceOptions(
                parent=self,
                depends_on=[added, *(resource for place in self._places for resource in place.host.ready)],
            ),
        )

    def _readiness_check(
        self, place: Place, service: SwarmService, bootstrap: ClusterBirth, before: Sequence[pulumi.Resource]
    ) -> SyncedMember:
        return SyncedMember(
            f"{place.member}-synced",
            replace(
                self._check_args(place),
                cluster_uuid=bootstrap.cluster_uuid,
                if_there=False,
                triggers=[
                    *(service.service_id, service.spec_digest, place.host.node_id, place.host.shape),
                    *self._renewals(),
                ],
                restarts=service.restarts,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[service, *before]),
        )

    def _renewals(self) -> list[pulumi.Input[str]]:
        """Return the certificates' expiry dates, as triggers of the readiness checks.

        A renewal restarts nothing, but lets rejected members rejoin.
        """
        tls, etcd = self._args.cluster.tls, self._args.etcd
        return [*tls.triggers, *([etcd.ends] if etcd else [])] if tls else []

    def _check_args(self, place: Place) -> SyncedMemberArgs:
        """Return the common arguments of a member's readiness checks. These pass if it does not exist yet."""
        args = self._args
        return SyncedMemberArgs(
            ssh=place.host.ssh,
            manager_ssh=args.cluster.managers,
            member=place.member,
            service=place.of.service,
            node_id=place.host.node_id,
            port=place.of.port,
            cluster_name=args.cluster.name,
            cluster_uuid=None,
            if_there=True,
            password=self.root_password,
            absent=args.cluster.absent,
        )
