"""The outputs of a stack with three servers, and the survey that each server would answer."""

from dataclasses import replace

from galera_swarm.cli.client.server_survey import Survey
from providers.swarm.docker_view import SERVER_LABEL, LocalSwarm, Node

HOSTS = [{"hostname": n, "nodeId": n.upper(), "address": n, "hostKey": "k k", "member": n} for n in "abc"]
OUTPUTS = {
    "access": {"hosts": HOSTS},
    "servers": [{"hostname": name, "privateIp": name} for name in "abc"],
    "swarm": {"managers": [*"abc"]},
}
STOPPED = Survey(root="/d", engine="it is not running")


def node(name: str, **changes) -> Node:
    ready = {"role": "manager", "state": "ready", "availability": "active", "reachable": True}
    named = {"node_id": name.upper(), "labels": {SERVER_LABEL: name}, "address": f"{name}:2377"}
    return Node(hostname="its-owners-name", **ready | named | changes)


def surveys(tasks=(), **first_node) -> dict[str, Survey]:
    seen = Survey(root="/d", nodes=[node("a", **first_node), node("b"), node("c")], tasks=tasks)
    local = LocalSwarm(state="active", swarm_id="ours")
    return {name: replace(seen, local=replace(local, node_id=name.upper())) for name in "abc"}
