"""Wraps every command that changes a stack: takes the lock, checks the state, and stores its copy.

The lock is a `flock` on each of the stack's servers, held by an SSH session. The servers also keep a copy of
Pulumi's state. The copy's `Version` shows whether the local state is outdated, because someone else has
deployed since (operations/deploy/lineage.py). `purpose` is the name of the command, such as `up`.
"""

import json
import os
import re
import secrets
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.operations.deploy.deployment import renew_logins
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.lineage import (
    LocalState,
    Version,
    after,
    local_state,
    newest,
    other_keys,
    parse_version,
    refuse_outdated,
)
from galera_swarm.cli.operations.deploy.recovery import recover_shared
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.environment import TAKING_ALL_AWAY
from galera_swarm.workstation.errors import ToolError
from providers.lock.server_lock import LockedError, ServerLock, operator
from providers.lock.servers import EXISTING, Server, servers_of


@dataclass
class Locked:
    """A stack whose lock this process holds.

    versions: the version of the copy on each server that answered, or None where it has no copy.
    is_announced: whether `_announce` has marked the other states as outdated.
    """

    lock: ServerLock
    state: LocalState
    versions: list[Version | None]
    is_announced: bool = False


#: The held locks by stack name. They are reentrant, since a key or CA rotation runs `up` under its own lock.
_locked: dict[str, Locked] = {}


@contextmanager
def locked(stack: EngineStack, purpose: str) -> Iterator[Locked]:
    """Hold the lock on the servers. Raises ToolError if somebody else does, or if the state is outdated."""
    if stack.name in _locked:
        yield _locked[stack.name]
        return
    state = local_state(stack)
    known = servers_of(state.deployment)
    servers = known or (_listed(stack) if purpose == "up" and stack.has_existing_servers else [])
    with ExitStack() as scope:
        try:
            lock = scope.enter_context(ServerLock(stack.name, purpose, servers, other_keys(stack.name), ROOT))
        except LockedError as exc:
            raise ToolError(str(exc)) from exc
        # A server that the state does not know may belong to another stack, which the preflight reports.
        versions = [parse_version(session.text) for session in lock.held] if known else []
        if known and not lock.held:
            _refuse_without_access(stack.name, lock)
            # No server answered, so check the versions when the lock is obtained later in the run.
            lock.late_check = lambda texts: refuse_outdated(state, newest(map(parse_version, texts)))
        if state.is_outdated_by(latest := newest(versions)):
            state = local_state(stack)  # the last holder may have ended just now
            refuse_outdated(state, latest)
        if latest:
            state.remember(latest.fingerprint)
        _locked[stack.name] = Locked(lock, state, versions)
        try:
            yield _locked[stack.name]
        finally:
            del _locked[stack.name]


@contextmanager
def changing(stack: EngineStack, purpose: str) -> Iterator[Callable[[], None]]:
    """Wrap Pulumi runs: take the lock, clean up after a killed run, and renew the copy. Raises ToolError.

    Yields a function to call before the first change.
    """
    with locked(stack, purpose) as held:
        lock = held.lock
        stack.recover()
        if held.state.backend and held.state.deployment and lock.held:
            # A server answers "abandoned" if the last holder sent "running" and died before "ended".
            is_abandoned = any(session.answer == "abandoned" for session in lock.held)
            if is_abandoned or held.state.deployment.get("pending_operations"):
                recover_shared(stack.name, stack.environment, release=is_abandoned)
        lock.send("running")
        try:
            yield lambda: _announce(held)
        except BaseException:
            with suppress(ToolError):
                _finish(stack, held, purpose, succeeded=False)
            raise
        _finish(stack, held, purpose, succeeded=True)


def _announce(held: Locked) -> None:
    """Make all other states outdated now, in case this run is killed before it stores its copy.

    The servers' version gets a random token as its fingerprint, which only the local state remembers.
    """
    latest = newest(held.versions)
    if latest and not held.is_announced:
        by, mark = operator(), secrets.token_hex(8)
        begun = replace(latest, at=after(latest), fingerprint=mark, backend=held.state.backend, by=by)
        held.state.remember(mark)
        held.lock.send(f"version {begun.text}")
        held.versions, held.is_announced = [begun], True


def _finish(stack: EngineStack, held: Locked, purpose: str, *, succeeded: bool) -> None:
    """Record that Pulumi has ended, and store a new copy of the state on the servers if theirs is stale."""
    held.lock.send("ended")
    if held.lock.is_lost:
        return
    state, is_deployed = local_state(stack), succeeded and purpose == "up"
    if is_deployed and renew_logins(state.deployment):
        exported = json.loads(stack.ask("stack", "export", "--stack", stack.name))
        renew_logins(exported["deployment"])
        pulumi(stack.environment, "stack", "import", "--stack", stack.name, stdin=json.dumps(exported))
        state = local_state(stack)
    has_moved = state.fingerprint != held.state.fingerprint
    if is_deployed:
        is_due = not held.versions or not all(map(state.is_copied_as, held.versions))
    else:
        is_due = (held.is_announced or has_moved) and (purpose == "up" or any(held.versions))
    if not is_due or not servers_of(state.deployment) or _holds_a_personal_key(state):
        return
    # A stack file that was refused, or not used, must not replace the deployed one.
    is_file_used = is_deployed or (purpose == "up" and has_moved)
    held.lock.late_check = None  # the check would mistake the new copy for another user's
    held.state, held.versions = state, []  # for the next `up` of a rotation
    from galera_swarm.cli.operations.state_copy.store import store

    try:
        store(stack.name, everywhere=succeeded, keep_stack_file=not is_file_used)
    except (OperationError, ToolError) as exc:
        print(f"warning: the state was not copied to the servers: {exc}", file=sys.stderr)
        message = f"`{purpose}` has finished, but no server has a copy of the new state; the reason is above"
        raise ToolError(message, f"galera-swarm up --stack {stack.name}") from exc


def _holds_a_personal_key(state: LocalState) -> bool:
    """Return whether the state contains a user's private SSH key.

    A state of an earlier release has that key until an `up` completes, and no server may receive it.
    """
    is_existing = any(resource["type"] == EXISTING for resource in state.resources)
    ours = [resource for resource in state.resources if resource["type"].startswith("pulumi-python:dynamic/")]
    return is_existing and bool(re.search(r'"privateKey": \{', json.dumps(ours)))


def _refuse_without_access(name: str, lock: ServerLock) -> None:
    """Refuse to continue without the lock if a server denies the login.

    Such a server may have a newer key, and a newer state. Unreachable servers only cause a warning, and so
    does a denied login while `TAKING_ALL_AWAY` (the user declares the servers gone) is in the environment.
    """
    denied = [session for session in lock.sessions if session.is_denied]
    if denied and not TAKING_ALL_AWAY.items() <= os.environ.items():
        message = f"no server of stack {name} accepts your SSH key ({denied[0].text}); nothing was changed"
        remedy = (
            f"galera-swarm doctor --stack {name}; if somebody has run rotate-key: galera-swarm recover-state"
        )
        raise ToolError(message, f"{remedy} --stack {name}")
    first = lock.sessions[0]
    print(
        f"warning: going on without the lock: no server answers ({first.name}: {first.text})", file=sys.stderr
    )


def _listed(stack: EngineStack) -> list[Server]:
    """Return the existing servers of the stack file, for the first `up`; none if the file is invalid."""
    from galera_swarm.cli.operations.state_copy.first_contact import listed

    with suppress(OperationError, TypeError):
        return [{"hostname": name, **server.as_output()} for name, server in listed(stack.name).items()]
    return []
