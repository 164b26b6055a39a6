"""Declares the stack's Galera cluster from its settings; components/stack_services.py calls it.

Mode `ordered` has one swarm service per member. Mode `homogeneous` has services of identical tasks.
"""

from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import itemgetter

import pulumi

from components.data_guard import ephemeral_members
from components.etcd import Etcd
from components.galera.cluster_args import ClusterArgs
from components.galera.datacenters import segment_template, segments_of_servers
from components.galera.homogeneous import EtcdEndpoint, HomogeneousGalera, HomogeneousGaleraArgs
from components.galera.ordered import Galera, GaleraArgs, volume_name
from components.galera.places import MemberService
from components.galera.timeouts import galera_environment
from components.galera.tls import member_tls
from components.infrastructure import Infrastructure
from galera_swarm.settings import Settings, sizing, writers
from galera_swarm.settings.binary_log import SERVER_ID_VARIABLE
from galera_swarm.settings.existing import recorded_numbers
from galera_swarm.settings.stored import State
from providers.galera import InitScripts

#: Either mode; both have the same outputs.
Cluster = Galera | HomogeneousGalera

#: etcd's client port on the overlay network.
_ETCD_PORT = 2379


def declare_database(
    infra: Infrastructure, etcd: Etcd | None, after: Sequence[pulumi.Resource] = ()
) -> Cluster:
    """Declare the Galera cluster. In mode `homogeneous`, members discover each other through etcd.

    after: resources to wait for before any member changes.
    """
    settings, cluster = infra.settings, _cluster(infra)
    opts = infra.on_swarm_after(after)
    if settings.database.mode == "ordered":
        args = GaleraArgs(
            cluster=cluster,
            hosts=[infra.hosts[member.server.name] for member in settings.members],
            port=settings.member_port,
            segments=segments_of_servers(settings),
            leaving=[
                f"{cluster.name}-{number}"
                for name, number in recorded_numbers(settings.records).items()
                if name not in infra.hosts
            ],
            unstarted=_unstarted(settings),
        )
        return Galera(cluster.name, args, opts)
    etcd_access = _etcd_access(infra, etcd) if etcd is not None else None
    homogeneous = HomogeneousGaleraArgs(
        cluster=cluster,
        services=_services(infra),
        etcd=etcd_access,
        environment=segment_template(settings),
        ephemeral=ephemeral_members(settings),
    )
    return HomogeneousGalera(cluster.name, homogeneous, opts)


def _unstarted(settings: Settings) -> list[str]:
    """Return the members that are still to start on existing servers, as long as none has been Synced."""
    state = State(settings.deployed)
    if not settings.config.servers.existing or not settings.is_state_read or state.all(":SyncedMember"):
        return []
    return [member.name for member in settings.members if not state.container(member.name)]


def _cluster(infra: Infrastructure) -> ClusterArgs:
    settings, database = infra.settings, infra.settings.database
    recorded = {SERVER_ID_VARIABLE: str(settings.server_id)} if settings.server_id else {}
    timeouts = galera_environment(database, wan=bool(segments_of_servers(settings)))
    role = {writers.WRITERS_VARIABLE: "one"} if settings.config.is_single_writer else {}
    is_taken_over = writers.deployed(settings.deployed).members_must_release(settings.config)
    hides_clients = is_taken_over and not settings.load_balancer.client_address
    return ClusterArgs(
        name=database.cluster_name,
        image=infra.pinned("database", database.effective_image),
        python_image=infra.pinned("backup-agent", settings.backup.agent_image),
        flavor=database.flavor,
        managers=infra.managers,
        network_id=infra.network.network_id,
        search_domains=infra.search_domains,
        my_cnf=settings.my_cnf,
        options={**database.environment(), **_sizes(infra), **recorded, **timeouts, **role},
        memory_mb=database.memory_mb,
        init_scripts=_init_scripts(settings),
        absent=database.absent,
        upgrade_past=database.upgrade_past,
        publish_health=settings.consul.enabled,
        root_password=database.root_password.get_secret_value() if database.root_password else None,
        monitor_password=database.monitor_password.get_secret_value() if database.monitor_password else None,
        tls=member_tls(infra),
        backed_up=settings.backup.enabled,
        proxied_from=settings.network.subnet if hides_clients else None,
    )


def _sizes(infra: Infrastructure) -> Mapping[str, pulumi.Input[str]]:
    """Return the sizing variables. For existing servers, the values wait for the measured hardware."""
    config = infra.settings.config
    if infra.hardware is None:
        return sizing.environment(config)
    measured = infra.hardware.apply(lambda found: sizing.environment(config, found))
    return {name: measured.apply(itemgetter(name)) for name in sizing.environment(config)}


def _init_scripts(settings: Settings) -> InitScripts:
    """Return the init scripts, with their database and the declared accounts.

    Scripts get a default database only if exactly one is declared; `settings` refuses any that need it.
    """
    database = settings.database
    declared = [
        (entry.name, entry.charset, entry.effective_collation(database.flavor))
        for entry in database.databases
    ]
    return InitScripts(
        files={script.name: str(script.resolve()) for script in settings.init_scripts},
        database=declared[0] if len(declared) == 1 else None,
        accounts=[(user.name, user.host) for user in database.users],
    )


def _services(infra: Infrastructure) -> list[MemberService]:
    settings = infra.settings
    is_persistent = settings.database.storage == "persistent"
    return [
        MemberService(
            service=service,
            port=port,
            hosts=[infra.hosts[member.server.name] for member in members],
            volume=volume_name(service) if is_persistent else None,
        )
        for (service, port), members in groupby(
            settings.members, lambda member: (member.service, member.port)
        )
    ]


def _etcd_access(infra: Infrastructure, etcd: Etcd) -> EtcdEndpoint:
    """Return how members reach etcd: over the overlay network, by the names in etcd's certificates."""
    name = infra.settings.database.cluster_name
    client = infra.authority.issue(
        f"{name}-etcd-client", common_name=f"{name} members", usages=["client"], opts=infra.on_swarm
    )
    return EtcdEndpoint(
        endpoints=",".join(f"{peer['name']}:{_ETCD_PORT}" for peer in etcd.peers),
        authority=etcd.authority_certificate,
        certificate=client.certificate,
        private_key=client.private_key,
        ends=client.expires,
        ready=etcd.members,
    )
