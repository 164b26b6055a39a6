"""Checks that the database fits into its server's memory, and the gcache onto its disk.

A carrier is a server with the number of members that it runs. The gcache is Galera's file of recent writes.
"""

from collections.abc import Iterator

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model import Carrier, StackConfig, buffer_pool_mb, carriers, smallest_memory_mb
from galera_swarm.settings.problems import Problem, show
from galera_swarm.settings.sizing import FIXED_CONNECTIONS, SYSTEM_MB, environment, ordered_hardware

#: The field of a service's section that holds the memory limit of each container.
_LIMIT = "memory_mb"

_SIZES = (
    *("servers.memoryMb", "servers.flavor", "servers.count"),
    *("database.mode", "database.members", "database.groups"),
)


def _tightest(config: StackConfig) -> tuple[int, str] | None:
    """Return the least memory in MB that any member has after the system's share, and a description of its
    server.

    None if no server's memory is known.
    """
    found = [
        ((memory - SYSTEM_MB) // carrier.members, f"{carrier.server.name} has {memory} MB{_for(carrier)}")
        for carrier in carriers(config)
        if (memory := carrier.server.known_memory_mb) is not None
    ]
    return min(found, key=lambda entry: entry[0], default=None)


def _for(carrier: Carrier) -> str:
    return f" for {carrier.members} members" if carrier.members > 1 else ""


def container(context: Context) -> Iterator[Problem]:
    """Require the members' memory limit to leave room for the system."""
    limit = context.config.database.memory_mb
    tightest = _tightest(context.config)
    if limit is not None and tightest is not None and limit > tightest[0]:
        most, where = tightest
        text = f"must be {most} or less: {where} and the system needs {SYSTEM_MB}"
        yield Problem(key="database.memoryMb", value=show(limit), text=text)


def _limit_of(name: str) -> Check:
    """Return the check that another service's memory limit leaves room for the system."""

    def find(context: Context) -> Iterator[Problem]:
        servers, service = context.config.servers, context.config.services[name]
        limit = getattr(service, _LIMIT) if service.enabled else None
        most = smallest_memory_mb(servers.expanded[: service.carriers(servers.count)])
        if limit is not None and most is not None and limit > most - SYSTEM_MB:
            text = (
                f"must be {most - SYSTEM_MB} or less: the smallest server has {most} MB and the system needs"
                f" {SYSTEM_MB}"
            )
            yield Problem(key=f"{name}.memoryMb", value=show(limit), text=text)

    return Check(reads=(name, *_SIZES), find=find)


def pool_in_container(context: Context) -> Iterator[Problem]:
    """Require the buffer pool to leave room for the rest of the database server within its limit."""
    limit = context.config.database.memory_mb
    if limit is not None:
        server, taken = _server(context)
        why = f"database.memoryMb is {limit}, of which {taken} go to {server} itself"
        yield from _pool(context, limit - taken, why)


def pool_in_server(context: Context) -> Iterator[Problem]:
    """Without a memory limit, require the buffer pool to fit into the machine."""
    tightest = _tightest(context.config)
    if context.config.database.memory_mb is None and tightest is not None:
        room, where = tightest
        program, own = _server(context)
        why = f"{where}, the system needs {SYSTEM_MB} and {program} itself {own} in each member"
        yield from _pool(context, room - own, why)


def _server(context: Context) -> tuple[str, int]:
    """Return the name of the database server, and its idle memory use in MB without the buffer pool."""
    flavor = context.config.database.of_flavor
    return flavor.server, flavor.server_mb


def _pool(context: Context, most: int, why: str) -> Iterator[Problem]:
    pool = buffer_pool_mb(context.config)
    if pool > most:
        text = f"must be {most} or less: {why}"
        yield Problem(key="database.bufferPoolMb", value=show(pool), text=text)


def few_connections(context: Context) -> Iterator[Problem]:
    """Warn if the derived connection limit is below MariaDB's default, before clients are refused."""
    limit = int(environment(context.config)["GALERA_MAX_CONNECTIONS"])
    if context.config.database.max_connections is None and limit < FIXED_CONNECTIONS:
        text = f"defaults to only {limit} beside this buffer pool; set it, or lower database.bufferPoolMb"
        yield Problem(key="database.maxConnections", text=text, severity="warning")


def write_cache(context: Context) -> Iterator[Problem]:
    """Require the gcache to leave at least half of the data disk free."""
    if context.config.servers.existing:
        return
    gcache = context.config.database.gcache_mb
    found: list[tuple[int, str]] = []
    for carrier in carriers(context.config):
        disk = ordered_hardware(context.config, carrier.server).disk_mb
        found.append((disk // 2 // carrier.members, f"{carrier.server.name}{_for(carrier)}"))
    most, where = min(found, key=lambda entry: entry[0])
    if gcache is not None and gcache > most:
        text = f"must be {most} or less: half of the disk with the data of {where}"
        yield Problem(key="database.gcacheMb", value=show(gcache), text=text)


CHECKS = (
    Check(reads=("database.memoryMb", *_SIZES), find=container),
    *(_limit_of(name) for name, service in StackConfig().services.items() if hasattr(service, _LIMIT)),
    Check(reads=("database.memoryMb", "database.bufferPoolMb", "database.flavor"), find=pool_in_container),
    Check(
        reads=("database.memoryMb", "database.bufferPoolMb", "database.flavor", *_SIZES), find=pool_in_server
    ),
    Check(reads=("database", "servers", "host.dataDisk"), find=few_connections),
    Check(
        reads=("database.gcacheMb", "servers.disks", "host.dataDisk.filesystem", *_SIZES), find=write_cache
    ),
)
