"""The status screen that ends `up`.

Most runs of `up` change nothing, so the status is collected while Pulumi runs. That result is used only if
Pulumi changed nothing and the members were healthy; otherwise the status is collected again.
"""

import shutil
import subprocess
import sys
from collections.abc import Mapping

from operations.deploy.processes import python, supervise
from tools.checkout import ROOT


class StatusCheck:
    """A context that starts the early check, and ends it if its result was not needed."""

    def __init__(self, stack: str, environment: Mapping[str, str]) -> None:
        self._command = python("status", "--members", "--stack", stack)
        self._environment = environment

    def __enter__(self) -> "StatusCheck":
        terminal = {"FORCE_COLOR": "1", "COLUMNS": str(shutil.get_terminal_size().columns)}
        self._early = subprocess.Popen(
            self._command,
            cwd=ROOT,
            env={**self._environment, **(terminal if sys.stdout.isatty() else {})},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        return self

    def __exit__(self, *_: object) -> None:
        with self._early:
            self._early.kill()

    def show(self, *, is_outdated: bool) -> bool:
        """Print the screen; returns whether all members are Synced in one cluster."""
        if not is_outdated:
            screen, _ = self._early.communicate()
            if self._early.returncode == 0:
                print(screen.decode(errors="replace"), end="", flush=True)
                return True
        return supervise(self._command, self._environment) == 0
