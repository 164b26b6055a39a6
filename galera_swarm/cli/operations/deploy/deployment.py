"""Finds and repairs what an interrupted run left in a stack's state. This module does no I/O.

A deployment is the state in the format of `pulumi stack export`. Callers export it, pass it to these
functions and import the result. The callbacks `is_gone` and `find` query Docker; they take a resource and the
inputs of its provider.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.state_file import latest
from galera_swarm.cli.operations.deploy.docker_objects import IMMUTABLE

#: A resource in the state, or the inputs of its provider.
type Properties = Mapping[str, Any]
_KEY_FILE = re.compile(r'"keyFile": "[^"]*"')


def pending_operations(checkpoint: Mapping[str, Any]) -> list[Any]:
    """Return the operations that were under way when the state was last written and never ended."""
    return list(latest(checkpoint).get("pending_operations") or [])


def deleted_already(
    deployment: Mapping[str, Any], is_gone: Callable[[Properties, Properties], bool]
) -> list[str]:
    """Return the URNs of pending deletes whose object `is_gone`."""
    resources = deployment.get("resources") or []
    pending = [
        operation["resource"]
        for operation in deployment.get("pending_operations") or []
        if operation["type"] == "deleting"
    ]
    return [
        resource["urn"] for resource in pending if is_gone(resource, _provider_inputs(resource, resources))
    ]


def forgotten(
    before: Mapping[str, Any], after: Sequence[Properties], is_gone: Callable[[Properties, Properties], bool]
) -> list[str]:
    """Return the names of Docker objects that a refresh dropped from the state, but that may still exist."""
    resources, kept = (
        before.get("resources") or [],
        {(resource["urn"], resource.get("id")) for resource in after},
    )
    dropped = [
        resource
        for resource in resources
        if resource["type"].startswith("docker:") and (resource["urn"], resource.get("id")) not in kept
    ]
    return [
        resource["urn"].rpartition("::")[2]
        for resource in dropped
        if not is_gone(resource, _provider_inputs(resource, resources))
    ]


def adopt(deployment: dict[str, Any], find: Callable[[Properties, Properties], str | None]) -> list[str]:
    """Turn pending creates whose object `find` locates into resources, and drop other pending operations.

    Changes `deployment` in place, and returns the adopted URNs. An existing resource with such a URN was
    being replaced. It is marked for deletion, as Pulumi would do, or dropped if it was already deleted.
    """
    resources = deployment.setdefault("resources", [])
    adopted: list[str] = []
    for operation in deployment.pop("pending_operations", None) or []:
        resource = operation["resource"]
        if operation["type"] != "creating":
            continue
        found = find(resource, _provider_inputs(resource, resources))
        if found is None or found in {resource.get("id") for resource in resources}:
            continue
        inputs = resource.get("inputs") or {}
        _put_in(resources, resource | {"id": found, "outputs": {**inputs, "id": found}})
        adopted.append(resource["urn"])
    return adopted


def superseded(deployment: Mapping[str, Any]) -> list[Any]:
    """Return the configs and secrets that have been replaced and await deletion."""
    resources = deployment.get("resources") or []
    living = {resource["urn"] for resource in resources if not resource.get("delete")}
    return [
        resource
        for resource in resources
        if resource.get("delete") and resource["urn"] in living and resource["type"] in IMMUTABLE
    ]


def wanted_names(preview: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `name` input that each URN would have after a previewed run; None if it has none."""
    created = [step for step in preview.get("steps") or [] if step.get("newState")]
    return {step["urn"]: (step["newState"].get("inputs") or {}).get("name") for step in created}


def restore(deployment: Mapping[str, Any], wanted: Mapping[str, Any]) -> list[str]:
    """Swap superseded objects that have a `wanted` name with their replacements; returns their URNs.

    `wanted` is the result of `wanted_names`. Changes `deployment` in place.
    """
    resources = deployment.get("resources") or []
    restored: list[str] = []
    for old in superseded(deployment):
        urn, name = old["urn"], (old.get("inputs") or {}).get("name")
        at = next(
            at
            for at, resource in enumerate(resources)
            if resource["urn"] == urn and not resource.get("delete")
        )
        now = resources[at]
        if wanted.get(urn) != name or (now.get("inputs") or {}).get("name") == name:
            continue
        resources[resources.index(old)] = now | {"delete": True}
        resources[at] = {key: value for key, value in old.items() if key != "delete"}
        restored.append(urn)
    return restored


def renew_logins(deployment: Mapping[str, Any]) -> bool:
    """Overwrite stale SSH logins in dynamic resources' outputs with their inputs; returns whether any were.

    Pulumi keeps the outputs of an unchanged resource, and deletes it with them. After a change of `keyFile`
    they name the old file, and those of earlier releases hold the user's private key. Changes `deployment`.
    """
    stale = [
        (resource["outputs"], name, value)
        for resource in deployment.get("resources") or ()
        if resource["type"].startswith("pulumi-python:dynamic/") and not resource.get("delete")
        for name, value in (resource.get("inputs") or {}).items()
        if name in (resource.get("outputs") or {})
        and _is_stale(json.dumps(resource["outputs"][name]), json.dumps(value))
    ]
    for outputs, name, value in stale:
        outputs[name] = value
    return bool(stale)


def _is_stale(output: str, given: str) -> bool:
    """Return whether the input `given` is a login without secrets that must replace `output`. Both are JSON.

    The output is stale if it lacks the input's tunnel, holds a secret, or names another key file.
    """
    if '"privateKey": ""' not in given or '"ciphertext"' in given:
        return False
    if '"tunnel": [' in given and '"tunnel": [' not in output:
        return True
    return '"ciphertext"' in output or not set(_KEY_FILE.findall(output)) <= set(_KEY_FILE.findall(given))


def _put_in(resources: list[Any], created: dict[str, Any]) -> None:
    """Insert a resource at its predecessor's place, since its dependents must follow it in the state."""
    living = (
        at
        for at, resource in enumerate(resources)
        if resource["urn"] == created["urn"] and not resource.get("delete")
    )
    at = next(living, None)
    if at is None:
        resources.append(created)
    elif resources[at].get("pendingReplacement"):
        resources[at] = created
    else:
        resources[at : at + 1] = [created, resources[at] | {"delete": True}]


def _provider_inputs(resource: Mapping[str, Any], resources: list[Any]) -> dict[str, Any]:
    reference = str(resource.get("provider", "")).rsplit("::", 1)[0]
    for candidate in resources:
        if candidate["urn"] == reference:
            return dict(candidate.get("inputs") or {})
    return {}
