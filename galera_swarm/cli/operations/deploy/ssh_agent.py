"""Starts a temporary SSH agent for a command, so that the user enters a key's passphrase only once."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from galera_swarm.workstation.checkout import ROOT, stack_config
from galera_swarm.workstation.environment import agent_answers
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.stack_endpoint import key_files_of

_VARIABLE = "SSH_AUTH_SOCK"
_START_SECONDS = 10


@contextmanager
def unlocked_keys(stack: str) -> Iterator[None]:
    """Provide an SSH agent with the stack's encrypted keys for the block, through the environment.

    Raises ToolError.

    Nothing happens where the user has an agent, or cannot be prompted: the login then reports what is
    missing.
    """
    can_ask = (sys.stdin is not None and sys.stdin.isatty()) or os.environ.get("SSH_ASKPASS")
    locked = _locked(stack) if can_ask and not agent_answers(os.environ) else []
    if not locked:
        yield
        return
    with tempfile.TemporaryDirectory(prefix="galera-swarm-") as directory:
        socket = Path(directory) / "agent"
        # In a session of its own: after Ctrl-C Pulumi still needs it to finish its steps.
        agent = subprocess.Popen(
            ["ssh-agent", "-D", "-a", str(socket)], stdout=subprocess.DEVNULL, start_new_session=True
        )
        os.environ[_VARIABLE] = str(socket)
        try:
            _add(locked, agent)
            yield
        finally:
            del os.environ[_VARIABLE]
            agent.terminate()
            agent.wait()


def _locked(stack: str) -> list[str]:
    """Return the stack's key files that have a passphrase."""
    files = dict.fromkeys(str(ROOT / os.path.expanduser(path)) for path in key_files_of(stack_config(stack)))
    return [file for file in files if _has_passphrase(file)]


def _has_passphrase(file: str) -> bool:
    try:
        done = subprocess.run(["ssh-keygen", "-y", "-P", "", "-f", file], capture_output=True, check=False)
    except FileNotFoundError:
        return False
    return b"passphrase" in done.stderr


def _add(files: list[str], agent: subprocess.Popen[bytes]) -> None:
    deadline = time.monotonic() + _START_SECONDS
    while not agent_answers(os.environ) and agent.poll() is None and time.monotonic() < deadline:
        time.sleep(0.02)
    # Without a terminal ssh-add would read the passphrase from stdin, which may carry a SQL script.
    askpass = {} if sys.stdin.isatty() else {"SSH_ASKPASS_REQUIRE": "force"}
    if subprocess.run(["ssh-add", "-q", *files], env={**os.environ, **askpass}, check=False).returncode != 0:
        message = f"the SSH key {', '.join(files)} was not unlocked; nothing was changed"
        raise ToolError(message, "run the command again, and enter the key's passphrase")
