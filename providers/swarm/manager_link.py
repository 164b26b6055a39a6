"""Connects to whichever swarm manager answers, and serialises changes of the membership."""

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from itertools import islice
from typing import Any

from providers.ssh import Session, SshError, Target, connect
from providers.swarm.docker_view import LocalSwarm, local_swarm
from providers.swarm.errors import NoManagerError

#: Seconds to wait for one server when another could be tried instead.
PATIENCE_SECONDS = 6.0
#: Seconds to wait for the lock; each change ahead of ours may have to drain a node.
LOCK_SECONDS = 900
#: A holder that lost its network keeps the lock for at most this long.
_HOLD_SECONDS = 900
_LOCK_FILE = "/run/galera-swarm-membership.lock"
_CHANGED = "a manager has changed while its lock was awaited"


@contextmanager
def reach(ssh: Mapping[str, Any] | Target, patience_seconds: float) -> Iterator[Session]:
    """Yield a session to a server given as `ssh` input or as a target."""
    target = ssh if isinstance(ssh, Target) else Target.from_inputs(ssh)
    with connect(target, deadline_seconds=patience_seconds) as session:
        yield session


@contextmanager
def any_manager(
    servers: Sequence[Mapping[str, Any] | Target],
    *,
    patience_seconds: float,
    swarm_id: str | None = None,
    expected: bool = False,
) -> Iterator[tuple[Session, LocalSwarm]]:
    """Yield a session to the first server that is a manager (of the given swarm), trying them in order.

    expected: also retry servers that answer but are not managers, because one is about to be promoted.
    Raises NoManagerError, with the reason for each server, after `patience_seconds`.
    """
    with ExitStack() as stack:
        for unreachable, denied in _rounds(patience_seconds, expected=expected):
            for ssh in servers:
                if found := _manager(stack, ssh, swarm_id, unreachable, denied):
                    yield found
                    return


def _rounds(patience_seconds: float, *, expected: bool = False) -> Iterator[tuple[list[str], list[str]]]:
    """Yield the lists for each search's reasons, as `_manager` fills them. Ends by raising NoManagerError."""
    deadline = time.monotonic() + patience_seconds
    while True:
        unreachable: list[str] = []
        denied: list[str] = []
        yield unreachable, denied
        if time.monotonic() > deadline or not (unreachable or expected):
            break
        time.sleep(0.5)
    reasons = "; ".join([*unreachable, *denied]) or "none is named"
    message = f"no manager of the swarm answers ({reasons}): bring one of them back"
    raise NoManagerError(message)


@contextmanager
def membership_lock(servers: Sequence[Mapping[str, Any]]) -> Iterator[None]:
    """Allow one change of the swarm's membership at a time, across all processes.

    The lock is on the first two managers by address. The change may demote one of them, or leave it without
    a leader for a moment, and whoever arrives then still waits at the other. The lock ends with the SSH
    sessions that hold it. Raises NoManagerError if no manager answers.
    """
    by_address = sorted(servers, key=lambda ssh: (str(ssh["host"]), int(ssh.get("port") or 22)))
    while True:
        for unreachable, denied in _rounds(PATIENCE_SECONDS):
            with ExitStack() as held:
                locked = (ssh for ssh in by_address if _lock_manager(held, ssh, unreachable, denied))
                if list(islice(locked, 2)):
                    yield
                    return
            if _CHANGED in denied:
                break  # the wait for a lock does not count against the patience


def _lock_manager(held: ExitStack, ssh: Mapping[str, Any], unreachable: list[str], denied: list[str]) -> bool:
    """Add a server's lock to `held`. Returns False unless it is a manager once the lock is granted."""
    hold = f"echo locked; exec timeout {_HOLD_SECONDS} cat >/dev/null"
    command = f"flock -w {LOCK_SECONDS} {_LOCK_FILE} sh -c '{hold}'"
    with ExitStack() as attempt:
        if (found := _manager(attempt, ssh, None, unreachable, denied)) is None:
            return False
        session = found[0]
        attempt.enter_context(session.holding(command, ready="locked", timeout_seconds=LOCK_SECONDS + 10.0))
        local = local_swarm(session)
        if local is None or not local.is_manager:
            denied.append(_CHANGED)
            return False
        held.enter_context(attempt.pop_all())
        return True


def same_server(ssh: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    """Return whether two `ssh` inputs have the same host and port."""
    return (ssh["host"], int(ssh.get("port") or 22)) == (other["host"], int(other.get("port") or 22))


def _manager(
    stack: ExitStack,
    ssh: Mapping[str, Any] | Target,
    swarm_id: str | None,
    unreachable: list[str],
    denied: list[str],
) -> tuple[Session, LocalSwarm] | None:
    with ExitStack() as attempt:
        try:
            session = attempt.enter_context(reach(ssh, PATIENCE_SECONDS))
            local = local_swarm(session)
        except SshError as exc:
            unreachable.append(str(exc))
            return None
        if local is None:
            unreachable.append(f"{session.name}: Docker does not answer")
        elif local.is_leaderless:
            unreachable.append(f"{session.name}: the managers have no leader")
        elif not local.is_manager:
            denied.append(f"{session.name}: not a manager")
        elif swarm_id and local.swarm_id != swarm_id:
            denied.append(f"{session.name}: manager of another swarm")
        else:
            stack.enter_context(attempt.pop_all())
            return session, local
    return None
