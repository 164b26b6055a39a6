"""Runs `docker` for the sandbox with a timeout, and turns failures into one-line errors."""

import json
import os
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from galera_swarm.sandbox.nodes.errors import DockerError

QUICK_SECONDS = 60.0
"""The timeout for commands that normally return at once, with a margin for a busy machine."""
_HELP_TRAILERS = ("See 'docker", "Run 'docker", "Usage:")
"""What follows the error in a client's output. Docker 28 changed the wording."""


@dataclass(frozen=True)
class Docker:
    """This machine's Docker daemon, through the `docker` command on the PATH."""

    program: str = "docker"

    def run(
        self,
        *arguments: str,
        purpose: str,
        stdin: bytes | None = None,
        timeout_seconds: float = QUICK_SECONDS,
        environment: Mapping[str, str] | None = None,
    ) -> str:
        """Run `docker <arguments>` and return its output.

        Raises DockerError with `purpose` ("start server 7") and Docker's last error line.
        """
        completed = self.attempt(
            *arguments,
            purpose=purpose,
            stdin=stdin,
            timeout_seconds=timeout_seconds,
            environment=environment,
        )
        if completed.returncode != 0:
            message = f"Cannot {purpose}: {last_line(completed.stderr)}"
            raise DockerError(message)
        return completed.stdout.decode(errors="replace")

    def attempt(
        self,
        *arguments: str,
        purpose: str,
        stdin: bytes | None = None,
        timeout_seconds: float = QUICK_SECONDS,
        environment: Mapping[str, str] | None = None,
    ) -> subprocess.CompletedProcess[bytes]:
        """Run `docker <arguments>` and return how it ended, also when that was a failure."""
        source: dict[str, Any] = {"input": stdin} if stdin is not None else {"stdin": subprocess.DEVNULL}
        try:
            return subprocess.run(
                [self.program, *arguments],
                capture_output=True,
                check=False,
                timeout=timeout_seconds,
                env=os.environ | {"DOCKER_CLI_HINTS": "false"} | dict(environment or {}),
                **source,
            )
        except FileNotFoundError as exc:
            message = f"Cannot {purpose}: there is no docker command; install it with 'galera-swarm setup'."
            raise DockerError(message) from exc
        except subprocess.TimeoutExpired as exc:
            message = (
                f"Cannot {purpose}: 'docker {arguments[0]}' did not finish within {timeout_seconds:.0f} s;"
                " check the Docker daemon's log."
            )
            raise DockerError(message) from exc

    def inspect(self, kind: str, name: str) -> dict[str, Any] | None:
        """Return the `inspect` record of a container, network, volume or image; None if it does not exist."""
        purpose = f"inspect the {kind} {name}"
        completed = self.attempt(kind, "inspect", name, purpose=purpose)
        if completed.returncode == 0:
            record: dict[str, Any] = json.loads(completed.stdout)[0]
            return record
        text = last_line(completed.stderr)
        if "no such" in text.lower() or "not found" in text.lower():
            return None
        message = f"Cannot {purpose}: {text}"
        raise DockerError(message)

    def listed(self, *arguments: str, purpose: str) -> list[str]:
        """Return the output's lines, without empty ones."""
        return [line for line in self.run(*arguments, purpose=purpose).splitlines() if line]


def last_line(output: Sequence[int] | bytes) -> str:
    """Return the last meaningful line, without Docker's usual prefixes."""
    lines = [line.strip() for line in bytes(output).decode(errors="replace").splitlines() if line.strip()]
    lines = [line for line in lines if not line.startswith(_HELP_TRAILERS)]
    text = lines[-1] if lines else "docker printed nothing"
    return text.removeprefix("Error response from daemon: ").removeprefix("Error: ")
