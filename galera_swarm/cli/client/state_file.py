"""Reads a stack's state in a `file://` backend directly, which saves the start of Pulumi."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from galera_swarm.workstation.checkout import PROJECT

#: The key and value with which Pulumi marks an object as a secret.
_SECRET = ("4dabf18193072939515e22adb298388d", "1b47061264138c4ac30d75fd1eb44270")


def state_directory(backend: str | None) -> Path | None:
    """Return the directory of a `file://` backend; none for any other."""
    if backend is None or not backend.startswith("file://"):
        return None
    return Path(backend.removeprefix("file://").split("?")[0]).expanduser() / ".pulumi"


def checkpoint_file(directory: Path, stack: str) -> Path | None:
    """Return the file that holds a stack's state, if the stack exists."""
    file = directory / "stacks" / PROJECT / f"{stack}.json"
    return file if file.exists() else None


def latest(checkpoint: Mapping[str, Any]) -> dict[str, Any]:
    """Return the deployment in the file of a stack's state."""
    return (checkpoint.get("checkpoint") or {}).get("latest") or {}


def stored_resources(backend: str | None, stack: str) -> list[dict[str, Any]] | None:
    """Return the resources, with their secrets masked; None where only Pulumi can read them."""
    # Another parameter, such as `prefix`, may move the state.
    is_plain = (backend or "").partition("?")[2] in ("", "metadata=skip")
    directory = state_directory(backend) if is_plain else None
    if directory is None or not directory.is_absolute() or not (file := checkpoint_file(directory, stack)):
        return None
    try:
        return latest(json.loads(file.read_bytes(), object_hook=_masked)).get("resources") or []
    except OSError, ValueError:
        return None


def stored_outputs(backend: str | None, stack: str) -> dict[str, Any] | None:
    """Return what `pulumi stack output --json` prints; None where only Pulumi can read them."""
    resources = stored_resources(backend, stack) or ()
    roots = (
        resource
        for resource in resources
        if resource["type"] == "pulumi:pulumi:Stack" and not resource.get("parent")
    )
    return next((root.get("outputs") or {} for root in roots), None)


def _masked(value: dict[str, Any]) -> object:
    return "[secret]" if _SECRET in value.items() else value
