"""The checked configuration of one stack: its sections, and the values that follow from several of them.

`settings.parse` builds `Settings`, which every component reads. In mode `ordered` each database member has
its own swarm service; in mode `homogeneous` members are tasks of shared services.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from galera_swarm.settings import binary_log, logs
from galera_swarm.settings.model.aerospike import Aerospike
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.cloud import Cloud
from galera_swarm.settings.model.consul import DATABASE_SERVICE, Consul
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.etcd import Etcd
from galera_swarm.settings.model.host import Host
from galera_swarm.settings.model.load_balancer import ALIAS, LoadBalancer
from galera_swarm.settings.model.monitoring import Monitoring
from galera_swarm.settings.model.network import Network
from galera_swarm.settings.model.section import Section
from galera_swarm.settings.model.servers import Server, Servers
from galera_swarm.settings.model.service import Service
from galera_swarm.settings.model.swarm import MOST_MANAGERS, Swarm
from galera_swarm.settings.model.wordpress import WordPress
from galera_swarm.settings.problems import Problem

#: The buffer pool of a member on a server whose memory is not known (an unlisted flavor), in MB.
FALLBACK_BUFFER_POOL_MB = 512

#: The default buffer pool is a multiple of this, the size in which InnoDB grows it, in MB.
BUFFER_POOL_STEP_MB = 128

#: The distance from the clients' port to a member's own in a single-writer stack.
OWN_PORT_OFFSET = 10000


class StackConfig(Section):
    """The sections of `Pulumi.<stack>.yaml` as written by the user."""

    cloud: Cloud = Cloud()
    """The cloud account."""
    servers: Servers = Servers()
    """The servers."""
    host: Host = Host()
    """Host preparation and Docker settings."""
    swarm: Swarm = Swarm()
    """The Docker swarm."""
    network: Network = Network()
    """The overlay network."""
    database: Database = Database()
    """The Galera cluster."""
    etcd: Etcd = Etcd()
    """The etcd cluster."""
    load_balancer: LoadBalancer = LoadBalancer()
    """HAProxy on every server."""
    aerospike: Aerospike = Aerospike()
    """An Aerospike cluster."""
    wordpress: WordPress = WordPress()
    """A WordPress site."""
    consul: Consul = Consul()
    """Consul: service discovery, DNS and a key-value store."""
    backup: Backup = Backup()
    """Backups and point-in-time recovery."""
    monitoring: Monitoring = Monitoring()
    """Metrics, dashboards and alerts."""

    @property
    def services(self) -> dict[str, Service]:
        """Return all services besides the database, enabled or not, by section."""
        return {section: getattr(self, name) for section, name in _SERVICES.items()}

    @property
    def images(self) -> dict[str, str]:
        """Return the image of each enabled service by key, the database's first."""
        found = {"database.image": self.database.effective_image}
        for name, service in self.services.items():
            found |= {f"{name}.{key}": image for key, image in service.in_use(*service.IMAGES).items()}
        return found | {"backup.agentImage": self.backup.agent_image}

    @property
    def is_single_writer(self) -> bool:
        """Return whether one member takes the writes, and the load balancers publish `database.port`."""
        return self.database.writers == "one" and self.load_balancer.enabled

    @property
    def writer_ports(self) -> tuple[int, ...]:
        """Return the ports of section `database` that the load balancers publish, and lead to the writer."""
        return tuple(port for _, port, _ in member_services(self)) if self.is_single_writer else ()

    def own_port(self, port: int) -> int:
        """Return the port that members publish, given `database.port` or that of their group."""
        return moved_port(port) if self.is_single_writer else port


#: The fields that hold a service, by the keys that users write.
_SERVICES = {
    info.alias or name: name
    for name, info in StackConfig.model_fields.items()
    if isinstance(info.annotation, type) and issubclass(info.annotation, Service)
}


def moved_port(port: int) -> int:
    """Return the members' own port while the load balancers publish `port`."""
    return port + OWN_PORT_OFFSET if port + OWN_PORT_OFFSET <= 65535 else port - OWN_PORT_OFFSET


@dataclass(frozen=True, kw_only=True)
class Member:
    """A member of the Galera cluster and the server that carries it."""

    name: str
    """Name of the member and of its node in Galera, for example `galera-1`."""
    server: Server
    service: str
    """Name of its service in the swarm: the member's own in mode `ordered`."""
    port: int
    """Its own SQL port on its server."""
    client_port: int
    """The clients' SQL port on its server: the load balancer's in a single-writer stack, else its own."""


