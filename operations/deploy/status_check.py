"""The status screen that ends `up`.

Most runs of `up` change nothing, so the status is collected while Pulumi runs. That result is used only if
Pulumi changed nothing and nothing was wrong; otherwise the status is collected again.
"""

import json
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import astuple
from typing import NamedTuple

from operations.deploy.processes import python, supervise
from tools.checkout import ROOT
from tools.terminal.device import device_of


class Verdict(NamedTuple):
    """The output of status/after_up.py. are_synced: all members are Synced in one cluster."""

    screen: str = ""
    are_synced: bool = False
    missing: Sequence[str] = ()


class StatusCheck:
    """A context that starts the early check, and ends it if its result was not needed."""

    def __init__(self, stack: str, environment: Mapping[str, str]) -> None:
        self._command = python("status.after_up", stack, json.dumps(astuple(device_of())))
        self._environment = dict(environment)

    def __enter__(self) -> "StatusCheck":
        self._early = subprocess.Popen(
            self._command,
            cwd=ROOT,
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        return self

    def __exit__(self, *_: object) -> None:
        with self._early:
            self._early.kill()

    def show(self, *, is_outdated: bool) -> Verdict:
        """Print the screen, and return the verdict."""
        verdict = Verdict()
        if not is_outdated:
            output, _ = self._early.communicate()
            if self._early.returncode == 0:
                verdict = Verdict(**json.loads(output.splitlines()[-1]))
        if not verdict.are_synced or verdict.missing:
            lines: list[str] = []
            has_failed = supervise(self._command, self._environment, lines.append)
            verdict = Verdict() if has_failed else Verdict(**json.loads(lines[-1]))
        print(verdict.screen, end="", flush=True)
        return verdict
