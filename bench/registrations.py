"""A Pulumi program that only registers the resources of an exported state again.

It is the floor of an unchanged preview: the engine, the SDK and the providers do their usual work, without
our settings and components. bench/commands.py puts it in place of a temporary checkout's `__main__.py`.
"""

import json
from pathlib import Path
from typing import Any

import pulumi

STATE = "exported-state.json"
_PROVIDER = "pulumi:providers:"


def register(resources: list[dict[str, Any]]) -> None:
    """Register the resources as `pulumi stack export --show-secrets` lists them, dependencies first."""
    made: dict[str, Any] = {}
    for resource in resources:
        kind, name, inputs = (
            resource["type"],
            resource["urn"].rpartition("::")[2],
            resource.get("inputs") or {},
        )
        if kind.startswith("pulumi:pulumi:") or (kind.startswith(_PROVIDER) and name.startswith("default")):
            continue
        provider = resource.get("provider", "").rpartition("::")[0]
        options = pulumi.ResourceOptions(
            parent=made.get(resource["parent"]),
            provider=made.get(provider),
            version=provider.partition("::default_")[2].replace("_", ".") or inputs.get("version"),
            depends_on=[made[urn] for urn in resource.get("dependencies", ()) if urn in made],
            protect=resource.get("protect"),
            ignore_changes=resource.get("ignoreChanges"),
        )
        if kind.startswith(_PROVIDER):
            made[resource["urn"]] = pulumi.ProviderResource(
                kind.removeprefix(_PROVIDER), name, inputs, options
            )
        elif resource.get("custom"):
            made[resource["urn"]] = pulumi.CustomResource(kind, name, inputs, options)
        else:
            made[resource["urn"]] = pulumi.ComponentResource(kind, name, inputs, options)


def _with_secrets(value: dict[str, Any]) -> object:
    if "plaintext" not in value:
        return value
    return pulumi.Output.secret(json.loads(value["plaintext"], object_hook=_with_secrets))


if __name__ == "__main__":
    register(json.loads(Path(STATE).read_text(), object_hook=_with_secrets)["deployment"]["resources"])
