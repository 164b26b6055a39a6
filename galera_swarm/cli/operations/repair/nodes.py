"""The repair with which `up` restores a server's swarm node. Pulumi then joins, labels and promotes it."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.server_faults import Diagnosis, Fault
from galera_swarm.cli.operations.repair.plan import Repair
from providers.swarm.joining import MANAGER_PATIENCE_SECONDS
from providers.swarm.manager_link import any_manager
from providers.swarm.node_changes import remove_node

_NODE = "pulumi-python:dynamic/swarm:SwarmNode"
Resource = Mapping[str, Any]


def resources_of(server: str, resources: Sequence[Resource]) -> list[Resource]:
    """Return the resources of a Pulumi state that carry the server's ID, as `triggers` or as `server_id`."""
    current = [resource for resource in resources if resource.get("inputs") and not resource.get("delete")]
    ids = [
        resource["inputs"]["triggers"]
        for resource in current
        if resource["urn"].endswith(f"::{server}-preparation")
    ]
    return [
        resource
        for resource in current
        if (resource["inputs"].get("triggers") or [_server_id(resource)]) in ids
    ]


def _server_id(resource: Resource) -> object:
    return resource["inputs"].get("server_id")


def node_repair(fault: Fault, diagnosis: Diagnosis, resources: Sequence[Resource]) -> Repair:
    """Return the repair that makes a server join the swarm again.

    The files in its volumes are refreshed too, since its data disk may be new.
    """
    server = fault.server

    def remove_former_nodes() -> Iterator[str]:
        through = [hosts(diagnosis.outputs)[str(diagnosis.manager)].target()]
        for node in diagnosis.nodes_of(server):
            if node.node_id != diagnosis.node_id(server):
                yield f"{server}: removing its former node {node.node_id} from the swarm"
                with any_manager(through, patience_seconds=MANAGER_PATIENCE_SECONDS) as (manager, _):
                    remove_node(manager, node)

    own = resources_of(server, resources)
    return Repair(
        fault=f"{server}: {fault.text}",
        action="it becomes a node as declared, and keeps its data",
        carry_out=remove_former_nodes,
        refresh=[
            resource["urn"] for resource in own if resource["type"] == _NODE or "volume" in resource["inputs"]
        ],
    )
