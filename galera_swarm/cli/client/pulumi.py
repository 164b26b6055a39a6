"""Runs short Pulumi commands and returns their output. Long runs are in operations/deploy/engine_run.py."""

import subprocess
from collections.abc import Mapping

from galera_swarm.workstation.checkout import IS_OWN_PROGRAM, ROOT
from galera_swarm.workstation.errors import ToolError


def pulumi(environment: Mapping[str, str], *words: str, stdin: str | None = None) -> str:
    """Return the output of `pulumi WORDS`. Raises ToolError with Pulumi's message when it fails."""
    try:
        done = subprocess.run(
            ["pulumi", "--non-interactive", "--color", "never", *words],
            cwd=ROOT,
            env=dict(environment),
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
    except FileNotFoundError as exc:
        message = "pulumi is not installed in this project yet"
        raise ToolError(message, "put pulumi on PATH" if IS_OWN_PROGRAM else "galera-swarm setup") from exc
    if done.returncode != 0:
        message = f"`pulumi {' '.join(words[:2])}` failed: {done.stderr.strip() or done.stdout.strip()}"
        raise ToolError(message)
    return done.stdout
