"""Derives the database members' buffer pool, connection limit and other sizes from the smallest server.

They reach the members as environment variables. docs/reference/sizing.md gives the reasons for the formulas.
A carrier is a server with the number of members that it runs.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from galera_swarm.services.supervisor.memory_budget import CONNECTION_MB
from galera_swarm.settings import catalogue, changes
from galera_swarm.settings.default_tls import member_environments
from galera_swarm.settings.memory import budget
from galera_swarm.settings.model import BUFFER_POOL_STEP_MB, StackConfig, buffer_pool_mb, carriers
from galera_swarm.settings.model.servers import Server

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
    """Return the variables for services/supervisor/settings.py. `measured` describes existing servers."""
    database, measured = config.database, measured or {}
    memory = {name: hardware.memory_mb for name, hardware in measured.items()}
    pool, connections = _within_budget(config, memory)
    sizes = {"GALERA_BUFFER_POOL_MB": pool, "GALERA_MAX_CONNECTIONS": FIXED_CONNECTIONS}
    if database.auto_size is not False:
        sizes |= _derived(config, pool, connections, measured)
    if database.max_connections:
        sizes["GALERA_MAX_CONNECTIONS"] = database.max_connections
    if database.gcache_mb:
        sizes.pop(GCACHE, None)
        sizes["GALERA_GCACHE_MB"] = database.gcache_mb
    return {name: str(value) for name, value in sizes.items()}


def _within_budget(config: StackConfig, memory: Mapping[str, int]) -> tuple[int, int]:
    """Return the buffer pool and the derived connections.

    Running members keep a higher connection limit, since clients may use every connection. A default pool
    makes room for them, with up to half of its size. They are given up only with a pool that the user has
    changed, or on a smaller server: where they no longer fit even without other services and the reserve.
    """
    database, found, most = config.database, budget(config, memory), buffer_pool_mb(config, memory)
    if not found:
        return most, FIXED_CONNECTIONS
    pool, is_default = most, database.buffer_pool_mb is None
    if is_default:
        pool = min(most, _in_steps(found.room - min(FIXED_CONNECTIONS * CONNECTION_MB, found.room // 3)))
    fitting = (found.room - pool) // CONNECTION_MB
    connections = _between(25, min(fitting, max(FIXED_CONNECTIONS, pool // 4)), 2000)
    running_pool, running = database.running_sizes
    is_derived = database.auto_size is not False and not database.max_connections
    has_room = running * CONNECTION_MB <= found.alone + found.reserve - running_pool
    is_same_pool = running_pool <= most if is_default else running_pool == most
    if not (is_derived and has_room and is_same_pool and running > connections):
        return pool, connections
    if is_default:
        pool = min(pool, _in_steps(max(pool // 2, found.room - running * CONNECTION_MB)))
    return pool, running


def _in_steps(size_mb: int) -> int:
    return max(1, size_mb // BUFFER_POOL_STEP_MB) * BUFFER_POOL_STEP_MB


def _derived(
    config: StackConfig, pool: int, connections: int, measured: Mapping[str, Hardware]
) -> dict[str, int]:
    """Return the other derived sizes.

    They are also bounded by the buffer pool, since a small pool suggests a shared server.
    """
    servers = [
        (measured.get(carrier.server.name) or ordered_hardware(config, carrier.server), carrier.members)
        for carrier in carriers(config)
    ]
    cores = min((hardware.cores for hardware, _ in servers if hardware.cores), default=0)
    tenth = min(  # of a member's share of the disk
        (hardware.disk_mb // members // 10 for hardware, members in servers if hardware.disk_mb), default=0
    )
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


def running_sizes(resources: Sequence[Mapping[str, Any]]) -> tuple[int, int]:
    """Return the buffer pool of a state's members, and their connection limit if it was derived; else 0."""
    pool, connections = (
        max((int(found.get(name, 0)) for found in member_environments(resources)), default=0)
        for name in ("GALERA_BUFFER_POOL_MB", "GALERA_MAX_CONNECTIONS")
    )
    return pool, 0 if '"database.maxConnections"' in str(changes.recorded(resources)) else connections


def kept(config: StackConfig, *, fixed: bool, sizes: tuple[int, int]) -> StackConfig:
    """Note the running sizes, and leave `autoSize` off unless the configuration asks for it."""
    is_off = fixed and config.database.auto_size is None
    database = config.database.model_copy(update={"auto_size": False} if is_off else {})
    return config.model_copy(update={"database": database.running_with(sizes)})