@dataclass(frozen=True, kw_only=True)
class Carrier:
    """A server, and how many members of the Galera cluster it carries."""

    server: Server
    members: int


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The checked configuration of one stack."""

    stack: str
    root: Path
    """Directory of the project, to which relative paths refer."""
    config: StackConfig
    warnings: tuple[Problem, ...] = ()
    """Problems that do not stop a deployment."""
    note: str = ""
    """A sentence on where the stack differs from a new stack's defaults; empty if it does not."""
    records: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """What the last deployment recorded of each existing server, by its name."""
    pending: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """Keys of existing servers that are outputs of other resources: server name to key to output."""
    server_id: int | None = None
    """The members' server id and GTID domain, unless they are 1 (`settings/binary_log.py`)."""
    deployed: Sequence[Mapping[str, Any]] = field(default=(), repr=False)
    """The resources of the state (`settings/deployed.py`)."""
    given: str = field(default="{}", repr=False, compare=False)
    """The record of the keys that are set (`settings/changes.py`)."""
    renamed_from: str = ""
    """The stack's name when it got its servers; empty without servers."""
    is_state_read: bool = False
    """Whether `deployed` was read, so that an empty one means a new stack."""

    def lacks(self, resource_type: str) -> bool:
        """Return whether the state is known to have no resource of this type."""
        return self.is_state_read and all(resource["type"] != resource_type for resource in self.deployed)

    @property
    def first_name(self) -> str:
        """Return the stack's name before any rename, which its CAs, key file and ownership tags keep."""
        return self.renamed_from or self.stack

    @property
    def cloud(self) -> Cloud:
        """Return the section `cloud`."""
        return self.config.cloud

    @property
    def host(self) -> Host:
        """Return the section `host`."""
        return self.config.host

    @property
    def swarm(self) -> Swarm:
        """Return the section `swarm`."""
        return self.config.swarm

    @property
    def network(self) -> Network:
        """Return the section `network`."""
        return self.config.network

    @property
    def database(self) -> Database:
        """Return the section `database`."""
        return self.config.database

    @property
    def etcd(self) -> Etcd:
        """Return the section `etcd`."""
        return self.config.etcd

    @property
    def load_balancer(self) -> LoadBalancer:
        """Return the section `loadBalancer`."""
        return self.config.load_balancer

    @property
    def aerospike(self) -> Aerospike:
        """Return the section `aerospike`."""
        return self.config.aerospike

    @property
    def wordpress(self) -> WordPress:
        """Return the section `wordpress`."""
        return self.config.wordpress

    @property
    def consul(self) -> Consul:
        """Return the section `consul`."""
        return self.config.consul

    @property
    def backup(self) -> Backup:
        """Return the section `backup`."""
        return self.config.backup

    @property
    def monitoring(self) -> Monitoring:
        """Return the section `monitoring`."""
        return self.config.monitoring

    @property
    def servers(self) -> tuple[Server, ...]:
        """Return each server with its defaults and overrides resolved, in order (`db-1` first)."""
        return self.config.servers.expanded

    @property
    def managers(self) -> tuple[Server, ...]:
        """Return the servers that are swarm managers: an odd number of them, the first ones."""
        return self.servers[: manager_count(self.config)]

    @property
    def workers(self) -> tuple[Server, ...]:
        """Return the servers that are swarm workers."""
        return self.servers[manager_count(self.config) :]

    @cached_property
    def members(self) -> tuple[Member, ...]:
        """Return the members of the database, in order. The first one performs the initial bootstrap."""
        by_name = {server.name: server for server in self.servers}
        names = iter(member_names(self.config))
        return tuple(
            Member(
                name=(name := next(names)),
                server=by_name[server],
                service=service or name,
                port=self.config.own_port(port),
                client_port=port,
            )
            for service, port, servers in member_services(self.config)
            for server in servers
        )

    @property
    def member_port(self) -> int:
        """Return the own SQL port of the members that are in no group."""
        return self.config.own_port(self.database.port)

    @property
    def services(self) -> dict[str, Service]:
        """Return the enabled services besides the database, by section."""
        return {name: service for name, service in self.config.services.items() if service.enabled}

    @property
    def voters(self) -> dict[str, list[str]]:
        """Return, for each further service with a quorum, the servers that vote in it."""
        names = self.config.servers.names
        return {name: [*names[: service.voters]] for name, service in self.services.items() if service.voters}

    @property
    def images(self) -> tuple[str, ...]:
        """Return the image of every service that is on, once each, the database's first."""
        return tuple(dict.fromkeys(self.config.images.values()))

    @property
    def buffer_pool_mb(self) -> int:
        """Return the InnoDB buffer pool of each member in MB, chosen or default."""
        return buffer_pool_mb(self.config)

    @property
    def my_cnf(self) -> str:
        """Return the members' option file: the user's text, its logs, and a binary log where something needs
        it.
        """
        text = self.database.my_cnf + logs.server_options(self.database)
        is_replica = self.database.replicate_from is not None
        if not self.backup.enabled and not is_replica:
            return text
        pool = self.buffer_pool_mb if self.database.auto_size is False else 0
        return text + binary_log.server_options(text, pool, server_id=self.server_id, is_replica=is_replica)

    @property
    def ssh_key_path(self) -> Path:
        """Return the private key with which the servers are reached."""
        return self.root / self.cloud.key_file_of(self.first_name, self.root)

    @property
    def init_scripts(self) -> tuple[Path, ...]:
        """Return the init scripts in the order in which they run."""
        if self.database.init_scripts is None:
            return ()
        directory = self.root / self.database.init_scripts
        return tuple(sorted(path for path in directory.iterdir() if not path.name.startswith(".")))


