"""Finds the data that exists only in running containers, for commands that restart servers or Docker."""

import base64
import json

from client.hosts import hosts
from client.outputs import Outputs
from client.stack import DeployedStack
from settings.default_tls import member_environments
from settings.stored import namespaces_in


def in_memory(stack: DeployedStack, outputs: Outputs, *, only_copy: bool = False) -> dict[str, str]:
    """An in-memory Aerospike namespace of each server that has any, in words. Raises ToolError."""
    servers = {f"{one['node']}-conf": one["server"] for one in outputs.get("aerospike", {}).get("nodes", ())}
    found = {}
    for one in stack.resources(show_secrets=True) if servers else ():
        if one["type"].endswith(":Secret") and (server := servers.get(one["urn"].rpartition("::")[2])):
            data = one["inputs"]["data"]
            conf = base64.b64decode(data if isinstance(data, str) else json.loads(data["plaintext"]))
            for name, facts in namespaces_in(conf.decode()).items():
                is_single = 1 in (facts["replicationFactor"], len(servers))
                if facts["storage"] == "memory" and (is_single or not only_copy):
                    found[server] = f"Aerospike's in-memory namespace {name}"
    return found


def has_ephemeral_members(stack: DeployedStack) -> bool:
    """Whether a member's data ends with its container. Raises ToolError."""
    return any(one.get("GALERA_STORAGE") == "ephemeral" for one in member_environments(stack.resources()))


def only_copies(stack: DeployedStack, outputs: Outputs) -> dict[str, str]:
    """The data that each server's reboot deletes even in a healthy stack. Raises ToolError."""
    found = in_memory(stack, outputs, only_copy=True)
    carriers = [name for name, host in hosts(outputs).items() if host.members]
    if len(carriers) == 1 and has_ephemeral_members(stack):
        (server,) = carriers
        found[server] = " and ".join(filter(None, ("the ephemeral database", found.get(server))))
    return found
