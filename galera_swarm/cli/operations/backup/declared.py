"""After a restore, recreates the databases and users that the stack file declares.

The data may predate a user or its password, and `up` would not notice, since the configuration is unchanged.
So they are read from the stack's state and created by the resources' own providers.
"""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.backup.agents import print_progress
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import ToolError
from providers.galera import DatabaseProvider, DatabaseUserProvider, GaleraError
from providers.ssh import SshError

#: The key by which Pulumi marks a secret in an exported state (sdk/go/common/resource/sig).
_MARK = "4dabf18193072939515e22adb298388d"

_CREATORS: Mapping[str, Callable[[dict[str, Any]], object]] = {
    "Database": lambda props: DatabaseProvider().create(props),
    "DatabaseUser": lambda props: DatabaseUserProvider().create(props),
}


def recreate_declared(stack: str) -> None:
    """Create or correct every declared database and user. Raises OperationError naming the failures."""
    remedy = f"`galera-swarm refresh --stack {stack}` and then `galera-swarm up --stack {stack}` create them"
    try:
        resources = DeployedStack(stack).resources(show_secrets=True)
    except ToolError as exc:
        message = (
            "the data is restored, but Pulumi cannot list the users of the stack, whose passwords may be"
            f" old: {exc.problem}; {remedy}"
        )
        raise OperationError(message) from exc
    failures = []
    for kind, props in declared(resources):
        name = props.get("user") or props.get("database")
        try:
            _CREATORS[kind](props)
        except (GaleraError, SshError) as exc:
            failures.append(f"{name} ({exc})")
        else:
            print_progress(f"{name} matches the stack's configuration")
    if failures:
        message = (
            "the data is restored, but some databases or users differ from the configuration:"
            f" {', '.join(failures)}; {remedy}"
        )
        raise OperationError(message)


def declared(resources: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the kind and the properties of each database and user, databases first."""
    found = [
        (resource["type"].rpartition(":")[2], unwrap_secrets(resource["outputs"]))
        for resource in resources
        if resource["type"] in {f"pulumi-python:dynamic/galera:{kind}" for kind in _CREATORS}
    ]
    yield from sorted(found, key=lambda pair: pair[0])


def unwrap_secrets(value: Any) -> Any:
    """Return the value with Pulumi's secrets unwrapped."""
    if isinstance(value, Mapping):
        if _MARK in value:
            return json.loads(value["plaintext"])
        return {key: unwrap_secrets(item) for key, item in value.items()}
    return [unwrap_secrets(item) for item in value] if isinstance(value, list) else value
