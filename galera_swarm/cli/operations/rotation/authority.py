"""Implements `galera-swarm rotate-authority`, which replaces the stack's CAs in three steps, one per call.

That gives outside clients time to prepare for the next step. An interrupted step is completed first, so that
no client is presented with a certificate that it does not trust yet.
"""

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.deploy.docker_objects import services_of
from galera_swarm.cli.operations.deploy.swarm_runs import swarm_provider
from galera_swarm.cli.operations.lifecycle.up import Deploy, NotSyncedError, bring_up, incomplete_last
from galera_swarm.cli.operations.shell.compose_secrets import has_other_ca
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from galera_swarm.workstation.progress import print_message

#: The Pulumi program reads the same variable (providers/pki/succession.py).
STEP_VARIABLE = "GALERA_SWARM_AUTHORITY"
#: The steps in order, each with its result. What clients need before the next one is shown by `status`
#: (status/certificates.py), with which every run ends.
STEPS = {
    "trust": "step 1 of 3 is done: the stack trusts both the old and the new CA",
    "use": "step 2 of 3 is done: all certificates are signed by the new CA",
    "forget": "step 3 of 3 is done: the old CA is no longer trusted",
}


def advance(stack: DeployedStack, *, to_the_end: bool) -> None:
    """Deploy the stack as it is, and then with the next step. Raises ToolError."""
    with incomplete_last(bring_up) as deploy:
        _advance(stack, deploy, to_the_end=to_the_end)


def _advance(stack: DeployedStack, deploy: Deploy, *, to_the_end: bool) -> None:
    before = _last_steps(stack)
    again = f"galera-swarm rotate-authority{' --all' * to_the_end} --stack {stack.name}"
    # A run that still changes something may have completed an interrupted step, or only applied the stack
    # file. The state does not show which, and one step too many would lock out clients that are not prepared.
    interrupted = next(iter(before)) if len(before) == 1 else ""
    last = _bring_up(deploy, stack.name, lambda changes: interrupted if changes else "")
    if last == "forget" or (last and not to_the_end):
        done = "pending changes are deployed, which completes the last step if it was interrupted"
        missing = "no new rotation was begun" if last == "forget" else "the next step was not taken"
        raise PartlyDoneError(done, [missing], f"unless you only meant to complete that step: {again}")
    left = steps_left(before)
    for step in left if to_the_end else left[:1]:
        if step == "use" and (obstacle := _compose_obstacle(stack)):
            remedy = f"deploy your Compose files again (docs/how-to/compose.md), then: {again}"
            raise PartlyDoneError(STEPS["trust"], [f"step 2 was not taken: {obstacle}"], remedy)
        _take(deploy, stack.name, step)


def _compose_obstacle(stack: DeployedStack) -> str:
    """Return why the new CA's certificates could lock out a Compose service; empty if they cannot."""
    database, provider = stack.all_outputs().get("database") or {}, swarm_provider(stack.resources())
    if not provider or not database.get("authority") or database.get("ownCertificate"):
        return ""
    services = services_of(provider)
    if services is None:
        return "the swarm's services could not be listed, and some may trust only the old CA"
    names = sorted(
        service["Spec"]["Name"] for service in services if has_other_ca(service, database["authority"])
    )
    return f"the new CA has not reached all containers of {', '.join(names)}" if names else ""


def _take(deploy: Deploy, name: str, step: str) -> None:
    with _requesting_step(step):
        _bring_up(deploy, name, lambda _: step)


def _bring_up(deploy: Deploy, name: str, finished: Callable[[Mapping[str, int]], str]) -> str:
    """Deploy, and report and return the step that this completed, even if a member is down afterwards."""

    def reported(changes: Mapping[str, int]) -> str:
        if step := finished(changes):
            print_message(f"\n{STEPS[step]}")
        return step

    try:
        return reported(deploy(name))
    except NotSyncedError as exc:
        reported(exc.changes)
        raise


def steps_left(taken: set[str]) -> list[str]:
    """Return the remaining steps, given each CA's last step ("" for one that was never rotated).

    An interrupted run may have left some CAs one step behind.
    """
    order, changing = [*STEPS], taken - {"", "forget"}
    if not changing or (changing == {"trust"} and changing != taken):
        return order
    return order[1:] if "trust" in changing else order[2:]


def _last_steps(stack: DeployedStack) -> set[str]:
    resources = stack.resources() if stack.all_outputs() else []
    found = {
        str(resource["outputs"].get("step") or "")
        for resource in resources
        if resource["type"].endswith("pki:Authority")
    }
    if not found:
        message = f"stack {stack.name} has no CA of its own to rotate"
        raise ToolError(message)
    return found


@contextmanager
def _requesting_step(step: str) -> Iterator[None]:
    os.environ[STEP_VARIABLE] = step
    try:
        yield
    finally:
        del os.environ[STEP_VARIABLE]
