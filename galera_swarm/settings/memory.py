"""The memory budget of a member, in MB: what its buffer pool and connections may take together.

Sizing and the checks use it. The members' memory guard keeps the same reserve, so it ends no session of a
member that stays within this budget.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

from galera_swarm.services.supervisor.memory_budget import reserve_mb
from galera_swarm.settings.model import Carrier, StackConfig, carriers, monitoring_place

#: What the system, Docker and the SSH session take of a server.
SYSTEM_MB: Final = 384
#: The supervisor, its entrypoint, and their files in memory.
SUPERVISION_MB: Final = 40
#: What our other services usually take. Their limits are far higher, and are seldom reached together.
_CLUSTER_CHECKS_MB, _EXPORTERS_MB, _PROMETHEUS_MB, _GRAFANA_MB = 48, 24, 128, 256
_USUAL_MB = {"loadBalancer": 48, "etcd": 64, "consul": 80, "wordpress": 256, "aerospike": 256}


@dataclass(frozen=True)
class Budget:
    """alone: the room without our other services, which `reason` explains. reserve: the member's share."""

    room: int
    alone: int
    reserve: int
    reason: str


def budget(config: StackConfig, measured_mb: Mapping[str, int] | None = None) -> Budget | None:
    """Return the budget of the member that has least; None if no memory is known.

    measured_mb: the memory of existing servers, by their names.
    """
    found = [
        _in_server(config, carrier, memory)
        for carrier in carriers(config)
        if (memory := (measured_mb or {}).get(carrier.server.name) or carrier.server.known_memory_mb)
    ]
    if limit := config.database.memory_mb:
        reserve = reserve_mb(limit, is_container=True)
        room = limit - reserve - _own_mb(config)
        found.append(Budget(room, room, reserve, f"database.memoryMb is {limit}, {_taken(config, reserve)}"))
    if not found:
        return None
    return replace(min(found, key=lambda one: one.alone), room=min(one.room for one in found))


def _in_server(config: StackConfig, carrier: Carrier, memory: int) -> Budget:
    reserve, name, members = reserve_mb(memory, is_container=False), carrier.server.name, carrier.members
    free = memory - SYSTEM_MB - reserve
    shared = f" for {members} members" if members > 1 else ""
    return Budget(
        (free - services_mb(config, name)) // members - _own_mb(config),
        free // members - _own_mb(config),
        (free + reserve) // members - free // members,
        f"{name} has {memory} MB{shared}, the system needs {SYSTEM_MB}, {_taken(config, reserve)}",
    )


def _own_mb(config: StackConfig) -> int:
    return config.database.of_flavor.server_mb + SUPERVISION_MB


def _taken(config: StackConfig, reserve: int) -> str:
    server = config.database.of_flavor.server
    return f"{reserve} must stay free, and a member needs {_own_mb(config)} for {server} and its supervisor"


def services_mb(config: StackConfig, server: str) -> int:
    """Return what our other services take on a server that carries a member."""
    names, monitoring = config.servers.names, config.monitoring
    total = _CLUSTER_CHECKS_MB + sum(
        _USUAL_MB.get(name, 0)
        for name, service in config.services.items()
        if service.enabled and server in names[: service.carriers(len(names))]
    )
    if config.backup.enabled:  # A backup or a restore test sizes its buffer pool by this limit.
        total += config.backup.memory_mb * 3 // 4
    if config.aerospike.enabled and server in names[: config.aerospike.replicas]:
        total += sum(one.size_mb for one in config.aerospike.effective_namespaces if one.storage == "memory")
    if monitoring.enabled:
        total += _EXPORTERS_MB
        if server == monitoring_place(config):
            total += _PROMETHEUS_MB + _GRAFANA_MB * monitoring.grafana.enabled
    return total
