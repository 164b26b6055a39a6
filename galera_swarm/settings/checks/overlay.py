"""Checks that the overlay subnet has enough addresses for all containers.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid. A service's
`COUNT` names the field with its number of containers.
"""

from collections.abc import Iterator

from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model import StackConfig, member_services
from galera_swarm.settings.problems import Problem, show

#: Addresses that cannot be assigned: network, gateway and broadcast.
RESERVED = 3


def tenants(config: StackConfig) -> dict[str, int]:
    """Return the number of containers that each service has on the overlay network in steady state."""
    found = {"database": sum(len(servers) for _, _, servers in member_services(config))}
    found["replication"] = found["database"] if config.database.replicate_from else 0
    for name, service in config.services.items():
        found[name] = service.containers(config.servers.count) if service.enabled else 0
    return {system: containers for system, containers in found.items() if containers}


def room(context: Context) -> Iterator[Problem]:
    """Require an address for each container and server, and recommend a spare one per service for updates."""
    config = context.config
    subnet = names.ipv4_network(config.network.subnet)
    if subnet is None or not 8 <= subnet.prefixlen <= 29:
        return
    containers = tenants(config)
    whose = {
        **containers,
        "a replacement in each": len(containers),
        "servers": config.servers.count,
        "network, gateway and broadcast": RESERVED,
    }
    need = sum(whose.values())
    if subnet.num_addresses >= need:
        return
    listed = ", ".join(f"{count} for {each}" for each, count in whose.items())
    size = f"/{32 - (need - 1).bit_length()}"
    # Without spares the stack starts, but an update may have to wait for the old container's address.
    fits = subnet.num_addresses >= need - len(containers)
    yield Problem(
        key="network.subnet",
        value=show(config.network.subnet),
        text=f"holds {subnet.num_addresses} addresses of the {need} that are needed: {listed}; it"
        f" {'should' if fits else 'must'} be a {size} or larger",
        is_warning=fits,
    )


_SERVICES = StackConfig().services
_READS = (
    *("network.subnet", "servers.count", "database.mode", "database.members", "database.groups"),
    *(f"{name}.enabled" for name in _SERVICES),
    *(
        f"{name}.{key}"
        for name, service in _SERVICES.items()
        if service.COUNT
        for key in service.values(service.COUNT)
    ),
)

CHECKS = (Check(reads=_READS, find=room),)
