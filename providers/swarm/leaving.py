"""Removes a node gracefully when its `SwarmNode` or `SwarmInit` is deleted: drain, demote, leave, remove.

"Members" are the Galera members on the node. `silent_are_gone` means that unreachable servers were declared
permanently lost, by the operator or because the whole stack is being destroyed.
"""

import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from providers.members.requests import Container, Reply, ask
from providers.patience import Patience
from providers.ssh import CommandFailedError, Session, SshError
from providers.swarm.docker_view import (
    LocalSwarm,
    Node,
    local_swarm,
    node_by_id,
    nodes,
    running_tasks,
)
from providers.swarm.errors import NoManagerError, SwarmError
from providers.swarm.heartbeat import NOTICED_SECONDS
from providers.swarm.joining import await_
from providers.swarm.manager_link import (
    PATIENCE_SECONDS,
    any_manager,
    membership_lock,
    reach,
    same_server,
)
from providers.swarm.node_changes import DEMOTION_SECONDS, remove_node, update_node
from providers.swarm.quorum import refuse_loss
from providers.swarm.silence import await_answer, silent_are_gone

#: Seconds for `docker swarm leave`, which stops what still runs.
LEAVE_SECONDS = 120.0
#: A member's shutdown is awaited until it has shown no progress for this long (services/supervisor/work.py).
_IDLE_SECONDS = 120
_MEMBERS = "timeout 10 docker ps -qf volume=/var/lib/mysql -f label=com.docker.swarm.task"
#: The reason codes of a member that waits for a quorum or for an unreachable member.
_WAITS_FOR_PEERS = re.compile(r" (no-quorum|member-unreachable)]")


@dataclass(frozen=True, kw_only=True)
class Leaver:
    """The departing node. managers: `ssh` of the managers. drain_seconds: how long tasks may take to stop."""

    ssh: Mapping[str, Any]
    node_id: str
    hostname: str
    managers: Sequence[Mapping[str, Any]]
    drain_seconds: float

    @property
    def others(self) -> list[Mapping[str, Any]]:
        """Return the managers without the leaver itself."""
        return [ssh for ssh in self.managers if not same_server(ssh, self.ssh)]


def leave(leaver: Leaver) -> None:
    """Take the node out of the swarm. A dead server is removed through the managers alone.

    Raises SwarmError if the swarm or its Galera cluster would lose the quorum, or if neither the server nor
    any manager answers: they may still be running behind a network failure.
    """
    await_answer(
        leaver.hostname,
        "cannot leave the swarm gracefully: neither it nor any manager answers",
        # Probe the server before the managers: if the network returned in between, it would seem alone.
        lambda: _try_leave(leaver, alone=_is_ready(leaver) or silent_are_gone()),
    )


def dissolve(ssh: Mapping[str, Any], swarm_id: str) -> None:
    """Make the first server, which is the swarm's last node, leave. Raises SwarmError if unreachable."""
    await_answer(
        str(ssh["host"]),
        "cannot leave the swarm as its last server: it does not answer",
        lambda: _leave_as_last(ssh, swarm_id),
    )


def _leave_as_last(ssh: Mapping[str, Any], swarm_id: str) -> str | None:
    """Make the last node leave. Returns None once it has left, or else why it is unreachable."""
    try:
        with reach(ssh, PATIENCE_SECONDS) as server:
            local = local_swarm(server)
            if local is None:
                return f"{server.name}: Docker does not answer"
            if local.state != "inactive" and local.swarm_id in (None, swarm_id):
                _await_shutdown(server)
                server.must(
                    "docker swarm leave --force", doing="dissolving the swarm", timeout_seconds=LEAVE_SECONDS
                )
    except SshError as exc:
        return str(exc)
    return None


def _states(server: Session) -> dict[str, Reply]:
    """Return the reply of each container with a member's volume. A backup agent's says nothing."""
    containers = server.run(_MEMBERS, timeout_seconds=30).stdout.split()
    return {container: ask(server, Container(container), "state") for container in containers}


def _await_shutdown(server: Session) -> None:
    """Wait for the members' shutdown.

    Leaving the swarm would kill a member whose service is removed, but which still flushes its data. One that
    does not reply may be doing so.
    """
    patience = Patience(_IDLE_SECONDS)
    for _ in patience.pauses():
        is_awaited = False
        for container, reply in _states(server).items():
            phase, draining, worked = map(reply.content.get, ("phase", "draining", "worked"))
            is_awaited |= reply.is_silent
            if phase == "stopping" or draining:
                is_awaited = True
                patience.track(container, (phase, draining, worked))
        if not is_awaited:
            return
        if patience.is_time_to_report():
            patience.report(server.name, "waiting for a member's shutdown")


def _is_ready(leaver: Leaver) -> bool:
    """Wait for its members' shutdown, before the membership lock is taken.

    Returns False if the server is unreachable. Raises SwarmError if its peers need it.
    """
    try:
        with reach(leaver.ssh, PATIENCE_SECONDS) as server:
            _await_shutdown(server)
            if not silent_are_gone():  # as in `down`
                _refuse_while_awaited(leaver)
            return local_swarm(server) is not None
    except SshError:
        return False


