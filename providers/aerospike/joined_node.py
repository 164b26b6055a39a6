"""`JoinedNode`, the readiness check of one Aerospike node: it has joined, and migrations are finished."""

import shlex
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn

import pulumi
from pulumi.dynamic import ReadResult, UpdateResult

from providers.aerospike.errors import AerospikeError
from providers.aerospike.nodes import NodeInputs, Nodes, NodeView, disagreement
from providers.arguments import ResourceOf, all_but, inputs_of
from providers.patience import DATA_SECONDS, NotYet, Patience
from providers.ssh import Session, SshError, SshInputs
from providers.stateless import RepeatedProvider, whole
from providers.swarm.errors import NoServiceError, SwarmError
from providers.swarm.manager_link import any_manager
from providers.swarm.task_view import MOST_RESTARTS, log_tail, task_view

#: The service label that names the Aerospike cluster a node belongs to.
CLUSTER_LABEL = "galera-swarm.aerospike"
#: Timeouts for reconnecting to a manager, and for a docker command.
MANAGER_SECONDS = 30.0
DOCKER_SECONDS = 30.0


@dataclass(frozen=True, kw_only=True)
class JoinedNodeArgs:
    """The node to wait for, and its cluster.

    node: its name, which is also its service's. nodes: all nodes, including this one. port: their port on
    their own servers. cluster_name: the value of the label `galera-swarm.aerospike` on their services.
    managers: the swarm's managers, tried in this order. triggers: everything that restarts the node.
    restarts: the node restarts in this run, even if no trigger changed.
    timeout_seconds: how long the node may take without making progress.
    """

    node: str
    nodes: Sequence[NodeInputs]
    port: int
    cluster_name: str
    managers: Sequence[SshInputs]
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    restarts: pulumi.Input[bool | None] = None
    timeout_seconds: int = DATA_SECONDS


class JoinedNodeProvider(RepeatedProvider):
    """Creates nothing: it is the readiness check that the next node waits for."""

    ID: ClassVar = "{node}"
    INPUTS: ClassVar = inputs_of(JoinedNodeArgs)
    COMPARED: ClassVar = all_but(INPUTS, "nodes", "managers", "restarts", "timeout_seconds")
    DUE: ClassVar = ("restarts",)

    def apply(self, props: dict[str, Any]) -> Mapping[str, Any]:
        """Wait until the node has joined. Raises AerospikeError if progress stops."""
        return _await(props)

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Wait until the changed node has joined.

        The nodes after this one have not changed yet, so they still answer on the former port.
        """
        nodes = _news["nodes"]
        end = [node["node"] for node in nodes].index(_news["node"]) + 1
        nodes = [*nodes[:end], *({**node, "port": _olds["port"]} for node in nodes[end:])]
        return UpdateResult(outs={**self.taken_over(_olds, _news), **_await({**_news, "nodes": nodes})})

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current state. A node that is down is neither an error nor a change to apply."""
        name = str(props["node"])
        with Nodes(props["nodes"], whole(props, "port")) as nodes:
            view = nodes.views([name]).get(name)
        return self.found(id_, {**props, **(_outputs(view) if view else {"state": "silent"})})


class JoinedNode(ResourceOf[JoinedNodeArgs], module="aerospike", name="JoinedNode"):
    """Waits until a node runs its service's current spec and forms one cluster with the other nodes."""

    state: pulumi.Output[str]
    """"joined"; "silent" or "apart" if a refresh found it so."""
    node_id: pulumi.Output[str]
    """Its id in the cluster."""
    build: pulumi.Output[str]
    """Version of the server."""

    PROVIDER = JoinedNodeProvider


class _Wait:
    """Polls one node until it has joined."""

    def __init__(self, props: Mapping[str, Any], nodes: Nodes, stack: ExitStack) -> None:
        self._props, self._nodes, self._stack = props, nodes, stack
        self._node = str(props["node"])
        self._patience = Patience.of(props)
        self._tasks: set[str] = set()
        self._manager: Session | None = None

    def until_joined(self) -> NodeView:
        return self._patience.until(
            self._poll,
            who=self._node,
            gives_up=self._fail,
            passing=(SshError, SwarmError),
            let_go=self._disconnect,
            by_reason=True,
        )

    def _fail(self, reason: str) -> NoReturn:
        message = f"{self._node} has not joined, and {self._patience.stuck(reason)}{self._log_tail()}"
        raise AerospikeError(message)

    def _disconnect(self) -> None:
        self._manager = None
        self._stack.close()

    def _poll(self) -> NodeView | NotYet:
        manager = self._a_manager()
        try:
            task = task_view(manager, self._node)
        except NoServiceError as exc:
            raise AerospikeError(str(exc)) from exc
        self._tasks.add(task.task)
        if len(self._tasks) > MOST_RESTARTS:
            message = f"{self._node} started {len(self._tasks)} times, and exited each time: {task.phase}"
            raise AerospikeError(message + self._log_tail())
        if not task.is_current:
            return NotYet(task.phase)
        views = self._nodes.views()
        wanted = [name for name in self._deployed(manager) if name not in self._nodes.unreachable]
        reason = disagreement(views, self._nodes.silent, wanted)
        if reason is None and self._node in views:
            return views[self._node]
        return NotYet(reason or f"its server does not answer: {self._nodes.silent.get(self._node)}")

    def _deployed(self, manager: Session) -> list[str]:
        """Return the nodes that already have a service.

        The caller skips those whose server is unreachable.
        """
        label = shlex.quote(f"label={CLUSTER_LABEL}={self._props['cluster_name']}")
        output = manager.must(
            f"docker service ls --filter {label} --format '{{{{.Name}}}} {{{{.Replicas}}}}'",
            doing="listing the nodes' services",
            timeout_seconds=DOCKER_SECONDS,
        )
        rows = [line.split() for line in output.splitlines() if line.strip()]
        existing = {row[0] for row in rows if not row[1].endswith("/0")} | {self._node}
        return [str(node["node"]) for node in self._props["nodes"] if node["node"] in existing]

    def _a_manager(self) -> Session:
        if self._manager is None:
            link = any_manager(self._props["managers"], patience_seconds=MANAGER_SECONDS)
            self._manager = self._stack.enter_context(link)[0]
        return self._manager

    def _log_tail(self) -> str:
        try:
            return log_tail(self._nodes.session(self._node), self._node)
        except SshError as exc:
            return f"\n  its log cannot be read: {exc}"


def _await(props: Mapping[str, Any]) -> dict[str, Any]:
    with ExitStack() as stack, Nodes(props["nodes"], whole(props, "port")) as nodes:
        return _outputs(_Wait(props, nodes, stack).until_joined())


def _outputs(view: NodeView) -> dict[str, Any]:
    state = "joined" if view.is_member else "apart"
    return {"state": state, "node_id": view.node_id, "build": view.build}
