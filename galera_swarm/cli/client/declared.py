"""Lists the services, users and databases in Pulumi's state, so that `status` and `up` can detect drift."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.client.state_file import stored_resources
from galera_swarm.workstation.errors import ToolError
from providers.galera import grants
from providers.galera.user_provider import MONITORING_USER


@dataclass(frozen=True, kw_only=True)
class Declared:
    """The services, users and databases in a state.

    services: the number of containers of each; 0 if the swarm decides. users: the grants by USER@HOST.
    urns: the resources of each service and user. failure: why the state could not be read.
    definitions: the outputs of each service's resource. recorded_databases: the databases with a resource.
    These two omit what a refresh has dropped from the state; `services` and `databases` include it.
    """

    services: dict[str, int] = field(default_factory=dict)
    users: dict[str, grants.Grants] = field(default_factory=dict)
    databases: list[str] = field(default_factory=list)
    urns: dict[str, list[str]] = field(default_factory=dict)
    definitions: dict[str, Mapping[str, Any]] = field(default_factory=dict)
    recorded_databases: list[str] = field(default_factory=list)
    failure: str = ""

    def reduced(self, service: str) -> str:
        """Return the advice for a service that was scaled down by hand."""
        return (
            f"The service {service} was stopped or reduced. If a restore or a repair did that, finish it."
            f" Otherwise, on a manager: docker service scale {service}={self.services[service]}"
        )

    @staticmethod
    def lost(database: str) -> str:
        """Return the advice for a database that was dropped."""
        return (
            f"the declared database {database} is missing. Restore it (docs/how-to/restore-table.md), or"
            " create it empty with `galera-swarm refresh` and `galera-swarm up`."
        )


def read_declared(stack: DeployedStack) -> Declared:
    """Read the declared objects from the stack's state."""
    stored = stored_resources(stack.environment.get("PULUMI_BACKEND_URL"), stack.name)
    try:
        return declared_in(stored or stack.resources())
    except ToolError as exc:
        return Declared(failure=exc.problem)


def declared_in(resources: Sequence[Mapping[str, Any]]) -> Declared:
    """Return the services, users and databases that the `resources` of a state declare.

    A refresh drops what is missing from the state, but leaves a service's component and the outputs.
    """
    found, parents = (
        Declared(),
        {resource.get("parent") for resource in resources if resource["type"].startswith("docker:")},
    )
    for resource in (resource for resource in resources if not resource.get("delete")):
        inputs: Any = resource.get("inputs")
        match resource["type"], inputs:
            case "docker:index/service:Service", {"name": str(name)}:
                replicas = ((inputs.get("mode") or {}).get("replicated") or {}).get("replicas")
                found.services[name] = int(replicas) if isinstance(replicas, int | float) else 0
                found.definitions[name] = resource.get("outputs") or {}
                found.urns.setdefault(name, []).append(resource["urn"])
            case "pulumi-python:dynamic/swarm:TaskCount", {"service": str(name)}:
                found.urns.setdefault(name, []).append(resource["urn"])
            case "galera-swarm:swarm:Service", _ if resource["urn"] not in parents:
                found.services[resource["urn"].rpartition("::")[2]] = 0
            case "pulumi-python:dynamic/galera:DatabaseUser", {"user": str(user), "host": host}:
                found.users[f"{user}@{host}"] = grants.declared(inputs.get("grants") or ())
                found.urns[f"{user}@{host}"] = [resource["urn"]]
            case "pulumi-python:dynamic/galera:Database", {"database": str(name)}:
                found.databases.append(name)
                found.recorded_databases.append(name)
            case "pulumi:pulumi:Stack", _:
                for name in (resource.get("outputs") or {}).get("databaseUserPasswords") or ():
                    if "@" in name:
                        found.users.setdefault(name, {})
                if "monitoring" in (resource.get("outputs") or {}):
                    found.users.setdefault(f"{MONITORING_USER}@%", {})
    for kept in (
        resource.get("outputs") or {}
        for resource in resources
        if resource["type"].startswith("galera-swarm:")
    ):
        found.users.update(
            {name: grants.declared(has) for name, has in kept.get("declaredUsers", {}).items()}
        )
        found.databases.extend(sorted({*kept.get("declaredDatabases", ())} - {*found.databases}))
    # Members that share a service have one MemberSeat each. The replica count in that spec is stale.
    services_of_members = [
        resource["inputs"]["service"]
        for resource in resources
        if resource["type"].endswith("/galera:MemberSeat")
    ]
    for name in services_of_members:
        found.services[name] = services_of_members.count(name)
    return found
