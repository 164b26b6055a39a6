"""Checks that the database fits into its server's memory, and the gcache onto its disk.

A carrier is a server with the number of members that it runs. The gcache is Galera's file of recent writes.
"""

from collections.abc import Iterator

from galera_swarm.services.supervisor.memory_budget import CONNECTION_MB
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.memory import SUPERVISION_MB, SYSTEM_MB, budget
from galera_swarm.settings.model import Carrier, StackConfig, carriers, smallest_memory_mb
from galera_swarm.settings.problems import Problem, show
from galera_swarm.settings.sizing import FIXED_CONNECTIONS, Hardware, environment, ordered_hardware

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
        if not service.enabled or (limit := getattr(service, _LIMIT)) is None:
            return
        most = smallest_memory_mb(servers.expanded[: service.carriers(servers.count)])
        if most is not None and limit > most - SYSTEM_MB:
            text = (
                f"must be {most - SYSTEM_MB} or less: the smallest server has {most} MB and the system needs"
                f" {SYSTEM_MB}"
            )
            yield Problem(key=f"{name}.memoryMb", value=show(limit), text=text)

    return Check(reads=(name, *_SIZES), find=find)


def pool(context: Context) -> Iterator[Problem]:
    """Require a newly set buffer pool to stay out of the memory guard's reserve.

    A default pool, or one that may be running, is refused only if the database server itself has no room.
    Our other services cause no error, since that would keep the default backups off. `connections` warns.
    """
    database, found = context.config.database, budget(context.config)
    size = int(environment(context.config)["GALERA_BUFFER_POOL_MB"])
    is_new = context.running is not None and database.buffer_pool_mb not in (None, database.running_sizes[0])
    if found and size > found.alone + (0 if is_new else found.reserve + SUPERVISION_MB):
        text = f"must be {found.alone} or less: {found.reason}"
        yield Problem(key="database.bufferPoolMb", value=show(size), text=text)


def connections(context: Context) -> Iterator[Problem]:
    """Warn before clients are refused by a low derived limit, or lose their sessions to the memory guard.

    A limit that the user has set may count on idle connections.
    """
    config = context.config
    measured = {name: int(record.get("memoryMb", 0)) for name, record in context.records.items()}
    sizes = environment(config, {name: Hardware(memory_mb=memory) for name, memory in measured.items()})
    size, limit = int(sizes["GALERA_BUFFER_POOL_MB"]), int(sizes["GALERA_MAX_CONNECTIONS"])
    found, is_derived = budget(config, measured), config.database.max_connections is None
    fitting = max(0, found.room - size) // CONNECTION_MB if found else limit
    if fitting < (limit if is_derived else 1):
        text = (
            f"is {limit}, but only {fitting} busy connections fit beside a buffer pool of {size} MB and the"
            " other services, so sessions may be ended; lower database.bufferPoolMb, or add memory"
        )
    elif is_derived and limit < FIXED_CONNECTIONS:
        text = f"defaults to only {limit} beside this buffer pool; set it, or lower database.bufferPoolMb"
    else:
        return
    if not any(pool(context)):
        yield Problem(key="database.maxConnections", text=text, is_warning=True)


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
    Check(reads=("database.memoryMb", "database.bufferPoolMb", "database.flavor", *_SIZES), find=pool),
    Check(reads=("database", "servers", "host.dataDisk"), find=connections),
    Check(
        reads=("database.gcacheMb", "servers.disks", "host.dataDisk.filesystem", *_SIZES), find=write_cache
    ),
)
