"""Before `down`, reports the swarm services that Pulumi did not deploy, such as those of a Compose file."""

import shlex
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.cli.operations.deploy.docker_objects import services_of
from galera_swarm.cli.operations.deploy.swarm_runs import swarm_provider
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_message

_COMPOSE_STACK = "com.docker.stack.namespace"


def name_other_services(stack: str, resources: Sequence[Mapping[str, Any]]) -> None:
    """Warn of services that would be lost with the swarm. Raises ToolError if any uses the stack's objects.

    Docker refuses to delete a network, secret or config in use, and by then the database would be gone.
    """
    ours = {resource.get("id") for resource in resources if resource["type"].startswith("docker:")}
    provider = swarm_provider(resources)
    if not ours or not provider:
        return
    services = services_of(provider)
    if services is None:
        print_message(
            "warning: the swarm's services could not be listed; any that you deployed there end with it"
        )
        return
    others = [service["Spec"] for service in services if service["ID"] not in ours]
    if not others:
        return
    found = f"the swarm also runs services that stack {stack} did not deploy: {_names(others)}"
    if using := [service for service in others if ours & _used_by(service)]:
        message = (
            f"{found}. The stack's network, secrets or configs are in use by {_names(using)}; nothing was"
            " changed"
        )
        removals = sorted({f"galera-swarm docker --stack {stack} {_removal(service)}" for service in using})
        raise ToolError(message, f"save their data, then: {'; '.join(removals)}")
    print_message(
        f"warning: {found}. They end with the swarm; on ordered servers, their volumes are deleted too."
    )


def _used_by(spec: Mapping[str, Any]) -> set[str]:
    """Return the IDs of the networks, secrets and configs in a Docker service spec."""
    task = spec["TaskTemplate"]
    container = task.get("ContainerSpec") or {}
    return {
        *(network["Target"] for network in task.get("Networks") or spec.get("Networks") or ()),
        *(secret["SecretID"] for secret in container.get("Secrets") or ()),
        *(config["ConfigID"] for config in container.get("Configs") or ()),
    }


def _names(specs: Sequence[Mapping[str, Any]]) -> str:
    return ", ".join(sorted(spec["Name"] for spec in specs))


def _removal(spec: Mapping[str, Any]) -> str:
    """Return the arguments of `docker` that remove the service, or its whole Compose stack."""
    compose = (spec.get("Labels") or {}).get(_COMPOSE_STACK)
    return f"stack rm {shlex.quote(printable(compose))}" if compose else f"service rm {spec['Name']}"
