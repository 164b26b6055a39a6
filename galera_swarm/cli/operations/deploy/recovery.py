"""Cleans up after a killed Pulumi run, before a command runs Pulumi again.

The run leaves a lock file that blocks until it is removed, plugin processes ("helpers") that would interfere
with the next run, and pending operations, which are removed between `stack export` and `import`. In a shared
backend, the cleanup is safe only while the caller holds the stack's lock on the servers.

Interrupted creates of our dynamic providers simply run again, since they adopt what they find. The Docker
provider does not: a created object is looked up by name, added to the state and refreshed; a deleted object
is removed by a refresh, since deleting it again would fail.
"""

import json
import os
import re
import signal
import socket
import sys
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.client.state_file import checkpoint_file, latest, state_directory
from galera_swarm.cli.operations.deploy.deployment import (
    adopt,
    deleted_already,
    pending_operations,
    restore,
    superseded,
    wanted_names,
)
from galera_swarm.cli.operations.deploy.docker_objects import find_id, is_gone
from galera_swarm.workstation.checkout import IS_OWN_PROGRAM, PROGRAM_VARIABLE, PROJECT, PULUMI_HOME, ROOT
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_message, step

_HELPERS = (b"pulumi.dynamic", b"pulumi-resource-", b"pulumi-language-")
_ENGINE = "pulumi"
_ORPHAN_END_SECONDS = 5.0


def recover(stack: str, environment: Mapping[str, str]) -> None:
    """Clear whatever a killed run of this stack left behind. Raises ToolError if a live run holds it."""
    directory = state_directory(environment.get("PULUMI_BACKEND_URL"))
    if directory is None or not directory.is_dir():
        return
    release_lock(directory, stack)
    end_orphans()
    checkpoint = checkpoint_file(directory, stack)
    if checkpoint is not None and pending_operations(json.loads(checkpoint.read_text())):
        with step("cleaning up after an interrupted run", 5):
            settle(stack, environment)


def recover_shared(stack: str, environment: Mapping[str, str], *, release: bool) -> None:
    """Run `recover` for a shared backend. With `release`, Pulumi's own lock belongs to a dead run."""
    with step("cleaning up after an interrupted run", 5):
        if release:
            with suppress(ToolError):  # Pulumi Cloud fails if no update is running
                pulumi(environment, "cancel", "--yes", "--stack", stack)
        end_orphans()
        settle(stack, environment)


def take_back(
    stack: str, environment: Mapping[str, str], config: Sequence[str], deployment: Mapping[str, Any]
) -> None:
    """Put configs and secrets back into use that the last run superseded and the next run wants again.

    An unfinished change keeps the old objects, which some services still use. If the change is reverted,
    Pulumi would create them again, and Docker refuses a duplicate name. A preview shows what the next run
    wants; if it fails, nothing is changed, and the run itself reports why.
    """
    if not superseded(deployment):
        return
    with step("checking whether an unfinished change was reverted", 10):
        try:
            preview = json.loads(pulumi(environment, "preview", "--json", "--stack", stack, *config))
        except ToolError:
            return
        exported = json.loads(pulumi(environment, "stack", "export", "--stack", stack))
        if restore(exported["deployment"], wanted_names(preview)):
            pulumi(environment, "stack", "import", "--stack", stack, stdin=json.dumps(exported))


def stacks_with_resources(directory: Path) -> list[str]:
    """Return the stacks in a state directory that have resources or pending operations."""
    return [file.stem for file in sorted((directory / "stacks" / PROJECT).glob("*.json")) if _holds(file)]


def _holds(file: Path) -> bool:
    """Return whether a checkpoint file has pending operations, or resources that exist outside the state."""
    try:
        checkpoint = json.loads(file.read_text())
    except FileNotFoundError:
        return False
    except json.JSONDecodeError:
        # It may have held resources.
        return True
    # A refused first run leaves only resources of these types.
    state_only = r"pulumi:|galera-swarm:|pulumi-python:dynamic/(pki|secrets|changes):"
    kinds = (resource.get("type", "") for resource in latest(checkpoint).get("resources") or ())
    return any(not re.match(state_only, kind) for kind in kinds) or bool(pending_operations(checkpoint))


def release_lock(directory: Path, stack: str) -> None:
    """Remove the locks of dead processes on this machine. Raises ToolError for a live one."""
    for lock in (directory / "locks").glob(f"**/{stack}/*.json"):
        try:
            holder = json.loads(lock.read_text())
        except FileNotFoundError, json.JSONDecodeError:
            continue
        pid = int(holder.get("pid", 0))
        if holder.get("hostname") != socket.gethostname():
            continue
        if _is_engine(pid):
            message = f"stack {stack} is being changed by process {pid} since {holder.get('timestamp')}"
            raise ToolError(message, f"wait for it, or stop it with: kill -INT {pid}")
        lock.unlink(missing_ok=True)
        print_message(f"released the lock that the killed process {pid} left on stack {stack}")


def end_orphans() -> None:
    """Stop the helper processes of this checkout's Pulumi that have outlived it."""
    orphans = list(_orphans())
    _signal(orphans, signal.SIGTERM)
    deadline = time.monotonic() + _ORPHAN_END_SECONDS
    pause = threading.Event()
    while any(_alive(pid) for pid in orphans):
        if time.monotonic() > deadline:
            _signal(orphans, signal.SIGKILL)
            break
        pause.wait(0.05)
    if orphans:
        print_message(f"stopped {len(orphans)} helper process(es) left by a killed Pulumi run")


def settle(stack: str, environment: Mapping[str, str]) -> None:
    """Remove the pending operations from a stack's state, and adopt the Docker objects that they created."""
    exported = json.loads(pulumi(environment, "stack", "export", "--stack", stack))
    deployment = exported["deployment"]
    deleted = deleted_already(deployment, is_gone)
    moved = dict.fromkeys([*deleted, *adopt(deployment, find_id)])
    pulumi(environment, "stack", "import", "--stack", stack, stdin=json.dumps(exported))
    if moved:
        targets = [word for urn in moved for word in ("--target", urn)]
        pulumi(environment, "refresh", "--stack", stack, "--yes", "--skip-preview", *targets)


def _orphans() -> Iterator[int]:
    """Yield the PIDs of this project's helpers that have no `pulumi` process among their ancestors."""
    if not sys.platform.startswith("linux"):
        return
    home = (f"{PROGRAM_VARIABLE}={ROOT}" if IS_OWN_PROGRAM else f"PULUMI_HOME={PULUMI_HOME}").encode()
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit() or int(entry.name) == os.getpid():
            continue
        try:
            command = (entry / "cmdline").read_bytes()
            if not any(helper in command for helper in _HELPERS):
                continue
            if home not in (entry / "environ").read_bytes().split(b"\0"):
                continue
        except OSError:
            continue
        if not any(_is_engine(pid) for pid in _ancestors(int(entry.name))):
            yield int(entry.name)


def _ancestors(pid: int) -> Iterator[int]:
    while pid > 1:
        try:
            status = Path(f"/proc/{pid}/stat").read_text()
        except OSError:
            return
        pid = int(status.rsplit(")", 1)[1].split()[1])
        yield pid


def _is_engine(pid: int) -> bool:
    comm = Path(f"/proc/{pid}/comm")
    if comm.exists():
        return comm.read_text().strip() == _ENGINE
    return not sys.platform.startswith("linux") and _alive(pid)


def _alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True
    return True


def _signal(pids: Sequence[int], number: signal.Signals) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)
