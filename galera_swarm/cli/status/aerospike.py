"""The Aerospike part of `galera-swarm status`. `VIEW` says how to query each node and show the answers."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.view import View
from galera_swarm.workstation.terminal.layout import Table
from providers.aerospike.info_protocol import InfoError, namespaces
from providers.aerospike.nodes import over, query_view
from providers.ssh import Session, UnreachableError


@dataclass(frozen=True, kw_only=True)
class AerospikeNow:
    """A node's status. Without an answer, only its name and server are known.

    size, key: of the cluster that it sees. to_move: the number of partitions that it still has to migrate.
    """

    server: str
    node: str
    state: str = "unreachable"
    id: str = "-"
    version: str = "-"
    size: str = "-"
    key: str = "-"
    to_move: str = "-"
    full: tuple[str, ...] = ()
    """The namespaces in which it refuses writes."""

    def is_in_cluster_of(self, nodes: int) -> bool:
        """Return whether it has joined a cluster of at least that many nodes."""
        return self.state == "joined" and int(self.size) >= nodes


def aerospike_nodes(outputs: Outputs) -> dict[str, tuple[str, int]]:
    """Return the name and port of each server's node; empty while Aerospike is off."""
    section = outputs.get("aerospike", {})
    ports = {endpoint["node"]: int(endpoint["port"]) for endpoint in section.get("endpoints", ())}
    return {node["server"]: (node["node"], ports[node["node"]]) for node in section.get("nodes", ())}


def ask_aerospike(session: Session, hostname: str, node: tuple[str, int]) -> AerospikeNow:
    """Query one node through its server. Raises SshError when the session breaks."""
    name, port = node
    try:
        view = query_view(session, port, name)
        spaces = namespaces(partial(over, session, port, name))
    except InfoError, UnreachableError:
        return AerospikeNow(server=hostname, node=name, state="does not answer")
    return AerospikeNow(
        server=hostname,
        node=name,
        state="joined" if view.is_member else "apart",
        id=view.node_id,
        version=f"{view.edition} {view.build}",
        size=str(view.size),
        key=view.key,
        to_move=str(view.remaining),
        full=tuple(space for space, facts in spaces.items() if facts.get("stop_writes") == "true"),
    )


def aerospike_table(outputs: Outputs, nodes: Sequence[AerospikeNow]) -> Table:
    """Return one line for each node."""
    table = Table(
        "AEROSPIKE",
        "SERVER",
        "STATE",
        "ID",
        "SIZE",
        "CLUSTER KEY",
        "MIGRATIONS",
        "VERSION",
        "ENDPOINT",
        optional=("SERVER", "ENDPOINT", "SIZE", "MIGRATIONS", "CLUSTER KEY", "ID", "VERSION"),
    )
    endpoints = {
        endpoint["node"]: f"{endpoint['host']}:{int(endpoint['port'])}"
        for endpoint in outputs["aerospike"].get("endpoints", ())
    }
    for now in nodes:
        state = f"refuses writes to {', '.join(now.full)}" if now.full else now.state
        row = [now.node, now.server, state, now.id, now.size, now.key, now.to_move, now.version]
        table.add_row(*row, endpoints.get(now.node, "-"))
    return table


def _brief(outputs: Outputs, nodes: Sequence[AerospikeNow]) -> str:
    joined = sum(node.is_in_cluster_of(len(nodes)) for node in nodes)
    full = [f"{node.node} refuses writes to {', '.join(node.full)}" for node in nodes if node.full]
    return "; ".join([f"{joined} of {len(aerospike_nodes(outputs))} nodes in one cluster", *full])


VIEW = View(
    name="aerospike",
    title="Aerospike",
    brief=_brief,
    service=lambda node: node[0],
    places=aerospike_nodes,
    ask=lambda session, server, node, _: ask_aerospike(session, server, node),
    silent=lambda server, node: AerospikeNow(server=server, node=node[0]),
    table=aerospike_table,
    fails=lambda nodes: not all(node.is_in_cluster_of(len(nodes)) and not node.full for node in nodes),
)
