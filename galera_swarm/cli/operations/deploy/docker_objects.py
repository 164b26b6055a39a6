"""Looks up Docker objects on the daemon that the program's Docker provider uses.

`up`, `refresh` and `down` compare Pulumi's state with Docker in this way, as after an interrupted run.
`resource` is an entry of that state, and `provider_inputs` are the inputs of its Docker provider.
"""

import json
import re
import shlex
import subprocess
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from galera_swarm.workstation.checkout import ROOT
from providers.ssh.remote_command import through_openssh

#: For each resource type, the arguments that print the ID of a named object.
_INSPECT = {
    "docker:index/network:Network": ("network", "inspect", "--format", "{{.Id}}"),
    "docker:index/service:Service": ("service", "inspect", "--format", "{{.ID}}"),
    "docker:index/secret:Secret": ("secret", "inspect", "--format", "{{.ID}}"),
    "docker:index/serviceConfig:ServiceConfig": ("config", "inspect", "--format", "{{.ID}}"),
    "docker:index/volume:Volume": ("volume", "inspect", "--format", "{{.Name}}"),
}
#: Types whose objects are immutable: new content means a new object, created before the old one is deleted.
IMMUTABLE = frozenset({"docker:index/secret:Secret", "docker:index/serviceConfig:ServiceConfig"})
_TIMEOUT_SECONDS = 30


#: The client's exit status and message when the daemon answers and has no such object.
_NO_SUCH_STATUS = 1
_KIND = "(?:network|service|secret|config|volume)"
NO_SUCH_OBJECT = re.compile(rf"no such {_KIND}\b|\b{_KIND} \S+ not found", re.IGNORECASE)
#: Docker's errors without a leader, and while a manager still contacts the lost one.
_LEADERLESS = ("does not have a leader", "code = Unavailable", "code = DeadlineExceeded")


def find_id(resource: Mapping[str, Any], provider_inputs: Mapping[str, Any]) -> str | None:
    """Return the ID of the object that a pending create made.

    None if it belongs to another provider, has no name or does not exist, or if the daemon does not answer;
    the create then runs again.
    """
    done = _inspected(resource, (resource.get("inputs") or {}).get("name"), provider_inputs)
    return done.stdout.strip() or None if done and done.returncode == 0 else None


def is_gone(resource: Mapping[str, Any], provider_inputs: Mapping[str, Any]) -> bool:
    """Return whether the daemon that held a Docker provider's object answers, and no longer has it."""
    done = _inspected(resource, resource.get("id"), provider_inputs)
    return (
        done is not None and done.returncode == _NO_SUCH_STATUS and bool(NO_SUCH_OBJECT.search(done.stderr))
    )


def has_no_leader(provider_inputs: Mapping[str, Any]) -> bool:
    """Return whether the provider's daemon answers, and reports that the swarm has no leader."""
    done = _run(inspect_command(("node", "ls", "--quiet"), provider_inputs))
    return done is not None and any(words in done.stderr for words in _LEADERLESS)


def services_of(provider_inputs: Mapping[str, Any]) -> list[dict[str, Any]] | None:
    """Return all services of the provider's swarm, as `docker service inspect` prints them.

    The result is None if that fails.
    """
    done = _run(inspect_command(("service", "ls", "--quiet"), provider_inputs))
    if done and done.returncode == 0 and (ids := done.stdout.split()):
        done = _run(inspect_command(("service", "inspect", *ids), provider_inputs))
    return list(json.loads(done.stdout.strip() or "[]")) if done and done.returncode == 0 else None


def remove_objects(kind: str, ids: Sequence[str], provider_inputs: Mapping[str, Any]) -> bool:
    """Remove objects of a kind, such as `service`, and return whether Docker has removed them all."""
    done = _run(inspect_command((kind, "rm", *ids), provider_inputs))
    return done is not None and done.returncode == 0


def _inspected(
    resource: Mapping[str, Any], name: Any, provider_inputs: Mapping[str, Any]
) -> subprocess.CompletedProcess[str] | None:
    words = _INSPECT.get(str(resource.get("type")))
    if words is None or not isinstance(name, str):
        return None
    return _run(inspect_command((*words, name), provider_inputs))


def _run(command: list[str]) -> subprocess.CompletedProcess[str] | None:
    try:
        return subprocess.run(
            command,
            cwd=ROOT,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=_TIMEOUT_SECONDS,
            check=False,
        )
    except OSError, subprocess.TimeoutExpired:
        return None


def inspect_command(words: tuple[str, ...], provider_inputs: Mapping[str, Any]) -> list[str]:
    """Return the command line that runs `docker WORDS` against the provider's daemon.

    For an `ssh://` host, it runs on that server with the provider's SSH options; otherwise on this machine.
    """
    host = str(provider_inputs.get("host") or "")
    address = urlsplit(host)
    if address.scheme != "ssh":
        return ["docker", *(("--host", host) if host else ()), *words]
    options = provider_inputs.get("sshOpts") or []
    if isinstance(options, str):
        options = json.loads(options)
    port = ["-p", str(address.port)] if address.port else []
    login = f"{address.username}@{address.hostname}" if address.username else str(address.hostname)
    return through_openssh(["ssh", *map(str, options), *port, login], shlex.join(["docker", *words]))
