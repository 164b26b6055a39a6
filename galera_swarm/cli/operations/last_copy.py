"""Finds the data that exists only in running containers, for commands that restart servers or Docker."""

import base64
import json
from collections.abc import Iterator

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.settings.default_tls import member_environments
from galera_swarm.settings.last_copy import Volatile, ephemeral_database, memory_namespace
from galera_swarm.settings.stored import namespaces_in


def volatile_data(stack: DeployedStack, outputs: Outputs) -> list[Volatile]:
    """Return the ephemeral database and Aerospike's in-memory namespaces, if any. Raises ToolError."""
    found = [*_memory_namespaces(stack, outputs)]
    if any(
        environment.get("GALERA_STORAGE") == "ephemeral"
        for environment in member_environments(stack.resources())
    ):
        found.insert(0, ephemeral_database(name for name, host in hosts(outputs).items() if host.members))
    return found


def _memory_namespaces(stack: DeployedStack, outputs: Outputs) -> Iterator[Volatile]:
    """Yield Aerospike's in-memory namespaces.

    Each node's file counts, since they differ after an interrupted change.
    """
    servers = {
        f"{node['node']}-conf": node["server"] for node in outputs.get("aerospike", {}).get("nodes", ())
    }
    for resource in stack.resources(show_secrets=True) if servers else ():
        if resource["type"].endswith(":Secret") and resource["urn"].rpartition("::")[2] in servers:
            data = resource["inputs"]["data"]
            conf = base64.b64decode(data if isinstance(data, str) else json.loads(data["plaintext"]))
            for name, facts in namespaces_in(conf.decode()).items():
                if facts["storage"] == "memory":
                    yield memory_namespace(name, servers.values(), facts["replicationFactor"])