def manager_count(config: StackConfig) -> int:
    """Return the number of swarm managers: as configured, or the largest odd number possible."""
    most = min(config.servers.count, MOST_MANAGERS)
    return config.swarm.managers or (most if most % 2 else most - 1)


def member_count(config: StackConfig) -> int:
    """Return the number of database members, without groups: as configured, or one on each server."""
    return config.database.members or config.servers.count


def member_services(config: StackConfig) -> list[tuple[str, int, list[str]]]:
    """Return the service name, clients' port and servers of each group of members.

    The name is empty in mode `ordered`.
    """
    database = config.database
    first = [server.name for server in config.servers.expanded[: member_count(config)]]
    if database.mode == "ordered":
        return [("", database.port, first)]
    groups = [
        (f"{database.cluster_name}-{group.name}", group.port, [*group.servers]) for group in database.groups
    ]
    return [(database.cluster_name, database.port, first), *groups]


def member_names(config: StackConfig) -> tuple[str, ...]:
    """Return the names of the members, in order: numbered, or in mode `homogeneous` by their servers."""
    if config.database.mode == "ordered":
        cluster = config.database.cluster_name
        return tuple(
            f"{cluster}-{server.number}" for server in config.servers.expanded[: member_count(config)]
        )
    return tuple(
        f"{service}-{server}" for service, _, servers in member_services(config) for server in servers
    )


def database_names(config: StackConfig) -> tuple[str, ...]:
    """Return every name by which the stack itself lets clients reach a member."""
    servers = [name for server in config.servers.expanded for name in (server.name, server.fqdn)]
    services = [service for service, _, _ in member_services(config) if service] or member_names(config)
    others = [
        *([ALIAS] if config.load_balancer.enabled else []),
        *([f"{DATABASE_SERVICE}.service.{config.consul.domain}"] if config.consul.enabled else []),
    ]
    return tuple(
        dict.fromkeys([*servers, f"{config.database.cluster_name}-members", *services, *others, "localhost"])
    )


def carriers(config: StackConfig) -> list[Carrier]:
    """Return the servers that carry members of the database, those of groups included, in order."""
    carried = Counter(name for _, _, servers in member_services(config) for name in set(servers))
    return [
        Carrier(server=server, members=carried[server.name])
        for server in config.servers.expanded
        if carried[server.name]
    ]


def monitoring_place(config: StackConfig) -> str:
    """Return the server for Prometheus: as configured, or else one that is unlikely to be the writer's.

    The first member starts as the writer. A rolling restart changes the writer last and moves the writes to
    the member that was changed first, so they alternate between the first two (components/galera/turns.py).
    """
    names = config.servers.names
    carrying = {carrier.server.name for carrier in carriers(config)}
    free = [name for name in names if name not in carrying]
    return config.monitoring.server or [*free, *reversed(names[:3])][0]


def smallest_memory_mb(servers: Iterable[Server]) -> int | None:
    """Return the memory of the smallest of these servers in MB; None when none is known."""
    known = [server.known_memory_mb for server in servers if server.known_memory_mb is not None]
    return min(known, default=None)


def buffer_pool_mb(config: StackConfig, measured_mb: Mapping[str, int] | None = None) -> int:
    """Return the InnoDB buffer pool of each member in MB: as configured, or half of what the member may use.

    Members on one server share its memory. measured_mb: that of existing servers, by their names.
    `sizing.py` may lower the default.
    """
    if config.database.buffer_pool_mb is not None:
        return config.database.buffer_pool_mb
    shares = [
        memory // carrier.members
        for carrier in carriers(config)
        if (memory := (measured_mb or {}).get(carrier.server.name, carrier.server.known_memory_mb))
    ]
    available = config.database.memory_mb or min(shares, default=None)
    if available is None:
        return FALLBACK_BUFFER_POOL_MB
    return max(available // 2 // BUFFER_POOL_STEP_MB, 1) * BUFFER_POOL_STEP_MB
