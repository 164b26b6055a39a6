"""Decides from the servers' surveys what is wrong with each, and which command ends it. No I/O.

`status` prints these faults, `up` repairs some of them, and `rejoin` requires that other servers have none.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum

from client.outputs import Outputs
from client.readiness import irreplaceable
from client.server_survey import StuckTask, Survey
from providers.swarm.docker_view import SERVER_LABEL, LocalSwarm, Node

RUNBOOK = "docs/runbooks/servers.md#a-server-is-broken"
#: `patch` sets and removes it in the same update as its drain, which tells that drain from an operator's.
PATCHING_LABEL = "galera-swarm.patching"
#: Members count a disk with less free space as full (room_left in services/galera/member.sh).
FULL_BELOW_KIB = 65536
#: Errors that come from Docker's stores of images, networks and volume names.
_DAMAGED_STORE = re.compile(
    r"layer does not exist|failed to (register|get) layer|/overlay2/|/btrfs/subvolumes/|graphdriver"
    r"|invalid database|freelist|freepages|network controller|metadata database|\bpage \d+"
)
#: A manager's failed attempt can leave its Raft log locked and its port bound, which fails later attempts.
_REJOIN_ERRORS = ("failed to rejoin cluster", "file already locked", "bind: address already in use")
_LOST_PORT = "port is already allocated"
_REJOIN = "galera-swarm rejoin --server {server}"


class Remedy(Enum):
    """What ends a fault. The value is the advice."""

    UP = "Run `galera-swarm up`."
    RESTART = "Run `galera-swarm up`, which restarts Docker there."
    REJOIN = f"If that lasts, run `{_REJOIN}`."
    RESET = f"Run `{_REJOIN} --reset-docker`."
    ACTIVATE = f"Undo that on a manager (docker node update --availability active NODE), or run `{_REJOIN}`."
    PATCH = "Unless `galera-swarm patch` is still running, run it again."
    SPACE = "Free some space (docs/runbooks/servers.md#a-disk-is-filling-up), then run `galera-swarm up`."
    BY_HAND = f"The other servers cannot carry the stack while it rejoins: see {RUNBOOK}"


@dataclass(frozen=True)
class Fault:
    """The first thing that is wrong with a server."""

    server: str
    problem: str
    remedy: Remedy

    def __str__(self) -> str:
        return f"{self.server}: {self.problem}. {self.remedy.value.format(server=self.server)}"


@dataclass(frozen=True)
class Diagnosis:
    """surveys: of the servers that answered, by name."""

    outputs: Outputs
    surveys: Mapping[str, Survey]

    @property
    def manager(self) -> str | None:
        """A manager of the stack's swarm. A server that has formed its own swarm reaches fewer of ours."""
        views = {name: one.nodes for name, one in self.surveys.items()}
        ours = {name: sum(n.reachable and SERVER_LABEL in n.labels for n in views[name]) for name in views}
        return max((name for name in views if views[name]), key=ours.__getitem__, default=None)

    @property
    def swarm(self) -> Survey:
        """That manager's survey; an empty one without a leader."""
        return self.surveys[self.manager] if self.manager else Survey()

    def node_id(self, server: str) -> str:
        """The node that a server takes itself for."""
        local = self.surveys[server].local
        return local.node_id if local else ""

    def leads_another_swarm(self, server: str) -> bool:
        """Whether a server has a leader although it is apart from the stack's other managers."""
        own = self.surveys.get(server, Survey()).nodes
        reached = ({one.node_id for one in nodes if one.reachable} for nodes in (own, self.swarm.nodes))
        return bool(own) and server != self.manager and not set.intersection(*reached)

    def nodes_of(self, server: str) -> list[Node]:
        """A server's present and former nodes, but never a node that another server runs as."""
        ids = {self.node_id(server), self._recorded(server)}
        addresses = {one["privateIp"] for one in self.outputs["servers"] if one["hostname"] == server}
        ids |= {one.node_id for one in self.swarm.nodes if one.address.rpartition(":")[0] in addresses}
        others = {self.node_id(name) for name in self.surveys if name != server}
        own = (one for one in self.swarm.nodes if one.node_id in ids or one.server == server)
        return [one for one in own if one.node_id not in others]

    def faults(self) -> list[Fault]:
        """At most one for each server. `rejoin` is not advised where it is certain to refuse."""
        judged = ((name, self._judge(name, one)) for name, one in self.surveys.items() if one.root)
        found = [Fault(name, *verdict) for name, verdict in judged if verdict]
        resets = [one for one in found if one.remedy in (Remedy.REJOIN, Remedy.RESET)]
        if len(resets) == 1 and self.manager and not irreplaceable(self.outputs, resets[0].server):
            return found
        return [replace(one, remedy=Remedy.BY_HAND) if one in resets else one for one in found]

    def _recorded(self, server: str) -> str | None:
        return next(one.get("nodeId") for one in self.outputs["access"]["hosts"] if one["hostname"] == server)

    def _judge(self, server: str, seen: Survey) -> tuple[str, Remedy] | None:
        if verdict := _of_engine(seen, has_leader=bool(self.manager)):
            return verdict
        if seen.local and seen.local.state == "inactive":
            return "it has left the swarm", Remedy.UP if self.manager else Remedy.BY_HAND
        if not self.manager:
            return None
        node = next((one for one in self.swarm.nodes if one.node_id == self.node_id(server)), None)
        if node is None:
            return "its node was removed from the swarm, or belongs to another swarm", Remedy.REJOIN
        of_tasks = (_of_task(one) for one in self.swarm.tasks if one.node_id == node.node_id)
        return _of_node(node) or next(filter(None, of_tasks), None) or self._undeclared(server, node)

    def _undeclared(self, server: str, node: Node) -> tuple[str, Remedy] | None:
        role = "manager" if server in self.outputs["swarm"]["managers"] else "worker"
        if node.role != role:
            return f"its node is a {node.role}, but should be a {role}", Remedy.UP
        if node.labels.get(SERVER_LABEL) != server:
            return f"its node lacks the label {SERVER_LABEL}={server}", Remedy.UP
        if self._recorded(server) not in (None, node.node_id):
            return "it has joined the swarm as a node that the stack has not recorded", Remedy.UP
        return None


