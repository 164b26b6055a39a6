"""Implements `galera-swarm up`, `preview` and `refresh`.

Each installs missing tools, starts the sandbox (the local imitation of SoftLayer) if the stack runs there,
and runs Pulumi. A repair corrects drift that Pulumi does not see, such as a user that was dropped by SQL;
`up` plans its repairs, and carries out most of them before it runs Pulumi.
"""

import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.deploy import copied_state, sandbox, swarm_runs
from galera_swarm.cli.operations.deploy.changes import losses, resets, screen
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.events import RunEvents
from galera_swarm.cli.operations.deploy.silence import Silence
from galera_swarm.cli.operations.deploy.status_check import StatusCheck
from galera_swarm.cli.operations.lifecycle.exclusive import changing
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from galera_swarm.workstation.install.background_build import BackgroundBuild
from galera_swarm.workstation.install.steps import perform
from galera_swarm.workstation.progress import duration, print_message
from galera_swarm.workstation.setup import chosen
from galera_swarm.workstation.terminal.layout import show

#: Gets a description of what would be destroyed, and raises ToolError to cancel.
Confirm = Callable[[str], None]
#: Deploys the named stack like `bring_up`, and returns the number of changed resources by operation.
Deploy = Callable[[str], Mapping[str, int]]
#: The outputs `OUTPUT` of settings/held_ports.py and default_tls.py, which are slow to load.
HELD_PORTS, PENDING_TLS = "heldPorts", "pendingTls"
#: What a second run is for, by the output that asks for it.
_SECOND_RUN = {
    HELD_PORTS: "The members require TLS now; opening the public SQL ports",
    PENDING_TLS: "All members can replicate with TLS now; restarting them to require it",
}


class NotSyncedError(ToolError):
    """Pulumi succeeded and made `changes`, but the members are not all Synced."""

    def __init__(self, stack: str, changes: Mapping[str, int]) -> None:
        problem = "the members are not all Synced in one cluster; the status above shows what they report"
        super().__init__(problem, f"galera-swarm logs MEMBER --stack {stack}, and docs/runbooks/index.md")
        self.changes = changes


class IncompleteError(PartlyDoneError):
    """Pulumi made `changes` and all members are Synced, but the stack is not entirely as declared."""

    def __init__(self, stack: str, changes: Mapping[str, int], missing: Sequence[str]) -> None:
        done = "the stack file is deployed and all members are Synced"
        super().__init__(done, missing, f"follow the advice above, then: galera-swarm up --stack {stack}")
        self.changes = changes


def bring_up(name: str, *, verbose: bool = False, confirm: Confirm | None = None) -> Mapping[str, int]:
    """Deploy a stack and show its status; returns the changes by operation. Raises ToolError.

    Transient problems, such as an overdue backup or an alert, do not make it fail.
    """
    begun = time.monotonic()
    stack = _prepared(name)
    with Silence(name, stack.environment) as silence, StatusCheck(name, stack.environment) as status:
        with changing(stack, "up") as announce:
            stack.ensure()
            stack.take_back()
            plan = show_repairs(stack)
            if plan.repairs:
                refuse_old_members(stack.resources())
            is_reviewed = _review_before_repairs(stack, plan, confirm) if confirm else True
            print_message(f"Deploying stack {name}")

            def begin() -> None:
                """Before a change, outdate other workstations' states, silence alerts, and watch writes."""
                announce()
                silence.begin()
                status.watch()

            unasked = None if is_reviewed else confirm
            changes = _repair_and_deploy(stack, plan, unasked, begin, verbose=verbose)
        if stack.local:
            sandbox.record_ready(name)
        print_message("")
        verdict = status.show(is_outdated=bool(changes or plan.repairs))
        if not verdict.are_synced:
            raise NotSyncedError(name, changes)
    missing = [*_remaining_faults(stack, plan), *verdict.missing]
    summary = ", ".join(f"{number} {kind}" for kind, number in sorted(changes.items()))
    print_message(f"\n{'ended after' if missing else 'done in'} {duration(time.monotonic() - begun)}")
    print_message(f"changes: {summary}" if changes else "no other changes" if plan.repairs else "no changes")
    if missing:
        error = IncompleteError(name, changes, missing)
        if verdict.after_error:
            error.add_note(verdict.after_error)
        raise error
    if verdict.ending:
        print(verdict.ending, flush=True)
    return changes


def _repair_and_deploy(
    stack: EngineStack, plan: Plan, confirm: Confirm | None, begin: Callable[[], None], *, verbose: bool
) -> Mapping[str, int]:
    """Run Pulumi between the repairs that precede and follow it. confirm: for a review that is still due."""
    first = [repair for repair in plan.repairs if not repair.is_last]
    _repair(stack, first, begin, verbose=verbose)
    try:
        if confirm:
            review(stack, confirm)
        changes = _deploy(stack, begin, verbose=verbose)
    except ToolError:
        for repair in (repair for repair in first if not repair.refresh and not repair.user):
            print_message(f"note: this repair ran before the deployment stopped: {printable(repair.fault)}")
        raise
    if first != plan.repairs:
        last = [repair for repair in _plan_repairs(stack).repairs if repair.is_last]
        _repair(stack, last, begin, verbose=verbose)
    return changes


def _deploy(stack: EngineStack, begin: Callable[[], None], *, verbose: bool) -> Mapping[str, int]:
    """Run Pulumi, and once more if a step towards TLS has to follow the first run."""
    changes = stack.change("up", verbose=verbose, events=RunEvents(on_change=begin))
    resources = stack.deployment().get("resources") or ()
    roots = (found for found in resources if found["type"] == "pulumi:pulumi:Stack")
    outputs = {name for root in roots for name in root.get("outputs", ())}
    if not (reasons := [text for name, text in _SECOND_RUN.items() if name in outputs]):
        return changes
    print_message("\n".join(reasons))
    return Counter(changes) + Counter(stack.change("up", verbose=verbose, events=RunEvents()))


