"""Reads a few keys of `Pulumi.<stack>.yaml`, with which commands choose the backend and the SSH keys.

Each function raises ToolError for a broken file, so that a typo cannot select another backend.
"""

from pathlib import Path
from typing import Any

from galera_swarm.workstation.errors import ToolError


def endpoint_of(file: Path) -> str:
    """Return the value of `cloud.endpoint`; empty without one."""
    return str(_section(file, "cloud").get("endpoint") or "")


def lists_servers(file: Path) -> bool:
    """Return whether a stack file has `servers.existing`."""
    return bool(_section(file, "servers").get("existing"))


def key_files_of(file: Path) -> list[str]:
    """Return the values of `keyFile` in `servers.existing`."""
    listed = _section(file, "servers").get("existing")
    entries = listed if isinstance(listed, list) else ()
    return [str(entry["keyFile"]) for entry in entries if isinstance(entry, dict) and entry.get("keyFile")]


def ssh_key_file_of(file: Path) -> str:
    """Return the value of `cloud.sshKeyFile`; empty without one."""
    return str(_section(file, "cloud").get("sshKeyFile") or "")


def has_salt(file: Path) -> bool:
    """Return whether a stack file, which must exist, mentions the salt of a passphrase."""
    from galera_swarm.stack_yaml import reader

    _sections(file)  # refuses a broken file
    return "encryptionsalt" in reader.decoded(file)[0]


def _section(file: Path, name: str) -> dict[str, Any]:
    section = _sections(file).get(name)
    return section if isinstance(section, dict) else {}


def _sections(file: Path) -> dict[str, Any]:
    from galera_swarm.stack_yaml import reader  # `tools/setup` imports this module before PyYAML is there

    try:
        return reader.read(file) if file.is_file() else {}
    except reader.StackFileError as error:
        raise ToolError(str(error)) from error
