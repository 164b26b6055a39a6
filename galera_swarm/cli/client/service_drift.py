"""Finds manual changes to a swarm service, for `status` and `up`, by comparing it with Pulumi's state."""

import json
from collections.abc import Iterable, Mapping
from typing import Any

_CONTAINER = "TaskTemplate.ContainerSpec"
#: For each part of a definition: its path in Docker's spec, its last key in the state where that has another
#: name, and for a list of objects the fields that are compared, with `|` between two names of a field.
_PARTS: Mapping[str, tuple[str, str, tuple[str, ...]]] = {
    "image": (f"{_CONTAINER}.Image", "", ()),
    "command": (f"{_CONTAINER}.Command", "commands", ()),
    "arguments": (f"{_CONTAINER}.Args", "", ()),
    "user": (f"{_CONTAINER}.User", "", ()),
    "environment": (f"{_CONTAINER}.Env", "", ()),
    "configs": (f"{_CONTAINER}.Configs", "", ("ConfigID",)),
    "secrets": (f"{_CONTAINER}.Secrets", "", ("SecretID",)),
    "mounts": (f"{_CONTAINER}.Mounts", "", ("Source", "Target")),
    "health check": (f"{_CONTAINER}.Healthcheck.Test", "tests", ()),
    "memory limit": ("TaskTemplate.Resources.Limits.MemoryBytes", "", ()),
    "CPU limit": ("TaskTemplate.Resources.Limits.NanoCPUs", "", ()),
    "placement": ("TaskTemplate.Placement.Constraints", "", ()),
    "restart policy": ("TaskTemplate.RestartPolicy.Condition", "", ()),
    "networks": ("TaskTemplate.Networks", "networksAdvanceds", ("Target|id",)),
    "ports": ("EndpointSpec.Ports", "", ("TargetPort", "PublishedPort")),
}


def changed_parts(service: Mapping[str, Any], recorded: Mapping[str, Any]) -> list[str]:
    """Return the parts in which a `service` (`docker service inspect`) differs from its `recorded` state."""
    # A service that was ever updated has a previous spec or, after a rollback, an update status.
    if not recorded or not (service.get("PreviousSpec") or service.get("UpdateStatus")):
        return []
    found = []
    for part, (path, renamed, fields) in _PARTS.items():
        *parents, last = path.replace("TaskTemplate", "taskSpec").split(".")
        now, was = _at(service["Spec"], path.split(".")), _at(recorded, [*parents, renamed or last])
        if not _is_hidden(was) and _comparable(now, fields) != _comparable(was, fields):
            found.append(part)
    return found


def _at(value: Any, path: Iterable[str]) -> Any:
    """Return the value at a path, whatever the case of its keys; or the secret that contains it."""
    for name in path:
        if not isinstance(value, Mapping) or "ciphertext" in value:
            break
        value = next((item for key, item in value.items() if key.lower() in name.lower().split("|")), None)
    return value


def _is_hidden(value: Any) -> bool:
    return any(mark in json.dumps(value) for mark in ('"ciphertext"', '"[secret]"'))


def _comparable(value: Any, fields: tuple[str, ...]) -> object:
    """Normalise a value of a service's spec for comparison.

    The Docker provider keeps neither the order of lists nor empty values.
    """
    if isinstance(value, Mapping):
        value = [f"{name}={text or ''}" for name, text in value.items()]
    if isinstance(value, list) and fields:
        value = {tuple(_at(item, [name]) or None for name in fields) for item in value}
    elif isinstance(value, list):
        value = {item for item in value if item and item.partition("=")[1:] != ("=", "")}
    return value or None
