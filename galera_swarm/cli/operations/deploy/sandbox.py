"""Starts and stops the sandbox, the local imitation of SoftLayer, for `up` and `down`."""

import os
import socket
import subprocess
from urllib.parse import urlsplit

from galera_swarm.cli.operations.deploy.processes import python, supervise
from galera_swarm.workstation.checkout import CODE, STAMPS, stack_config
from galera_swarm.workstation.environment import for_the_sandbox, stack_environment
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install.steps import fingerprint
from galera_swarm.workstation.stack_endpoint import endpoint_of

#: The sandbox labels its containers with this (sandbox/nodes/layout.py).
LABEL = "galera-swarm.sandbox"


def sandbox(*words: str) -> None:
    """Run `python -m galera_swarm.sandbox WORDS`. Raises ToolError when it fails."""
    if supervise(python("galera_swarm.sandbox", *words), for_the_sandbox(stack_environment("dev"))) != 0:
        message = f"`galera-swarm sandbox {words[0]}` failed; its output above says why"
        raise ToolError(message)


def is_ready(stack: str) -> bool:
    """Return whether the sandbox is unchanged since the stack's last successful `up`, and needs no start."""
    stamp = STAMPS / f"sandbox-{stack}"
    return stamp.exists() and _api_listens(stack) and stamp.read_text() == _situation(stack)


def record_ready(stack: str) -> None:
    """Record the sandbox's current fingerprint for `is_ready`."""
    STAMPS.mkdir(parents=True, exist_ok=True)
    (STAMPS / f"sandbox-{stack}").write_text(_situation(stack))


def has_plain_servers() -> bool:
    """Return whether the sandbox has servers of `sandbox plain`, on which a stack of any project may run."""
    return bool(_containers("--all", "--filter=label=galera-swarm.plain"))


def _containers(*options: str) -> str:
    command, environment = ["docker", "ps", "--quiet", *options], for_the_sandbox(os.environ)
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False).stdout


def _situation(stack: str) -> str:
    """Return a hash of the running containers, and of all that decides which images the stack needs."""
    files = (
        path
        for name in ("settings", "sandbox")
        for path in (CODE / "galera_swarm" / name).rglob("*")
        if path.is_file()
    )
    code = sorted(f"{file} {file.stat().st_mtime_ns}" for file in files if file.suffix != ".pyc")
    return fingerprint(_containers(f"--filter=label={LABEL}"), stack_config(stack), *code)


def _api_listens(stack: str) -> bool:
    try:
        address = urlsplit(endpoint_of(stack_config(stack)))
        socket.create_connection((address.hostname or "localhost", address.port or 80), timeout=1).close()
    except OSError, ValueError:
        return False
    return True
