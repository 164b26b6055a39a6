"""Collects and prints the status screen that ends `up`, by running status/after_up.py in a child process.

Most runs of `up` change nothing, so the status is collected while Pulumi runs. That result is used only if
Pulumi changed nothing and nothing was wrong; otherwise the status is collected again.
From the first change on, status/during_up.py also says when writes fail.
"""

import json
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import astuple
from typing import NamedTuple

from galera_swarm.cli.operations.deploy.processes import python, supervise
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.device import device_of

_UNKNOWN = "\nIt is unknown whether a database accepts writes: the stack has no status."


class Verdict(NamedTuple):
    """The JSON output of the child process.

    screen: the text to print. are_synced: all members are Synced in one cluster.
    missing: what keeps the stack from being as declared.
    ending, after_error: the last lines in a terminal, after a success and after a failure.
    """

    screen: str = ""
    are_synced: bool = False
    missing: Sequence[str] = ()
    ending: str = ""
    after_error: str = ""


class StatusCheck:
    """A context manager that starts collecting the status early, and kills that process at its end.

    In a terminal, it adds the state of the database as a note to a ToolError that the block raises.
    """

    def __init__(self, stack: str, environment: Mapping[str, str]) -> None:
        self._command = python("galera_swarm.cli.status.after_up", stack, json.dumps(astuple(device_of())))
        self._watching = python("galera_swarm.cli.status.during_up", stack)
        self._watcher: subprocess.Popen[bytes] | None = None
        self._environment = dict(environment)
        self._shown: Verdict | None = None

    def __enter__(self) -> StatusCheck:
        self._early = subprocess.Popen(
            self._command,
            cwd=ROOT,
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        self._stop_watching()
        with self._early:
            self._early.kill()
        if isinstance(error, ToolError) and device_of().is_terminal:
            verdict = self._shown or self._ask("--now", stderr=subprocess.DEVNULL)
            error.add_note(verdict.after_error or _UNKNOWN)

    def watch(self) -> None:
        """Report failing writes from now until `show`. Further calls do nothing."""
        # Ctrl-C must not reach the child. It ends with its stdin if this process is killed.
        self._watcher = self._watcher or subprocess.Popen(
            self._watching,
            cwd=ROOT,
            env=self._environment,
            stdin=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )

    def _stop_watching(self) -> None:
        if self._watcher:
            with self._watcher:
                self._watcher.kill()

    def show(self, *, is_outdated: bool) -> Verdict:
        """Print the screen, and return the verdict. `is_outdated`: the run has changed the stack."""
        self._stop_watching()
        verdict = Verdict()
        if not is_outdated:
            output, _ = self._early.communicate()
            if self._early.returncode == 0:
                verdict = Verdict(**json.loads(output.splitlines()[-1]))
        if not verdict.are_synced or verdict.missing:
            verdict = self._ask()
        print(verdict.screen, end="", flush=True)
        self._shown = verdict
        return verdict

    def _ask(self, *options: str, stderr: int | None = None) -> Verdict:
        """Collect the status again; returns an empty verdict if that fails."""
        lines: list[str] = []
        has_failed = supervise([*self._command, *options], self._environment, lines.append, stderr=stderr)
        return Verdict() if has_failed else Verdict(**json.loads(lines[-1]))
