"""`up`, `preview` and `refresh`: setup and the sandbox where they are needed, then Pulumi."""

import time
from collections.abc import Callable, Mapping

from client.stack import DeployedStack, NotDeployedError
from operations.deploy import copied_state, sandbox, swarm_runs
from operations.deploy.changes import losses, screen
from operations.deploy.engine_run import EngineStack
from operations.deploy.silence import Silence
from operations.deploy.status_check import StatusCheck
from operations.lifecycle.exclusive import changing
from tools.errors import ToolError
from tools.install.background_build import BackgroundBuild
from tools.install.steps import perform
from tools.progress import duration, say
from tools.setup import chosen

#: Gets a description of what would be destroyed, and raises ToolError to cancel.
Confirm = Callable[[str], None]


class NotSyncedError(ToolError):
    """Pulumi succeeded and made `changes`, but the members are not all Synced."""

    def __init__(self, stack: str, changes: Mapping[str, int]) -> None:
        problem = "the members are not all Synced in one cluster; the status above shows what they report"
        super().__init__(problem, f"galera-swarm logs MEMBER --stack {stack}, and docs/runbooks/index.md")
        self.changes = changes


def bring_up(name: str, *, verbose: bool = False, confirm: Confirm | None = None) -> Mapping[str, int]:
    """Deploy a stack and show its status; returns the changes by operation. Raises ToolError.

    Only the members decide the outcome: an overdue backup must not make a key rotation fail.
    """
    begun = time.monotonic()
    stack = _prepared(name)
    with Silence(name, stack.environment) as silence, StatusCheck(name, stack.environment) as status:
        with changing(stack, "up") as announce:
            stack.ensure()
            stack.take_back()
            if confirm:
                review(stack, confirm)
            say(f"Deploying stack {name}")

            def begin() -> None:
                announce()
                silence.begin()

            is_repaired = _repair(stack, begin, verbose=verbose)
            changes = stack.change("up", verbose=verbose, on_change=begin)
        if stack.local:
            sandbox.record_ready(name)
        say("")
        if not status.show(is_outdated=bool(changes) or is_repaired):
            raise NotSyncedError(name, changes)
    summary = ", ".join(f"{number} {kind}" for kind, number in sorted(changes.items()))
    say(f"\ndone in {duration(time.monotonic() - begun)}")
    say(f"changes: {summary}" if changes else "no other changes" if is_repaired else "no changes")
    return changes


def _repair(stack: EngineStack, begin: Callable[[], None], *, verbose: bool) -> bool:
    """Repair our accounts, and let Pulumi see what was removed by hand. Returns whether there was any."""
    from operations.repair.drift import repair  # loads Pulumi's SDK, which `preview` does not need

    lines, deployed = [], DeployedStack(stack.name, stack.environment)
    try:
        for line in repair(deployed):
            begin()
            lines.append(line)
            name = line.rpartition("::")[2]
            say(f"{name} was removed or changed by hand" if line.startswith("urn:") else line)
    except Exception as exc:  # noqa: BLE001 - a damaged stack needs its `up` all the more
        if not isinstance(exc, NotDeployedError):
            say(f"warning: accounts and services were not checked: {exc!r}")
    if urns := [line for line in lines if line.startswith("urn:")]:
        swarm_runs.refresh(stack, *(f"--target={urn}" for urn in urns), verbose=verbose)
    return bool(lines)


def review(stack: EngineStack, confirm: Confirm) -> None:
    """Preview the next `up`, and call `confirm` if it would destroy a server, data or an account."""
    if stack.resources() and (lost := losses(stack.plan())):
        confirm("\n  ".join([f"This run destroys parts of stack {stack.name}:", *lost]))


def preview(name: str, *, raw: bool) -> None:
    """Show what `up` would change and order. Raises ToolError."""
    stack = _prepared(name)
    stack.recover()
    stack.ensure()
    if raw:
        stack.change("preview", verbose=True)
    else:
        say("\n".join(screen(stack.plan())))


def refresh(name: str, *, verbose: bool) -> None:
    """Read the real state of all resources into Pulumi's state. Raises ToolError."""
    stack = _prepared(name, must_exist=True)
    with changing(stack, "refresh"):
        say(f"Refreshing stack {name}")
        drifted = sum(swarm_runs.refresh(stack, verbose=verbose).values())
    after = f"to see what `up` would repair: galera-swarm preview --stack {name}"
    say(f"{drifted} resources differed from the state; {after}" if drifted else "the state is up to date")


def _prepared(name: str, *, must_exist: bool = False) -> EngineStack:
    """The stack, with everything installed and its sandbox running."""
    copied_state.refuse()
    with BackgroundBuild(chosen(None, name)) as compiling:
        perform(compiling.others())
        stack = EngineStack.open(name)
        if must_exist or (stack.local and not stack.in_checkout):
            # Only Pulumi can read the state of such a stack.
            compiling.finish()
        if must_exist and not stack.exists():
            message = f"stack {name}: nothing is deployed"
            raise ToolError(message, f"galera-swarm up --stack {name}")
        if stack.local and not sandbox.is_ready(name):
            needs = stack.needs()
            say("Starting the sandbox")
            sandbox.sandbox("up", *needs)
        compiling.finish()
    return stack
