"""Finds and repairs what an interrupted run left in a stack's state. No I/O.

A deployment is the format of `pulumi stack export`.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeAlias

from client.state_file import latest
from operations.deploy.docker_objects import IMMUTABLE

#: A resource in the state, or the inputs of its provider.
Properties: TypeAlias = Mapping[str, Any]
_KEY_FILE = re.compile(r'"keyFile": "[^"]*"')


def pending_operations(checkpoint: Mapping[str, Any]) -> list[Any]:
    """The operations that were under way when the state was last written and never ended."""
    return list(latest(checkpoint).get("pending_operations") or [])


def deleted_already(
    deployment: Mapping[str, Any], is_gone: Callable[[Properties, Properties], bool]
) -> list[str]:
    """The URNs of pending deletes whose object `is_gone`."""
    resources = deployment.get("resources") or []
    pending = [
        operation["resource"]
        for operation in deployment.get("pending_operations") or []
        if operation["type"] == "deleting"
    ]
    return [one["urn"] for one in pending if is_gone(one, _provider_inputs(one, resources))]


def forgotten(
    before: Mapping[str, Any], after: Sequence[Properties], is_gone: Callable[[Properties, Properties], bool]
) -> list[str]:
    """The names of Docker objects that a refresh removed from the state, but that are not known to be
    gone."""
    resources, kept = before.get("resources") or [], {(one["urn"], one.get("id")) for one in after}
    dropped = [
        one
        for one in resources
        if one["type"].startswith("docker:") and (one["urn"], one.get("id")) not in kept
    ]
    return [
        one["urn"].rpartition("::")[2]
        for one in dropped
        if not is_gone(one, _provider_inputs(one, resources))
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
        if found is None or found in {one.get("id") for one in resources}:
            continue
        inputs = resource.get("inputs") or {}
        _put_in(resources, resource | {"id": found, "outputs": {**inputs, "id": found}})
        adopted.append(resource["urn"])
    return adopted


def superseded(deployment: Mapping[str, Any]) -> list[Any]:
    """The configs and secrets that have been replaced and await deletion."""
    resources = deployment.get("resources") or []
    living = {one["urn"] for one in resources if not one.get("delete")}
    return [
        one for one in resources if one.get("delete") and one["urn"] in living and one["type"] in IMMUTABLE
    ]


def wanted_names(preview: Mapping[str, Any]) -> dict[str, Any]:
    """For each URN, the name of the object that a previewed run would create; not a string if unknown."""
    created = [one for one in preview.get("steps") or [] if one.get("newState")]
    return {one["urn"]: (one["newState"].get("inputs") or {}).get("name") for one in created}


def restore(deployment: Mapping[str, Any], wanted: Mapping[str, Any]) -> list[str]:
    """Swap superseded objects that have a `wanted` name with their replacements; returns their URNs.

    Changes `deployment` in place.
    """
    resources = deployment.get("resources") or []
    restored: list[str] = []
    for old in superseded(deployment):
        urn, name = old["urn"], (old.get("inputs") or {}).get("name")
        at = next(at for at, one in enumerate(resources) if one["urn"] == urn and not one.get("delete"))
        now = resources[at]
        if wanted.get(urn) != name or (now.get("inputs") or {}).get("name") == name:
            continue
        resources[resources.index(old)] = now | {"delete": True}
        resources[at] = {key: value for key, value in old.items() if key != "delete"}
        restored.append(urn)
    return restored


def renew_logins(deployment: Mapping[str, Any]) -> bool:
    """Copy dynamic resources' SSH logins from inputs to outputs with other keys; returns whether any had.

    Pulumi keeps the outputs of an unchanged resource, and deletes it with them. After a change of `keyFile`
    they name the old file, and those of earlier releases hold the user's private key. Changes `deployment`.
    """
    stale = [
        (one["outputs"], name, value)
        for one in deployment.get("resources") or ()
        if one["type"].startswith("pulumi-python:dynamic/") and not one.get("delete")
        for name, value in (one.get("inputs") or {}).items()
        if name in (one.get("outputs") or {})
        and _is_stale(json.dumps(one["outputs"][name]), json.dumps(value))
    ]
    for outputs, name, value in stale:
        outputs[name] = value
    return bool(stale)


def _is_stale(output: str, given: str) -> bool:
    if '"privateKey": ""' not in given or '"ciphertext"' in given:
        return False
    if '"tunnel": [' in given and '"tunnel": [' not in output:
        return True
    return '"ciphertext"' in output or not set(_KEY_FILE.findall(output)) <= set(_KEY_FILE.findall(given))


def _put_in(resources: list[Any], created: dict[str, Any]) -> None:
    """Insert a resource at its predecessor's place, since its dependents must follow it in the state."""
    living = (
        at for at, one in enumerate(resources) if one["urn"] == created["urn"] and not one.get("delete")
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
