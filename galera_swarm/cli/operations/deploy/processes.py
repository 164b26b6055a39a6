"""Runs Pulumi and other long commands in the foreground, so that a signal never leaves them unattended."""

import signal
import subprocess
from collections.abc import Callable, Mapping
from types import FrameType
from typing import IO

from galera_swarm.workstation.checkout import IS_OWN_PROGRAM, ROOT, VENV


def python(module: str, *words: str) -> list[str]:
    """Return the command line that runs a module in the project's virtual environment."""
    # With -P, a user's module in the working directory hides none that ours import.
    return [str(VENV / "bin" / "python"), *["-P"] * IS_OWN_PROGRAM, "-m", module, *words]


def supervise(
    command: list[str],
    environment: Mapping[str, str],
    read: Callable[[str], object] | None = None,
    *,
    stderr: IO[str] | int | None = None,
) -> int:
    """Run a command to its end and return its exit status. `read` gets the lines of its output.

    The terminal sends Ctrl-C to the command too, so this process only has to survive it. SIGTERM reaches this
    process alone, and is passed on as SIGINT.
    """
    process = subprocess.Popen(
        command,
        cwd=ROOT,
        env=dict(environment),
        stdout=subprocess.PIPE if read else None,
        stderr=stderr,
        encoding="utf-8",
        errors="replace",
    )

    def pass_on(_number: int, _frame: FrameType | None) -> None:
        process.send_signal(signal.SIGINT)

    before = {
        signal.SIGINT: signal.signal(signal.SIGINT, lambda *_: None),
        signal.SIGTERM: signal.signal(signal.SIGTERM, pass_on),
    }
    try:
        with process:
            for line in process.stdout or ():
                if read:
                    read(line)
        return process.returncode
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
