"""Implements `galera-swarm rotate-key`, which replaces the servers' SSH key without ever losing access.

The new key is authorized on every server with the old one, and tested, before it replaces the old key file.
The old key stays authorized until the state records the new one, because Pulumi deletes resources with the
recorded key. An interrupted run resumes: the files beside the key show how far it got.
"""

import dataclasses
import os
import shlex
import subprocess
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from components.ssh_key import GENERATED, generate
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.lifecycle.up import bring_up, incomplete_last, refuse_old_members
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_message

_SECONDS = 80

# Both read the public key from stdin and replace authorized_keys whole; the body of a key identifies it.
ADMIT = r"""
set -eu
umask 077
read -r line
file=$HOME/.ssh/authorized_keys
mkdir -p "$HOME/.ssh"
touch "$file"
body=$(printf '%s' "$line" | cut -d ' ' -f 2)
if ! grep -qF -- "$body" "$file"; then
    { grep . "$file" || :; printf '%s\n' "$line"; } >"$file.galera-swarm"
    mv -f "$file.galera-swarm" "$file"
fi
"""
RETIRE = r"""
set -eu
umask 077
read -r line
file=$HOME/.ssh/authorized_keys
body=$(printf '%s' "$line" | cut -d ' ' -f 2)
if grep -qF -- "$body" "$file"; then
    { grep -vF -- "$body" "$file" || :; } >"$file.galera-swarm"
    mv -f "$file.galera-swarm" "$file"
fi
"""


class RunScript(Protocol):
    """Runs a shell script on a server, with one private key and nothing else. Raises ToolError."""

    def __call__(self, host: Host, key: Path, script: str, stdin: str) -> None: ...


@dataclass(frozen=True)
class KeyFiles:
    """The stack's private key file and, during a rotation, the next and the previous key."""

    current: Path

    @property
    def next_key(self) -> Path:
        return self.current.with_name(f"{self.current.name}.next")

    @property
    def previous_key(self) -> Path:
        return self.current.with_name(f"{self.current.name}.previous")


def rotate_key(stack: DeployedStack) -> None:
    """Rotate the SSH key of a running stack. Raises ToolError."""
    outputs = stack.outputs()
    key_file = outputs["access"].get("keyFile")
    if not key_file:
        message = f"stack {stack.name} logs in to existing servers with your own keys, and has none to rotate"
        raise ToolError(message, "authorize the new key on the servers, change keyFile, then galera-swarm up")
    refuse_old_members(stack.resources())
    servers = list(hosts(outputs).values())
    files, comment = KeyFiles(ROOT / key_file), f"galera-swarm-{stack.name}"
    with incomplete_last(bring_up) as deploy:
        rotate(files, servers, comment=comment, settle=lambda: deploy(stack.name), run_script=run_over_ssh)


def rotate(
    files: KeyFiles,
    servers: Sequence[Host],
    *,
    comment: str,
    settle: Callable[[], object],
    run_script: RunScript,
) -> None:
    """Exchange the key, or go on where a killed run stopped.

    settle: brings the stack up with the key that is in `files.current`. Raises ToolError.
    """
    if not files.previous_key.exists():
        generate(files.next_key)
        new_public = public_key_of(files.next_key).replace(GENERATED, comment)
        for host in servers:
            run_script(host, files.current, ADMIT, new_public)
            run_script(host, files.next_key, "exit 0", "")
            print_message(f"  {host.name}: added the new SSH key")
        os.link(files.current, files.previous_key)
    if files.next_key.exists():
        files.next_key.replace(files.current)
    settle()
    old_public = public_key_of(files.previous_key)
    for host in servers:
        run_script(host, files.current, RETIRE, old_public)
        print_message(f"  {host.name}: removed the old SSH key")
    files.previous_key.unlink()


def public_key_of(private: Path) -> str:
    """Return the public line of a private key. Raises ToolError."""
    done = subprocess.run(
        ["ssh-keygen", "-y", "-f", str(private)], capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        message = f"{private} is not a usable private SSH key: {done.stderr.strip()}"
        raise ToolError(message)
    return done.stdout.strip()


def run_over_ssh(host: Host, key: Path, script: str, stdin: str) -> None:
    """Implement `RunScript` with the OpenSSH client."""
    with dataclasses.replace(host, login=dataclasses.replace(host.login, key_file=str(key))).openssh(
        f"sh -c {shlex.quote(script)}"
    ) as command:
        try:
            done = subprocess.run(
                command, input=stdin + "\n", capture_output=True, text=True, timeout=_SECONDS, check=False
            )
        except subprocess.TimeoutExpired as exc:
            raise _unreachable(host, f"no answer within {_SECONDS} s") from exc
    if done.returncode != 0:
        raise _unreachable(host, done.stderr.strip().rpartition("\n")[2] or f"status {done.returncode}")


def _unreachable(host: Host, why: str) -> ToolError:
    return ToolError(
        f"{host.name} ({host.login.address}): {why}; every server must be reachable during a key rotation."
        " The project's key still works on all servers. Bring the server back, or remove it from the stack"
    )