def needs_restart(local: LocalSwarm) -> bool:
    """Whether the manager has stopped, as on a full disk, and cannot start again without a leader."""
    return any(text in local.error for text in _REJOIN_ERRORS)


def _of_engine(seen: Survey, *, has_leader: bool) -> tuple[str, Remedy] | None:
    if seen.disk:
        return f"the disk of {seen.root} {seen.disk}", Remedy.REJOIN
    if seen.free_kib is not None and seen.free_kib < FULL_BELOW_KIB:
        return f"the disk of {seen.root} is full", Remedy.SPACE
    if seen.local is None:
        remedy = Remedy.RESET if _DAMAGED_STORE.search(seen.engine) else Remedy.REJOIN
        return f"Docker does not answer: {seen.engine}", remedy
    if seen.local.state not in ("active", "inactive") and not seen.local.is_leaderless:
        error = f": {seen.local.error.rstrip('.: ')}" if seen.local.error else ""
        remedy = Remedy.RESTART if needs_restart(seen.local) and not has_leader else Remedy.REJOIN
        return f"its swarm state is '{seen.local.state}'{error}", remedy
    return None


def _of_node(node: Node) -> tuple[str, Remedy] | None:
    if node.availability != "active":
        remedy = Remedy.PATCH if PATCHING_LABEL in node.labels else Remedy.ACTIVATE
        return f"its node's availability is '{node.availability}'", remedy
    if node.state == "down" or (node.role == "manager" and not node.reachable):
        return "Docker runs, but the swarm's managers have no contact with its node", Remedy.REJOIN
    return None


def _of_task(task: StuckTask) -> tuple[str, Remedy] | None:
    """Only what is the server's fault. The state Accepted normally lasts milliseconds."""
    if task.state.startswith("Accepted") and "second" not in task.state:
        return f"Docker has lost a task of {task.service} ({task.state})", Remedy.RESTART
    problem, errors = f"Docker cannot start {task.service}: {task.error}", (task.error, task.earlier_error)
    if all(_LOST_PORT in one for one in errors):
        return problem, Remedy.RESTART
    return (problem, Remedy.RESET) if all(map(_DAMAGED_STORE.search, errors)) else None
