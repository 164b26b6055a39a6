"""Extends `stored_resources.json`, the inputs that releases stored for each resource.

Earlier entries stay. Inputs that have changed get the key `NAME/2`, and so on.
After a release: `python -m tests.unit.providers.stored_resources`.
"""

import asyncio
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

import pulumi
from pulumi.dynamic import Resource, ResourceProvider

from tests.unit.providers.declared_resources import RESOURCES

FILE = Path(__file__).with_suffix(".json")


def declared(declare: Callable[[], Resource]) -> tuple[ResourceProvider, dict[str, Any]]:
    """Return a resource's provider, and the inputs that it passes to Pulumi, with secrets unwrapped."""

    async def inputs() -> tuple[ResourceProvider, dict[str, Any]]:
        with mock.patch.object(Resource, "__init__", return_value=None) as base:
            declare()
        provider, _, props, *_ = base.call_args.args
        plain = await pulumi.Output.from_input(props).future()
        assert plain is not None
        return provider, {key: value for key, value in plain.items() if value is not None}

    return asyncio.run(inputs())


def checked(name: str, before: dict[str, Any]) -> tuple[ResourceProvider, dict[str, Any]]:
    """Return the provider, and the inputs that its `check` returns for the old inputs `before`."""
    provider, inputs = declared(RESOURCES[name][0])
    with mock.patch("providers.swarm.init_provider.greeting_problem", return_value=""):  # it would log in
        result = provider.check(dict(before), inputs)
    assert not result.failures, [failure.reason for failure in result.failures]
    return provider, result.inputs


if __name__ == "__main__":
    stored = json.loads(FILE.read_text())
    for resource in RESOURCES:
        earlier = [value for key, value in stored.items() if key.partition("/")[0] == resource]
        current = json.loads(json.dumps(checked(resource, {})[1]))
        if current not in earlier:
            stored[f"{resource}/{len(earlier) + 1}" if earlier else resource] = current
    FILE.write_text(json.dumps(stored, indent=1, sort_keys=True) + "\n")
