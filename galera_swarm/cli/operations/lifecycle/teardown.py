"""Shortens `down` for servers that are cancelled with the stack, together with their data.

Pulumi removes the swarm's services in five rounds, by their dependencies, and writes the whole state twice
for each resource. This module removes most services, configs and secrets with three Docker commands instead,
and takes them and their dependents out of the state. Pulumi goes on from there.

After an interrupted `down`, `up` must be able to start from the data again. It starts the first Galera member
alone, so that member stops last. It is left to Pulumi, like the members of the other clustered services.

Resources are entries of `pulumi stack export`, in which dependencies come before their dependents.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.operations.deploy.docker_objects import remove_objects
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.swarm_runs import swarm_provider
from galera_swarm.cli.operations.guests.left import GUEST_TYPE
from providers.lock.servers import EXISTING

Resource = Mapping[str, Any]

_SERVICE = "docker:index/service:Service"
#: Docker's name for each type, in the order of removal: a config or secret that a service uses is refused.
_DOCKER_KINDS = {
    _SERVICE: "service",
    "docker:index/serviceConfig:ServiceConfig": "config",
    "docker:index/secret:Secret": "secret",
}
#: The components of clustered services, as a URN names them.
_GALERA = "galera-swarm:galera:Cluster$"
_CLUSTERED = tuple(
    f"galera-swarm:{name}" for name in ("etcd:", "consul:", "aerospike:", "galera:HomogeneousCluster")
)
#: Our dynamic resources that are not part of a component, and have no effect outside the servers.
_STANDALONE = {
    f"pulumi-python:dynamic/{name}"
    for name in ("galera:DatabaseUser", "stack:DestroyGuard", "topology:TopologySettled")
}
#: Our dynamic resources whose deletion is needed although the servers are cancelled.
_DELETED_BY_PULUMI = ("pulumi-python:dynamic/softlayer:", "pulumi-python:dynamic/swarm:Swarm")


def remove_services_at_once(stack: EngineStack, resources: Sequence[Resource]) -> bool:
    """Remove most of the stack's services. Raises ToolError.

    Returns False, and leaves the state as it is, if anything is unusual.
    """
    types = {resource["type"] for resource in resources}
    if GUEST_TYPE not in types or EXISTING in types:
        return False
    exported = json.loads(stack.ask("stack", "export", "--stack", stack.name))
    resources = exported["deployment"]["resources"]  # the guard may have lost its protection since
    provider, dropped = swarm_provider(resources), removable(resources)
    if not provider or not dropped:
        return False
    for resource_type, kind in _DOCKER_KINDS.items():
        ids = [resource["id"] for resource in dropped if resource["type"] == resource_type]
        if ids and not remove_objects(kind, ids, provider):
            return False  # the refresh that follows finds out what is left
    exported["deployment"]["resources"] = [resource for resource in resources if resource not in dropped]
    pulumi(stack.environment, "stack", "import", "--stack", stack.name, stdin=json.dumps(exported))
    return True


def removable(resources: Sequence[Resource]) -> list[Resource]:
    """Return the services, configs and secrets that may go at once, and all that depends on them.

    The result is empty if Pulumi has to delete any of these itself, such as a resource that the user's
    program has added, which may need the database to delete something elsewhere.
    """
    found: list[Resource] = []
    urns: set[str] = set()
    kept = _stopped_last(resources)
    for resource in resources:
        if (resource["type"] in _DOCKER_KINDS and resource["urn"] not in kept) or urns & _needs(resource):
            found.append(resource)
            urns.add(resource["urn"])
    docker_providers = {resource["provider"] for resource in found if resource["type"] in _DOCKER_KINDS}
    return found if len(docker_providers) == 1 and all(map(_needs_no_delete, found)) else []


def _stopped_last(resources: Sequence[Resource]) -> set[str]:
    """Return the URNs of the services that Pulumi stops one after another, and of all that they depend on."""
    services = [resource["urn"] for resource in resources if resource["type"] == _SERVICE]
    kept = {urn for urn in services if any(component in urn for component in _CLUSTERED)}
    kept.update([urn for urn in services if _GALERA in urn][:1])
    for resource in reversed(resources):
        if resource["urn"] in kept:
            kept |= _needs(resource)
    return kept


def _needs(resource: Resource) -> set[str]:
    """Return the URNs that must stay in the state for as long as this resource."""
    provider = resource.get("provider", "").rpartition("::")[0]
    by_property = (
        urn for urns in (resource.get("propertyDependencies") or {}).values() for urn in urns or ()
    )
    single = (resource.get("parent", ""), resource.get("deletedWith", ""), provider)
    return {*(resource.get("dependencies") or ()), *by_property, *single}


def _needs_no_delete(resource: Resource) -> bool:
    """Return whether nothing is left of the resource once its Docker object and the servers are gone."""
    if resource.get("protect") or resource.get("retainOnDelete") or resource.get("external"):
        return False
    if resource["type"] == "command:remote:Command":
        return not (resource.get("inputs") or {}).get("delete")
    kind, parents = resource["type"], resource["urn"].split("::")[2].split("$")[:-1]
    if kind.startswith("pulumi-python:dynamic/") and not kind.startswith(_DELETED_BY_PULUMI):
        return kind in _STANDALONE or any(parent.startswith("galera-swarm:") for parent in parents)
    return not resource.get("custom") or kind in _DOCKER_KINDS
