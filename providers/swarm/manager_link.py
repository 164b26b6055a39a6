"""Connects to whichever swarm manager answers, and serialises changes of the membership."""

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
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
    deadline = time.monotonic() + patience_seconds
    with ExitStack() as stack:
        while True:
            unreachable: list[str] = []
            denied: list[str] = []
            for ssh in servers:
                found = _manager(stack, ssh, swarm_id, unreachable, denied)
                if found:
                    yield found
                    return
            if time.monotonic() > deadline or not (unreachable or expected):
                break
            time.sleep(0.5)
    reasons = "; ".join([*unreachable, *denied]) or "none is named"
    message = f"no manager of the swarm answers ({reasons}): bring one of them back"
    raise NoManagerError(message)


@contextmanager
def membership_lock(servers: Sequence[Mapping[str, Any]]) -> Iterator[None]:
    """Allow one change of the swarm's membership at a time, across all processes.

    The lock is on the first manager by address, so that everyone picks the same one. If that server has left
    the swarm by the time the lock is granted, the next is used. The lock ends with the SSH session that holds
    it. Raises NoManagerError if no manager answers.
    """
    by_address = sorted(servers, key=lambda ssh: (str(ssh["host"]), int(ssh.get("port") or 22)))
    hold = f"echo locked; exec timeout {_HOLD_SECONDS} cat >/dev/null"
    command = f"flock -w {LOCK_SECONDS} {_LOCK_FILE} sh -c '{hold}'"
    while True:
        with (
            any_manager(by_address, patience_seconds=PATIENCE_SECONDS) as (session, _),
            session.holding(command, ready="locked", timeout_seconds=LOCK_SECONDS + 10.0),
        ):
            local = local_swarm(session)
            if local is not None and local.is_manager:
                yield
                return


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
