"""Compiles Pulumi and its plugins in the background, while setup or `up` installs everything else."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterable
from types import TracebackType

from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install.steps import Step
from galera_swarm.workstation.progress import print_message
from galera_swarm.workstation.terminal.device import device_of

_COMPILED = frozenset({"engine", "plugins"})
#: Pulumi installs the plugins, one of which runs in the virtual environment.
_ORDER = ("engine", "venv", "plugins")
_CLEANUP_SECONDS = 5


class BackgroundBuild:
    """Runs the pending steps that compile in a separate process.

    A context manager: if its block fails, the build is interrupted, and the next run reuses what is compiled.
    """

    def __init__(self, steps: Iterable[Step]) -> None:
        self._steps = list(steps)
        self.undone = {step.name for step in self._steps if not step.is_done()}
        self._process: subprocess.Popen[str] | None = None
        self._printer = threading.Thread()

    @property
    def is_busy(self) -> bool:
        """Return whether a background build was started."""
        return self._process is not None

    def others(self) -> list[Step]:
        """Return the steps that need no compiler."""
        return [step for step in self._steps if step.name not in _COMPILED]

    def __enter__(self) -> BackgroundBuild:
        if self.undone.intersection(_COMPILED):
            for step in self._steps:
                if step.name in self.undone:
                    step.needs()
            self._process = subprocess.Popen(
                _command([name for name in _ORDER if name in self.undone]),
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                process_group=0,
            )
            self._printer = threading.Thread(
                target=_print_lines, args=(self._process.stdout or (),), daemon=True
            )
            self._printer.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, _: object, __: TracebackType | None) -> None:
        if self._process is None or self._process.poll() is not None:
            return
        try:
            # On SIGINT, Go removes its partial output.
            os.killpg(self._process.pid, signal.SIGINT)
            self._process.wait(_CLEANUP_SECONDS)
        except subprocess.TimeoutExpired:
            # A background job of a script inherits SIGINT as ignored.
            os.killpg(self._process.pid, signal.SIGTERM)
            self._process.wait()

    def finish(self) -> None:
        """Wait for the build. Raises ToolError if it has failed; its output has shown why."""
        if self._process is None:
            return
        self._printer.join()
        if self._process.wait() != 0:
            message = "Pulumi or its plugins could not be installed; the output above says why"
            raise ToolError(message)


def _command(names: Iterable[str]) -> list[str]:
    only = [f"--only={name}" for name in names]
    return [sys.executable, "-m", "galera_swarm.workstation.setup", "--quiet", *only]


def _print_lines(lines: Iterable[str]) -> None:
    """Print whole lines, since other steps share the terminal and may be updating its last line."""
    for line in lines:
        print("\r\033[K" * device_of().can_redraw, end="")
        print_message(line.rstrip("\n"))
