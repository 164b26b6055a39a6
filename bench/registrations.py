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
    """resources: as `pulumi stack export --show-secrets` lists them, dependencies first."""
    made: dict[str, Any] = {}
    for one in resources:
        kind, name, inputs = one["type"], one["urn"].rpartition("::")[2], one.get("inputs") or {}
        if kind.startswith("pulumi:pulumi:") or (kind.startswith(_PROVIDER) and name.startswith("default")):
            continue
        provider = one.get("provider", "").rpartition("::")[0]
        options = pulumi.ResourceOptions(
            parent=made.get(one["parent"]),
            provider=made.get(provider),
            version=provider.partition("::default_")[2].replace("_", ".") or inputs.get("version"),
            depends_on=[made[urn] for urn in one.get("dependencies", ()) if urn in made],
            protect=one.get("protect"),
            ignore_changes=one.get("ignoreChanges"),
        )
        if kind.startswith(_PROVIDER):
            made[one["urn"]] = pulumi.ProviderResource(kind.removeprefix(_PROVIDER), name, inputs, options)
        elif one.get("custom"):
            made[one["urn"]] = pulumi.CustomResource(kind, name, inputs, options)
        else:
            made[one["urn"]] = pulumi.ComponentResource(kind, name, inputs, options)


def _with_secrets(value: dict[str, Any]) -> object:
    if "plaintext" not in value:
        return value
    return pulumi.Output.secret(json.loads(value["plaintext"], object_hook=_with_secrets))


if __name__ == "__main__":
    register(json.loads(Path(STATE).read_text(), object_hook=_with_secrets)["deployment"]["resources"])
