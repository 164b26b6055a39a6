"""Lets an Aerospike node restart only while the other nodes hold their copies of its records.

The base class calls `danger` during `up` if the input `restarts` is true, and fails if the danger persists.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi

from providers.aerospike.errors import AerospikeError
from providers.aerospike.nodes import Nodes
from providers.arguments import inputs_of
from providers.restart_check import CopiesCheckProvider, RestartCheck
from providers.ssh import SshInputs
from providers.stateless import whole


@dataclass(frozen=True, kw_only=True)
class NodeCopiesArgs:
    """The inputs of the check before a node restarts.

    service: the node. ssh, port: where it answers before the change. size: the nodes that it must see.
    """

    service: str
    ssh: SshInputs
    port: int
    size: int
    restarts: pulumi.Input[bool]


def expected_nodes(*, deployed: int, wanted: int) -> int:
    """Return how many nodes a restarting node must see.

    Those that the run adds or removes may be missing, as long as a second node is there.
    """
    return min(deployed, max(2, wanted))


class NodeCopiesProvider(CopiesCheckProvider):
    """Queries the node that is about to restart."""

    INPUTS: ClassVar = inputs_of(NodeCopiesArgs)
    ERROR: ClassVar = AerospikeError

    def danger(self, props: Mapping[str, Any]) -> str:
        """Return why restarting the node could lose data; empty if it is safe.

        A node that is down has no copy to lose, and the change may be its repair.
        """
        name, size = str(props["service"]), whole(props, "size")
        with Nodes([{"node": name, "ssh": props["ssh"]}], whole(props, "port")) as nodes:
            view = nodes.views().get(name)
        if view is None:
            return f"its server cannot be queried ({nodes.silent[name]})" if nodes.unreachable else ""
        if view.size < size:
            return f"its cluster has {view.size} of {size} nodes"
        return "" if view.is_member and not view.remaining else f"it reports {view.shown()}"


class NodeCopies(RestartCheck[NodeCopiesArgs], module="aerospike", name="NodeCopies"):
    """The check that a node's service waits for before it changes."""

    PROVIDER = NodeCopiesProvider
