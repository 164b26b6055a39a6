"""Suggests an entry for `servers.existing` from a host in ~/.ssh/config, which logins never read."""

import json
import re
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from galera_swarm.settings.model.existing import ExistingServer

_SECONDS = 10
_ROUTE = ("hostname", "port", "proxyjump", "proxycommand")
_IDENTITY = ("user", "identityfile")


def alias_advice(entry: ExistingServer, *, is_unreachable: bool) -> str:
    """Return what to write instead of an entry whose login has failed; empty if the file adds nothing.

    is_unreachable: the server did not answer, so only settings of the route count, and not user or key.
    """
    config = Path.home() / ".ssh" / "config"
    keys = _ROUTE if is_unreachable else (*_ROUTE, *_IDENTITY)
    with suppress(OSError, subprocess.SubprocessError, KeyError):
        names = [entry.host, *([entry.jump.host] if entry.jump else [])]
        if aliases := [name for name in names if _differences(name, config) & {*keys}]:
            return _advice(entry, aliases[0], config)
    return ""


def _advice(entry: ExistingServer, alias: str, config: Path) -> str:
    settings, configured = _resolved(entry.host, config), _differences(entry.host, config)
    found: dict[str, Any] = {"host": settings["hostname"][0]}
    if "port" in configured:
        found["port"] = int(settings["port"][0])
    if configured:
        found["user"] = settings["user"][0]
    if "identityfile" in configured:
        files = settings["identityfile"]
        found["keyFile"] = next((file for file in files if Path(file).expanduser().exists()), files[0])
    jump = entry.jump_host or settings.get("proxyjump", [""])[0]
    cause = f"~/.ssh/config has settings for {alias}, but is not read"
    if "," in jump or (not jump and "proxycommand" in configured):
        return (
            f"{cause}, and its proxy cannot be used; set host to {found['host']}, with at most one jumpHost"
        )
    given = entry.model_dump(by_alias=True, exclude_unset=True, exclude_none=True)
    wanted = {"name": entry.name, **found, **given, "host": found["host"]}
    if jump and (not entry.jump or _differences(entry.jump.host, config)):
        wanted["jumpHost"] = _jump_host(jump, config)
    if ExistingServer.model_validate(wanted).model_dump() == entry.model_dump():
        return ""
    return f"{cause}; write {{{', '.join(f'{key}: {_yaml(value)}' for key, value in wanted.items())}}}"


def _jump_host(jump: str, config: Path) -> str:
    settings = _resolved(f"ssh://{jump}", config)
    host, port = settings["hostname"][0], settings["port"][0]
    return f"{settings['user'][0]}@{f'[{host}]' if ':' in host else host}{f':{port}' * (port != '22')}"


def _differences(host: str, config: Path) -> set[str]:
    """Return the settings of a login that the file changes."""
    with_file, without = _resolved(host, config), _resolved(host, Path("/dev/null"))
    return {key for key in (*_ROUTE, *_IDENTITY) if with_file.get(key) != without.get(key)}


def _resolved(host: str, config: Path) -> dict[str, list[str]]:
    """Return OpenSSH's settings for a host. It opens no connection."""
    command = ["ssh", "-G", "-F", str(config), "--", host]
    done = subprocess.run(command, input=b"", capture_output=True, timeout=_SECONDS, check=True)
    settings: dict[str, list[str]] = {}
    for line in done.stdout.decode(errors="replace").splitlines():
        key, _, value = line.partition(" ")
        settings.setdefault(key, []).append(value)
    return settings


def _yaml(value: object) -> str:
    return value if isinstance(value, str) and re.fullmatch(r"[\w/~][\w./@-]+", value) else json.dumps(value)
