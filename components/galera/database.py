"""The stack's database: the Galera cluster in the mode that the config asks for."""

from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import itemgetter

import pulumi

from components.etcd import Etcd
from components.galera.cluster_args import ClusterArgs
from components.galera.datacenters import segment_template, segments_of_servers
from components.galera.homogeneous import EtcdDoor, HomogeneousGalera, HomogeneousGaleraArgs
from components.galera.ordered import Galera, GaleraArgs, volume_name
from components.galera.places import SeatedService
from components.galera.timeouts import galera_environment
from components.galera.tls import member_tls
from components.ground import Ground
from providers.galera import InitScripts
from settings import Settings, sizing
from settings.binary_log import SERVER_ID_VARIABLE
from settings.existing import recorded_numbers

#: Either mode; both have the same outputs.
Cluster = Galera | HomogeneousGalera

#: Where etcd answers its clients on the overlay network.
_ETCD_PORT = 2379


def declare_database(ground: Ground, etcd: Etcd | None, after: Sequence[pulumi.Resource] = ()) -> Cluster:
    """The cluster, on the servers of its members; in mode `homogeneous` it meets through etcd.

    after: no member is touched before these are there.
    """
    settings, cluster = ground.settings, _cluster(ground)
    opts = pulumi.ResourceOptions.merge(ground.on_swarm, pulumi.ResourceOptions(depends_on=[*after]))
    if settings.database.mode == "ordered":
        args = GaleraArgs(
            cluster=cluster,
            hosts=[ground.hosts[member.server.name] for member in settings.members],
            port=settings.database.port,
            segments=segments_of_servers(settings),
            leaving=[
                f"{cluster.name}-{number}"
                for name, number in recorded_numbers(settings.records).items()
                if name not in ground.hosts
            ],
        )
        return Galera(cluster.name, args, opts)
    door = _door(ground, etcd) if etcd is not None else None
    seated = HomogeneousGaleraArgs(
        cluster=cluster, services=_services(ground), etcd=door, environment=segment_template(settings)
    )
    return HomogeneousGalera(cluster.name, seated, opts)


def _cluster(ground: Ground) -> ClusterArgs:
    settings, database = ground.settings, ground.settings.database
    recorded = {SERVER_ID_VARIABLE: str(settings.server_id)} if settings.server_id else {}
    timeouts = galera_environment(database, wan=bool(segments_of_servers(settings)))
    return ClusterArgs(
        name=database.cluster_name,
        image=ground.pinned("database", database.effective_image),
        flavor=database.flavor,
        managers=ground.managers,
        network_id=ground.network.network_id,
        search_domains=ground.search_domains,
        my_cnf=settings.my_cnf,
        options={**database.environment(), **_sizes(ground), **recorded, **timeouts},
        memory_mb=database.memory_mb,
        init_scripts=_init_scripts(settings),
        absent=database.absent,
        upgrade_past=database.upgrade_past,
        publish_health=settings.consul.enabled,
        root_password=database.root_password.get_secret_value() if database.root_password else None,
        monitor_password=database.monitor_password.get_secret_value() if database.monitor_password else None,
        tls=member_tls(ground),
        backed_up=settings.backup.enabled,
    )


def _sizes(ground: Ground) -> Mapping[str, pulumi.Input[str]]:
    """Those of existing servers are known only after their survey."""
    config = ground.settings.config
    if ground.hardware is None:
        return sizing.environment(config)
    measured = ground.hardware.apply(lambda found: sizing.environment(config, found))
    return {name: measured.apply(itemgetter(name)) for name in sizing.environment(config)}


def _init_scripts(settings: Settings) -> InitScripts:
    """Of several databases none is the plain one: `settings` refuses a script that would need to know it."""
    database = settings.database
    declared = [
        (one.name, one.charset, one.effective_collation(database.flavor)) for one in database.databases
    ]
    return InitScripts(
        files={script.name: str(script.resolve()) for script in settings.init_scripts},
        database=declared[0] if len(declared) == 1 else None,
        accounts=[(user.name, user.host) for user in database.users],
    )


def _services(ground: Ground) -> list[SeatedService]:
    settings = ground.settings
    is_persistent = settings.database.storage == "persistent"
    return [
        SeatedService(
            service=service,
            port=port,
            hosts=[ground.hosts[member.server.name] for member in members],
            volume=volume_name(service) if is_persistent else None,
        )
        for (service, port), members in groupby(settings.members, lambda one: (one.service, one.port))
    ]


def _door(ground: Ground, etcd: Etcd) -> EtcdDoor:
    """On the overlay network, where etcd's members have names that their certificates carry."""
    name = ground.settings.database.cluster_name
    client = ground.authority.issue(
        f"{name}-etcd-client", common_name=f"{name} members", usages=["client"], opts=ground.on_swarm
    )
    return EtcdDoor(
        endpoints=",".join(f"{peer['name']}:{_ETCD_PORT}" for peer in etcd.peers),
        authority=etcd.authority_certificate,
        certificate=client.certificate,
        private_key=client.private_key,
        ends=client.expires,
        ready=etcd.members,
    )
