"""Checks that no two services of a stack use the same port or the same name in the swarm.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid. Each
service's section names its port fields in `PORTS`, and in `NAME` the field that names its swarm services, if
it has one.
"""

import re
from collections.abc import Iterator

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model import StackConfig, member_services
from galera_swarm.settings.problems import Problem, show

#: Ports that are reserved in every configuration.
TAKEN_PORTS = {
    22: "SSH",
    2377: "the swarm's managers",
    4444: "Galera's state transfer (SST)",
    4567: "Galera's group communication",
    4568: "Galera's incremental state transfer (IST)",
    4569: "the members' recovery protocol",
    7946: "the swarm's gossip",
    9200: "the members' health check",
}


def _ports(config: StackConfig) -> Iterator[tuple[str, dict[str, int]]]:
    """Yield each section with the ports that it opens on servers, by key.

    In a conflict, the later key is reported.
    """
    database = config.database
    groups = {f"database.groups[{at}].port": group.port for at, group in enumerate(database.groups)}
    yield "database", {"database.port": database.port, **groups}
    for name, service in config.services.items():
        yield name, {f"{name}.{key}": port for key, port in service.in_use(*service.PORTS).items()}


#: The keys that `member_services` reads.
MEMBERS = ("database.mode", "database.groups", "database.members", "servers")

_SERVICES = StackConfig().services
_READ = {
    "database": ("database.port", "database.groups"),
    **{
        name: (f"{name}.enabled", *(f"{name}.{key}" for key in service.values(*service.PORTS)))
        for name, service in _SERVICES.items()
    },
}


def _ports_of(section: str) -> Check:
    """Return the check that compares one section's ports with those of the sections before it."""

    def find(context: Context) -> Iterator[Problem]:
        if section in _SERVICES and not context.config.services[section].enabled:
            return
        taken = {
            **TAKEN_PORTS,
            context.config.swarm.data_path_port: "the overlay networks (swarm.dataPathPort)",
        }
        for owner, ports in _ports(context.config):
            for key, port in ports.items():
                if owner == section and port in taken:
                    text = f"is the port of {taken[port]}; choose another one"
                    yield Problem(key=key, value=show(port), text=text)
                taken.setdefault(port, key)
            if owner == "database" and context.config.is_single_writer:
                moved = [*_own_ports(context.config, ports, taken)]
                yield from moved if owner == section else ()
            if owner == section:
                return

    before = list(_READ)[: list(_READ).index(section) + 1]
    return Check(reads=("swarm.dataPathPort", *(key for name in before for key in _READ[name])), find=find)


def _own_ports(config: StackConfig, ports: dict[str, int], taken: dict[int, str]) -> Iterator[Problem]:
    """Add the members' own ports of a single-writer stack to `taken`, and report those that are in it."""
    for port, key in {port: key for key, port in reversed(ports.items())}.items():
        if (own := config.own_port(port)) in taken:
            text = f"gives the members port {own}, which is the port of {taken[own]}; choose another one"
            yield Problem(key=key, value=show(port), text=text)
        taken.setdefault(own, f"the members, which follows from {key}")


def names(context: Context) -> Iterator[Problem]:
    """Reject two services of the same name, since each would take the other's containers and volumes."""
    config = context.config
    on = {name: service for name, service in config.services.items() if service.enabled}
    taken = {_dashed(name): f"{name}.enabled" for name, service in on.items() if not service.NAME}
    chosen = [_database_names(config)]
    for section, service in on.items():
        own = service.values(service.NAME) if service.NAME else {}
        chosen.append({f"{section}.{key}": name for key, name in own.items()})
    for called in chosen:
        for key, name in called.items():
            if name in taken:
                text = (
                    f"gives services and volumes the same names as those of {taken[name]}; choose another"
                    " name"
                )
                yield Problem(key=key, value=show(name), text=text)
        taken |= {name: key for key, name in called.items()}


def _dashed(section: str) -> str:
    """Return the name of a section's swarm services: `load-balancer` for `loadBalancer`."""
    return re.sub(r"(?=[A-Z])", "-", section).lower()


def _database_names(config: StackConfig) -> dict[str, str]:
    services = [service or config.database.cluster_name for service, _, _ in member_services(config)]
    keys = ["database.clusterName", *(f"database.groups[{at}].name" for at in range(len(services) - 1))]
    return dict(zip(keys, services, strict=True))


_NAMES = (
    *(f"{name}.enabled" for name in _SERVICES),
    *(
        f"{name}.{key}"
        for name, service in _SERVICES.items()
        if service.NAME
        for key in service.values(service.NAME)
    ),
)

CHECKS: tuple[Check, ...] = (
    *map(_ports_of, _READ),
    Check(reads=(*_NAMES, "database.clusterName", *MEMBERS), find=names),
)