def _refuse_while_awaited(leaver: Leaver) -> None:
    """Refuse while peers wait for this server.

    Its member's service may be gone already, while its volume holds the newest transactions.
    """
    for ssh in leaver.others:
        with suppress(SshError), reach(ssh, PATIENCE_SECONDS) as peer:
            for reply in _states(peer).values():
                if reply.is_silent:
                    message = (
                        f"{leaver.hostname} is kept, since the member on {peer.name} does not tell whether it"
                        " needs its data; see `galera-swarm status`, and run `galera-swarm up` again"
                    )
                    raise SwarmError(message)
                if _WAITS_FOR_PEERS.search(reason := reply.content.get("reason", "")):
                    message = (
                        f"{leaver.hostname} is kept, since the cluster may need its data ({reason}); copy its"
                        " volume, restore the quorum (docs/runbooks/cluster.md), and run `galera-swarm up`"
                        " again"
                    )
                    raise SwarmError(message)


def _try_leave(leaver: Leaver, *, alone: bool) -> str | None:
    """Try to leave.

    Returns None once the node has left, else why nothing was reachable. alone: leave even without a manager.
    """
    try:
        with membership_lock([*leaver.others, leaver.ssh]):
            return _leave_locked(leaver, alone=alone)
    except NoManagerError as exc:
        return _leave_alone(leaver) if alone else str(exc)


def _leave_locked(leaver: Leaver, *, alone: bool) -> str | None:
    try:
        with any_manager(leaver.others, patience_seconds=PATIENCE_SECONDS) as (manager, _):
            _leave_through(manager, leaver)
    except NoManagerError as exc:
        return _leave_alone(leaver) if alone else str(exc)
    return None


def _leave_through(manager: Session, leaver: Leaver) -> None:
    node = node_by_id(manager, leaver.node_id)
    if node is not None:
        refuse_loss(manager, node)
        _drain(manager, node, leaver.drain_seconds)
        update_node(manager, node, role="worker")
    has_left = _leave_on_server(leaver)
    if node is None:
        return
    if not has_left and not await_(lambda: _is_down(manager, leaver.node_id), NOTICED_SECONDS):
        print(f"warning: {leaver.hostname} is removed although the swarm still sees it", file=sys.stderr)
    remove_node(manager, node_by_id(manager, leaver.node_id) or node)


def _drain(manager: Session, node: Node, seconds: float) -> None:
    update_node(manager, node, availability="drain")
    if node.state != "ready":
        return
    if not await_(lambda: not running_tasks(manager, node.node_id), seconds):
        left = ", ".join(running_tasks(manager, node.node_id))
        print(f"warning: {left} did not stop on {node.server} within {seconds:.0f} s", file=sys.stderr)


def _leave_on_server(leaver: Leaver) -> bool:
    """Run `docker swarm leave` on the server, if it is still this node. Returns whether it has left.

    The managers show a departed node as ready for three more heartbeats; we do not wait for that.
    """
    try:
        with reach(leaver.ssh, PATIENCE_SECONDS) as server:
            local = local_swarm(server)
            if local is None:
                return False
            if local.state == "inactive" or local.node_id != leaver.node_id:
                return True
            await_(lambda: not _is_manager(server), DEMOTION_SECONDS)
            _await_shutdown(server)  # the drain may have begun it
            server.must(
                "docker swarm leave || docker swarm leave --force",
                doing="leaving the swarm",
                timeout_seconds=LEAVE_SECONDS,
            )
    except SshError as exc:
        print(f"warning: {leaver.hostname} is removed by force: {exc}", file=sys.stderr)
        return False
    return True


def _leave_alone(leaver: Leaver) -> str | None:
    """Leave when no other manager answers. Refuses if that would strand managers that are still alive.

    Returns None once the server has left; otherwise why it is unreachable too.
    """
    try:
        with reach(leaver.ssh, PATIENCE_SECONDS) as server:
            local = local_swarm(server)
            if local is None:
                return f"{server.name}: Docker does not answer"
            if local.state == "inactive" or local.node_id != leaver.node_id:
                return None
            _refuse_stranding(server, local, leaver)
            server.must(
                "docker swarm leave --force", doing="leaving the swarm", timeout_seconds=LEAVE_SECONDS
            )
    except SshError as exc:
        return str(exc)
    return None


def _refuse_stranding(server: Session, local: LocalSwarm, leaver: Leaver) -> None:
    if not local.is_manager:
        return
    try:
        others = [node for node in nodes(server) if node.node_id != leaver.node_id]
    except CommandFailedError:
        return  # Without a leader there is no swarm left to strand.
    living = [node.server for node in others if node.role == "manager" and node.reachable]
    if living:
        message = (
            f"{leaver.hostname} cannot leave the swarm gracefully: {', '.join(living)} is a manager too but"
            " does not answer over SSH; make it reachable first"
        )
        raise SwarmError(message)


def _is_manager(server: Session) -> bool:
    local = local_swarm(server)
    return local is not None and local.is_manager


def _is_down(manager: Session, node_id: str) -> bool:
    node = node_by_id(manager, node_id)
    return node is None or node.state == "down"
