"""The repairs with which `up` begins. What cannot be reached is left to Pulumi."""

import functools
import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import chain

from client.accounts import has_inventory, take_inventory
from client.declared import Declared, read_declared
from client.hosts import Host, hosts
from client.members import query
from client.stack import DeployedStack
from operations.repair.accounts import repair_accounts
from operations.repair.managers import revive_managers
from providers.ssh import SshError, connect

_SECONDS = 5


def repair(stack: DeployedStack, *, revive: bool = True) -> Iterator[str]:
    """Yields a line for each repair, and the URNs of drifted services and users. Raises ToolError."""
    servers, declared = hosts(stack.outputs()).values(), read_declared(stack)
    root = functools.cache(lambda: _root_password(stack))
    sees_leader: dict[str, bool] = {}
    with ThreadPoolExecutor(max_workers=len(servers) or 1) as pool:
        found = pool.map(lambda host: _on_server(host, declared, root, sees_leader), servers)
        yield from dict.fromkeys(line for lines in found for line in lines)
    if revive and not any(sees_leader.values()):
        progress = revive_managers(host for host in servers if host.name in sees_leader)
        if first := next(progress, ""):
            yield from chain([first], progress, repair(stack, revive=False))


def _root_password(stack: DeployedStack) -> str:
    for one in stack.resources(show_secrets=True):
        if one["type"] == "pulumi-python:dynamic/galera:RootAccount":
            return str(json.loads(one["outputs"]["root_password"]["plaintext"]))
    return stack.outputs(show_secrets=True)["databaseRootPassword"]


def _on_server(
    host: Host, declared: Declared, root: Callable[[], str], sees_leader: dict[str, bool]
) -> list[str]:
    lines, drifted = [], []
    with suppress(SshError), connect(host.target(), deadline_seconds=_SECONDS) as session:
        command = f"timeout {_SECONDS} docker service ls --format '{{{{.Name}}}}'"
        listed = session.run(command, timeout_seconds=3 * _SECONDS)
        sees_leader[host.name] = listed.ok
        drifted += [name for name in declared.services if listed.ok and name not in listed.stdout.split()]
        for member, service in host.members.items():
            if has_inventory(query(session, service)):
                has = take_inventory(session, service, declared.users)
                lines += [f"{member}: {text}" for text in repair_accounts(session, service, has, root)]
                users = () if has.failure else declared.users.items()
                drifted += [name for name, grants in users if has.lacks(name, grants)]
    return [*lines, *(urn for name in drifted for urn in declared.urns.get(name, ()))]
