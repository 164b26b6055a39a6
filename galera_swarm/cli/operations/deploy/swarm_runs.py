"""Safeguards around `refresh` and `destroy`, since the Docker provider never retries."""

import json
import time
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.operations.deploy.deployment import forgotten
from galera_swarm.cli.operations.deploy.docker_objects import has_no_leader, is_gone
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.events import RunEvents
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_message

LEADER_SECONDS = 180
Resources = Sequence[Mapping[str, Any]]


def refresh(
    stack: EngineStack, *options: str, verbose: bool, events: RunEvents | None = None
) -> Mapping[str, int]:
    """Run `pulumi refresh`, and return the changes by operation. Raises ToolError.

    The Docker provider mistakes a lost connection for a deleted config, secret or network. The next `up`
    would try to create what exists, so such a refresh is undone.
    """
    before = stack.ask("stack", "export", "--stack", stack.name)
    try:
        return stack.change("refresh", *options, verbose=verbose, events=events)
    finally:
        deployment = json.loads(before).get("deployment") or {}
        if lost := forgotten(deployment, stack.resources(), is_gone):
            pulumi(stack.environment, "stack", "import", "--stack", stack.name, stdin=before)
            message = (
                f"the connection to Docker broke during the refresh, which mistook {', '.join(lost)} for"
                " deleted; the state is unchanged"
            )
            raise ToolError(message, "run the command again")


def swarm_provider(resources: Resources) -> Mapping[str, Any] | None:
    """Return the inputs of the Docker provider that reaches the swarm; None before there is a swarm."""
    providers = [
        resource.get("inputs") or {}
        for resource in resources
        if resource.get("type") == "pulumi:providers:docker"
    ]
    return next((inputs for inputs in providers if str(inputs.get("host")).startswith("ssh://")), None)


def await_leader(resources: Resources) -> bool:
    """Wait while the swarm has no leader; returns whether it had to. Raises ToolError."""
    provider = swarm_provider(resources)
    if not provider or not has_no_leader(provider):
        return False
    print_message("waiting for the swarm's managers to elect a leader")
    deadline = time.monotonic() + LEADER_SECONDS
    while has_no_leader(provider):
        if time.monotonic() > deadline:
            message = f"the swarm has had no leader for {LEADER_SECONDS} s, so its services cannot be removed"
            raise ToolError(
                message, "start a majority of its managers (docs/runbooks/servers.md), then try again"
            )
        time.sleep(1)
    return True
