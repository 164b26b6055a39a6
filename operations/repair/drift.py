"""The repairs with which `up` begins. What cannot be reached is left to Pulumi."""

import functools
import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain

from client.accounts import has_inventory, take_inventory
from client.declared import Declared, read_declared
from client.hosts import Host, hosts
from client.members import query
from client.stack import DeployedStack
from operations.repair.accounts import repair_accounts
from operations.repair.engines import has_leaked_port, nodes_with_lost_tasks, restart_stuck, revive_managers
from providers.ssh import SshError, connect

_SECONDS = 5


@dataclass
class _Findings:
    """sees_leader: None if the server was not reached."""

    host: Host
    lines: list[str] = field(default_factory=list)
    sees_leader: bool | None = None
    has_leaked_port: bool = False
    stuck_nodes: list[str] = field(default_factory=list)


def repair(stack: DeployedStack, *, revive: bool = True) -> Iterator[str]:
    """Yields a line for each repair, and the URNs of drifted services and users. Raises ToolError."""
    outputs = stack.outputs()
    servers, declared = hosts(outputs).values(), read_declared(stack)
    root = functools.cache(lambda: _root_password(stack))
    with ThreadPoolExecutor(max_workers=len(servers) or 1) as pool:
        found = list(pool.map(lambda host: _on_server(host, declared, root), servers))
    yield from dict.fromkeys(line for one in found for line in one.lines)
    if any(one.sees_leader for one in found):
        nodes = {node for one in found for node in one.stuck_nodes}
        names = {one["hostname"] for one in outputs["access"]["hosts"] if one.get("nodeId") in nodes}
        stuck = (one.host for one in found if one.has_leaked_port or one.host.name in names)
        progress = restart_stuck(stuck, servers)
    else:
        progress = revive_managers(one.host for one in found if one.sees_leader is not None)
    if revive and (first := next(progress, "")):
        yield from chain([first], progress, repair(stack, revive=False))


def _root_password(stack: DeployedStack) -> str:
    for one in stack.resources(show_secrets=True):
        if one["type"] == "pulumi-python:dynamic/galera:RootAccount":
            return str(json.loads(one["outputs"]["root_password"]["plaintext"]))
    return stack.outputs(show_secrets=True)["databaseRootPassword"]


def _on_server(host: Host, declared: Declared, root: Callable[[], str]) -> _Findings:
    found, drifted = _Findings(host), []
    with suppress(SshError), connect(host.target(), deadline_seconds=_SECONDS) as session:
        command = f"timeout {_SECONDS} docker service ls --format '{{{{.Name}}}}'"
        listed = session.run(command, timeout_seconds=3 * _SECONDS)
        found.sees_leader, found.has_leaked_port = listed.ok, has_leaked_port(session)
        found.stuck_nodes = nodes_with_lost_tasks(session) if listed.ok else []
        drifted += [name for name in declared.services if listed.ok and name not in listed.stdout.split()]
        for member, service in host.members.items():
            if has_inventory(query(session, service)):
                has = take_inventory(session, service, declared.users)
                found.lines += [f"{member}: {text}" for text in repair_accounts(session, service, has, root)]
                users = () if has.failure else declared.users.items()
                drifted += [name for name, grants in users if has.lacks(name, grants)]
    found.lines += [urn for name in drifted for urn in declared.urns.get(name, ())]
    return found
