"""Chooses the defaults of `database.tls`, from the modes that the members already run.

Each of the two modes, for `clients` and for traffic between `members`, is none, optional or required.
Every stack offers TLS to clients if it can, since our own logins need it, and requires it while a SQL port is
public. Members that replicate without TLS get it in two runs, through `optional`: the first to restart with
`required` could not reach the others. `settings.parse` calls `settled`.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from galera_swarm.settings import my_cnf
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.model.database import DatabaseTls
from galera_swarm.settings.ports import public_sql_ports

_SERVICE: Final = "docker:index/service:Service"
_BOOTSTRAP: Final = "pulumi-python:dynamic/galera:ClusterBirth"
_DEMAND: Final = "pulumi-python:dynamic/galera:TlsDemand"
_GUARD: Final = "pulumi-python:dynamic/topology:TopologyGuard"
_SETTLED: Final = "pulumi-python:dynamic/topology:TopologySettled"
#: The resource types that show the members' TLS modes.
RESOURCE_TYPES: Final = frozenset({_SERVICE, _BOOTSTRAP, _GUARD, _DEMAND, _SETTLED})
#: The output that exists while the members' default needs one more run.
OUTPUT: Final = "pendingTls"
#: A label that only the members' services have.
_LABEL: Final = "galera-swarm.cluster"


@dataclass(frozen=True, kw_only=True)
class MemberTls:
    """The two modes of `database.tls`. is_interrupted: some members may still replicate only without TLS."""

    clients: str = "none"
    members: str = "none"
    is_interrupted: bool = False


#: The defaults for a new stack.
NEW: Final = MemberTls(clients="optional", members="required")


def of_members(resources: Sequence[Mapping[str, Any]]) -> MemberTls | None:
    """Return the members' deployed modes, from a state's resources (see `running.images`).

    The result is None without members.
    """
    living = [
        (str(resource["type"]), resource.get("outputs") or {})
        for resource in resources
        if not resource.get("delete")
    ]
    if environments := member_environments(resources):
        clients, members = (
            _agreed([environment.get(f"GALERA_TLS_{whose}") or "none" for environment in environments])
            for whose in ("CLIENTS", "MEMBERS")
        )
        is_demanded = any(kind == _DEMAND for kind, _ in living)
        is_interrupted = members == "optional" and not (
            all(found.get("GALERA_TLS_MEMBERS", "none") != "none" for found in environments)
            and any(kind == _SETTLED and held["record"]["topology"].get("tls") for kind, held in living)
        )
        return MemberTls(
            clients="required" if is_demanded else clients, members=members, is_interrupted=is_interrupted
        )
    if not any(kind == _BOOTSTRAP for kind, _ in living):
        return None
    # The services are gone from the state, but the topology guard still enforces their last mode.
    members = next((str(held.get("tls") or "none") for kind, held in living if kind == _GUARD), "none")
    return MemberTls(clients="none" if members == "none" else "optional", members=members)


def member_containers(resources: Sequence[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
    """Yield the container spec of each service that runs members, from a state's resources."""
    for resource in resources:
        if resource["type"] == _SERVICE and not resource.get("delete"):
            service = resource.get("outputs") or {}
            if any(label.get("label") == _LABEL for label in service.get("labels") or ()):
                yield (service.get("taskSpec") or {}).get("containerSpec") or {}


def member_environments(resources: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Return the environment of each service that runs members."""
    return [container.get("env") or {} for container in member_containers(resources)]


def _agreed(modes: Sequence[str]) -> str:
    """Return the mode that all members have.

    An interrupted change leaves two, and `optional` works with both.
    """
    return modes[0] if len({*modes}) == 1 else "optional"


def settled(config: StackConfig, runs: MemberTls | None) -> StackConfig:
    """Return the configuration with both TLS modes filled in.

    runs: the members' deployed modes; None for a new stack.
    """
    tls = config.database.tls
    current = runs or (NEW if _supports_default(config) else MemberTls())
    clients = tls.clients if _is_set(tls, "clients") else _default_for_clients(config, current.clients)
    if _is_set(tls, "members"):
        members: str = tls.members
    elif clients == "none" or not _supports_default(config):  # member TLS needs client TLS
        members = runs.members if runs else "none"
    else:
        members = "optional" if current.members == "none" or current.is_interrupted else "required"
    values = {**dict(tls), "clients": clients, "members": members}
    chosen = DatabaseTls.model_construct({*tls.model_fields_set}, **values)  # remembers what the user wrote
    return config.model_copy(update={"database": config.database.model_copy(update={"tls": chosen})})


def is_pending(config: StackConfig) -> bool:
    """Return whether the next run would require TLS between the members, given a `settled` configuration."""
    tls = config.database.tls
    return tls.members == "optional" and not _is_set(tls, "members") and _supports_default(config)


def _default_for_clients(config: StackConfig, current: str) -> str:
    tls = config.database.tls
    needs_tls = current != "none" or tls.members != "none" or tls.certificate or tls.key
    if not (needs_tls or _supports_default(config)):
        return "none"
    # A member cannot tell which port a client came through, so the requirement is for all of them.
    return "required" if current == "required" or public_sql_ports(config) else "optional"


def _is_set(tls: DatabaseTls, field: str) -> bool:
    return field in tls.model_fields_set


def _supports_default(config: StackConfig) -> bool:
    """Return whether the stack gets TLS by default.

    Only MariaDB does, and only if `database.myCnf` has no TLS options, which could conflict with ours.
    """
    database = config.database
    if database.flavor != "mariadb":
        return False
    options = my_cnf.read(database.my_cnf)
    return not any(my_cnf.is_about_tls(option) for option in options)
