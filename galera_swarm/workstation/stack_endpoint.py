"""Reads a few keys of `Pulumi.<stack>.yaml`, with which commands choose the backend and the SSH keys.

Unlike the package `settings`, this loads quickly, and raises ToolError only for a file that is too large.
"""

import re
from contextlib import suppress
from functools import cache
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


@cache
def _config(raw: bytes) -> Any:
    """Return what precedes the first syntax error, so that a typo does not select another backend."""
    import yaml  # type: ignore[import-untyped]

    from galera_swarm.services.yaml_limits import LimitedLoader, LimitError

    text = raw.decode("utf-16" if b"\0" in raw else "utf-8-sig", errors="replace")
    lines = text.replace("\t", " ").splitlines()  # Pulumi allows tabs within a line
    while lines:
        try:
            return yaml.load("\n".join(lines), LimitedLoader)["config"]  # noqa: S506 -- it is a SafeLoader
        except LimitError:
            raise
        except (KeyError, TypeError):
            break
        except yaml.YAMLError as error:
            del lines[min(_first_wrong_line(error, lines), len(lines) - 1) :]
    return {}


def _first_wrong_line(error: Exception, lines: list[str]) -> int:
    """Return the index of the line in which a syntax error begins."""
    is_unclosed = re.search("quoted|flow", getattr(error, "context", None) or "")
    mark = getattr(error, "context_mark" if is_unclosed else "problem_mark", None)
    return int(mark.line) if mark else "\n".join(lines).count("\n", 0, getattr(error, "position", None))


def _section(file: Path, name: str) -> dict[str, Any]:
    from galera_swarm.services.yaml_limits import LimitError, load_json, read_limited

    try:
        config = _config(read_limited(file) if file.is_file() else b"")
        for key in (f"galera-swarm:{name}", f"galera-swarm:config:{name}", name):
            with suppress(KeyError, TypeError, ValueError):
                return dict(load_json(config[key]) if isinstance(config[key], str) else config[key])
    except LimitError as error:
        message = f"{file.name} {error}"
        raise ToolError(message) from error
    return {}
