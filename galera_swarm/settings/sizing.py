"""Derives the database members' buffer pool, connection limit and other sizes from the smallest server.

They reach the members as environment variables. docs/reference/sizing.md gives the reasons for the formulas.
A carrier is a server with the number of members that it runs.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from galera_swarm.settings import catalogue
from galera_swarm.settings.default_tls import member_environments
from galera_swarm.settings.model import StackConfig, buffer_pool_mb, carriers
from galera_swarm.settings.model.servers import Server

#: What the system, Docker and the SSH session take of a server, in MB.
SYSTEM_MB: Final = 384
#: Stack, network, sort, join and read buffers of a busy connection, in MB.
CONNECTION_MB: Final = 4
#: MariaDB's default, and the limit of a stack without `database.autoSize`.
FIXED_CONNECTIONS: Final = 151
#: Variables for the files that a member allocates at its start.
REDO_LOG, GCACHE = "GALERA_REDO_LOG_MB", "GALERA_DEFAULT_GCACHE_MB"


@dataclass(frozen=True, kw_only=True)
class Hardware:
    """The size of one server; 0 means unknown. disk_mb: the size of the disk that holds the data."""

    memory_mb: int = 0
    cores: int = 0
    disk_mb: int = 0


def ordered_hardware(config: StackConfig, server: Server) -> Hardware:
    """Return a server's size according to the configuration; unknown for an existing server."""
    flavor = catalogue.flavor(server.flavor) if server.flavor else None
    disks = server.disks_gb[: 1 if config.host.data_disk.filesystem == "none" else 2]
    return Hardware(
        memory_mb=server.known_memory_mb or 0,
        cores=flavor.cpus if flavor else server.cpus or 0,
        disk_mb=disks[-1] * 1024 if disks else 0,
    )


def environment(config: StackConfig, measured: Mapping[str, Hardware] | None = None) -> dict[str, str]:
    """Return the variables for services/galera/server/flavor.sh. `measured` describes existing servers."""
    database, measured = config.database, measured or {}
    pool = buffer_pool_mb(config, {name: hardware.memory_mb for name, hardware in measured.items()})
    sizes = {"GALERA_BUFFER_POOL_MB": pool, "GALERA_MAX_CONNECTIONS": FIXED_CONNECTIONS}
    if database.auto_size is not False:
        sizes |= _derived(config, pool, measured)
    if database.max_connections:
        sizes["GALERA_MAX_CONNECTIONS"] = database.max_connections
    if database.gcache_mb:
        sizes.pop(GCACHE, None)
        sizes["GALERA_GCACHE_MB"] = database.gcache_mb
    return {name: str(value) for name, value in sizes.items()}


def _derived(config: StackConfig, pool: int, measured: Mapping[str, Hardware]) -> dict[str, int]:
    """Return the derived sizes.

    They are also bounded by the buffer pool, since a small pool suggests a shared server.
    """
    database = config.database
    servers = [
        (measured.get(carrier.server.name) or ordered_hardware(config, carrier.server), carrier.members)
        for carrier in carriers(config)
    ]
    shares = [
        (hardware.memory_mb - SYSTEM_MB) // members for hardware, members in servers if hardware.memory_mb
    ]
    memory = database.memory_mb or min(shares, default=0)
    cores = min((hardware.cores for hardware, _ in servers if hardware.cores), default=0)
    tenth = min(  # of a member's share of the disk
        (hardware.disk_mb // members // 10 for hardware, members in servers if hardware.disk_mb), default=0
    )
    spare = (memory - pool - database.of_flavor.server_mb) * 3 // 4
    fitting = spare // CONNECTION_MB if memory else FIXED_CONNECTIONS
    connections = _between(25, min(fitting, max(FIXED_CONNECTIONS, pool // 4)), 2000)
    return {
        "GALERA_MAX_CONNECTIONS": connections,
        REDO_LOG: _between(96, min(pool, tenth), 2048) if pool > 128 else 96,
        GCACHE: _between(256, min(1024 * cores, tenth, 2 * pool), 4096),
        "GALERA_APPLIERS": _between(4, min(2 * cores, pool // 128), 16),
        "GALERA_OPEN_TABLES": _between(2000, 4 * connections, 8000),
        "GALERA_TABLE_DEFINITIONS": _between(400, pool // 4, 4000),
    }


def _between(least: int, value: int, most: int) -> int:
    return max(least, min(value, most))


def runs_fixed(resources: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a state's resources have members, and none of them has derived sizes."""
    environments = member_environments(resources)
    return bool(environments) and not any(REDO_LOG in environment for environment in environments)


def kept(config: StackConfig, *, fixed: bool) -> StackConfig:
    """Turn `autoSize` off if the stack runs without it and the configuration does not ask for it."""
    if not fixed or config.database.auto_size is not None:
        return config
    return config.model_copy(update={"database": config.database.model_copy(update={"auto_size": False})})
