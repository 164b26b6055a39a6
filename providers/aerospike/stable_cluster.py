"""`StableCluster`: waits for the whole Aerospike cluster, and removes nodes safely, one at a time.

Pulumi deletes resources only after all updates. So a node is removed in this resource's update, while its
service still exists, and the empty service is deleted afterwards. Destroying the cluster skips this step.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from providers.aerospike.departure import Departure
from providers.aerospike.errors import AerospikeError
from providers.aerospike.nodes import NodeInputs, Nodes, NodeView, disagreement
from providers.arguments import all_but, inputs_of, props_of
from providers.patience import DATA_SECONDS, NotYet, Patience
from providers.ssh import SshInputs
from providers.stateless import StatelessProvider, whole, without_provider


@dataclass(frozen=True, kw_only=True)
class StableClusterArgs:
    """The nodes of the cluster.

    nodes: in order. Those missing in a later deployment are removed, the last one first. port: their port on
    their own servers. managers: the swarm's managers. triggers: everything that can change the cluster.
    timeout_seconds: how long a wait may take without progress.
    """

    cluster_name: str
    nodes: Sequence[NodeInputs]
    port: int
    managers: Sequence[SshInputs]
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    timeout_seconds: int = DATA_SECONDS


class StableClusterProvider(StatelessProvider):
    """New nodes join by themselves; `update` removes obsolete ones."""

    INPUTS: ClassVar = (*inputs_of(StableClusterArgs), "names")
    COMPARED: ClassVar = all_but(INPUTS, "cluster_name", "nodes", "managers", "timeout_seconds")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Wait until all nodes form one cluster. Raises AerospikeError if progress stops."""
        return CreateResult(str(props["cluster_name"]), outs={**without_provider(props), **_await(props)})

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Remove the nodes that are no longer declared, then wait for the rest. Raises AerospikeError."""
        self._remove_obsolete(_olds, _news)
        return UpdateResult(outs={**self.taken_over(_olds, _news), **_await(_news)})

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current size and cluster key: 0 and "" if no node answers."""
        with Nodes(props["nodes"], whole(props, "port")) as nodes:
            seen = _outputs(nodes.views(), _names(props))
        return self.found(id_, {**props, **seen})

    def _remove_obsolete(self, olds: Mapping[str, Any], news: Mapping[str, Any]) -> None:
        # Nodes to remove are known only from the old state, whose SSH key may have been rotated since.
        exchanged = {olds["managers"][0]["privateKey"]: news["managers"][0]["privateKey"]}

        def with_current_key(ssh: Mapping[str, Any]) -> dict[str, Any]:
            return {**ssh, "privateKey": exchanged.get(ssh["privateKey"]) or ssh["privateKey"]}

        before = {str(node["node"]): {**node, "ssh": with_current_key(node["ssh"])} for node in olds["nodes"]}
        after = {str(node["node"]): {**node, "port": news["port"]} for node in news["nodes"]}
        leaving = [name for name in before if name not in after]
        staying = [name for name in before if name in after]
        with Nodes(list((before | after).values()), whole(olds, "port")) as nodes:
            while leaving:
                leaver = leaving.pop()
                Departure(
                    nodes=nodes,
                    managers=news["managers"],
                    leaver=leaver,
                    stay=[*staying, *leaving],
                    timeout_seconds=float(whole(news, "timeout_seconds", DATA_SECONDS)),
                ).carry_out()


class StableCluster(Resource, module="aerospike", name="StableCluster"):
    """Waits until all nodes form one cluster and all migrations have finished."""

    size: pulumi.Output[int]
    """How many nodes the cluster has, as last seen; 0 if none answered."""
    cluster_key: pulumi.Output[str]
    """The cluster key as last seen. It changes whenever the membership does."""
    edition: pulumi.Output[str]
    """Community or Enterprise."""
    node_ids: pulumi.Output[list[str]]
    """Each node's ID, in order; empty for a node that did not answer."""
    builds: pulumi.Output[list[str]]
    """Version of each node's server."""

    def __init__(
        self, name: str, args: StableClusterArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        names = [node["node"] for node in args.nodes]
        props = {**props_of(args, StableCluster), "names": names}
        super().__init__(StableClusterProvider(), name, props, opts)


def _await(props: Mapping[str, Any]) -> dict[str, Any]:
    patience, names = Patience.of(props), _names(props)

    def fail(reason: str) -> NoReturn:
        message = f"{props['cluster_name']}: not one stable cluster, and {patience.stuck(reason)}"
        raise AerospikeError(message)

    with Nodes(props["nodes"], whole(props, "port")) as nodes:

        def poll() -> dict[str, Any] | NotYet:
            views = nodes.views()
            reason = disagreement(views, nodes.silent, names)
            return _outputs(views, names) if reason is None else NotYet(reason)

        return patience.until(poll, who=str(props["cluster_name"]), gives_up=fail, by_reason=True)


def _names(props: Mapping[str, Any]) -> list[str]:
    return [str(node["node"]) for node in props["nodes"]]


def _outputs(views: Mapping[str, NodeView], names: Sequence[str]) -> dict[str, Any]:
    """Return the resource's outputs. For a split cluster, they describe its largest part."""
    largest = max(views.values(), key=lambda view: (view.is_member, view.size), default=None)
    return {
        "size": largest.size if largest else 0,
        "cluster_key": largest.key if largest else "",
        "edition": largest.edition if largest else "",
        "node_ids": [views[name].node_id if name in views else "" for name in names],
        "builds": [views[name].build if name in views else "" for name in names],
    }