@contextmanager
def incomplete_last(deploy: Deploy) -> Iterator[Deploy]:
    """Yield a `deploy` that does not raise IncompleteError; the last run's is raised when the block ends.

    A key or CA rotation deploys several times, and an unrelated fault must not stop it halfway.
    """
    last: list[IncompleteError] = []

    def run(name: str) -> Mapping[str, int]:
        last.clear()
        try:
            return deploy(name)
        except IncompleteError as exc:
            last.append(exc)
            return exc.changes

    yield run
    if last:
        raise last[0]


def refuse_old_members(resources: Sequence[Mapping[str, Any]]) -> None:
    """Raise ToolError if the program would refuse this state. For changes that precede its run."""
    from galera_swarm.settings.oldest_release import refusal

    if too_old := refusal(resources):
        raise ToolError(too_old)


def show_repairs(stack: EngineStack) -> Plan:
    """Plan the repairs, and print them."""
    return _shown(_plan_repairs(stack))


def _plan_repairs(stack: EngineStack) -> Plan:
    from galera_swarm.cli.operations.repair.drift import (
        plan_repairs,  # slow to load; `preview` starts Pulumi meanwhile
    )

    plan = plan_repairs(DeployedStack(stack.name, stack.environment))
    if plan.refusal:
        raise ToolError(plan.refusal)
    return plan


def _shown(plan: Plan) -> Plan:
    if lines := list(plan.lines()):
        print_message("\n".join(lines))
    return plan


def _repair(
    stack: EngineStack, repairs: Sequence[Repair], begin: Callable[[], None], *, verbose: bool
) -> None:
    """Carry out the planned repairs, and prepare Pulumi for its part of them."""
    from providers.galera.user_provider import INCOMPLETE_USERS

    for repair in repairs:
        begin()
        try:
            for line in repair.carry_out():
                print_message(line)
        except Exception as exc:  # noqa: BLE001 - the run goes on, and its end reports what is left
            print_message(f"warning: a repair failed ({repair.fault}): {exc!r}")
    if targets := [f"--target={urn}" for repair in repairs for urn in repair.refresh]:
        swarm_runs.refresh(stack, *targets, verbose=verbose)
    stack.environment[INCOMPLETE_USERS] = "\n".join(repair.user for repair in repairs if repair.user)


def _remaining_faults(stack: EngineStack, plan: Plan) -> list[str]:
    """Return the faults that remain after the deployment. Checks again only if the plan had found any."""
    from galera_swarm.cli.operations.repair.drift import still_missing

    return still_missing(DeployedStack(stack.name, stack.environment)) if plan.missing() else []


def review(stack: EngineStack, confirm: Confirm) -> None:
    """Preview the next `up`, and call `confirm` if it would destroy a server, data or an account."""
    if lost := _losses(stack):
        confirm(lost)


def _review_before_repairs(stack: EngineStack, plan: Plan, confirm: Confirm) -> bool:
    """Like `review`, but return False if the preview fails and a repair may remove the reason."""
    try:
        lost = _losses(stack)
    except ToolError:
        if not plan.repairs:
            raise
        return False
    if lost:
        confirm(lost)
    return True


def _losses(stack: EngineStack) -> str:
    lost = losses(stack.plan()) if stack.resources() else []
    return "\n  ".join([f"This run destroys parts of stack {stack.name}:", *lost]) if lost else ""


def preview(name: str, *, raw: bool) -> None:
    """Show what `up` would repair, change and order. Raises ToolError."""
    stack = _prepared(name)
    stack.recover()
    stack.ensure()
    if raw:
        show_repairs(stack)
        stack.change("preview", verbose=True)
        return
    with ThreadPoolExecutor(max_workers=1) as pool:
        planning = pool.submit(_plan_repairs, stack)
        try:
            changes = stack.plan()
        finally:  # Pulumi's preview may fail for the very reason that a repair removes
            plan = _shown(planning.result())
    show(*screen(changes, has_repairs=bool(plan.repairs)))


def refresh(name: str, *, verbose: bool) -> None:
    """Read the real state of all resources into Pulumi's state. Raises ToolError."""
    stack = _prepared(name, must_exist=True)
    with changing(stack, "refresh"):
        _plan_repairs(stack)  # refuses another swarm, in which every Docker object would seem deleted
        print_message(f"Refreshing stack {name}")
        drifted = 0
        for _ in range(2):  # a read gives up within seconds, which a busy server can exceed
            events = RunEvents()
            drifted = max(drifted, sum(swarm_runs.refresh(stack, verbose=verbose, events=events).values()))
            if not events.unread():
                break
    for user in filter(resets, stack.deployment().get("resources") or ()):
        print_message(
            f"warning: user {user['id']} was changed by SQL. At the next `up`, {resets(user)}."
            " To keep the change, declare it in database.users first."
        )
    if drifted:
        after = f"to see what `up` would repair: galera-swarm preview --stack {name}"
        print_message(f"{drifted} resources differed from the state; {after}")
    if unread := events.unread():
        done, remedy = "the other resources are refreshed", f"galera-swarm status --stack {name}"
        raise PartlyDoneError(done, unread, f"{remedy}, repair what it reports, and refresh again")
    if not drifted:
        print_message("the state is up to date")


def _prepared(name: str, *, must_exist: bool = False) -> EngineStack:
    """Return the stack, with everything installed and its sandbox running."""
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
            print_message("Starting the sandbox")
            sandbox.sandbox("up", *needs)
        compiling.finish()
    return stack
