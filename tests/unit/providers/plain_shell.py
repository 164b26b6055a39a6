"""Runs a server's command in this machine's shell, with fake programs on the PATH."""

import os
import subprocess
from pathlib import Path

from providers.ssh import Completed


def run_here(programs: Path, command: str, *, stdin: str | None, timeout_seconds: float) -> Completed:
    """Run a command as a session's `run` would. The fakes in `programs` come before the real ones.

    Programs start sooner in the C locale, since they load nothing for it.
    """
    done = subprocess.run(
        ["/bin/sh", "-c", command],
        input=stdin or "",
        capture_output=True,
        text=True,
        timeout=timeout_seconds,
        env={**os.environ, "PATH": f"{programs}:{os.environ['PATH']}", "LC_ALL": "C"},
        check=False,
    )
    return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)
