"""Runs the jobs that the operator starts in a backup agent, so that they outlast a lost connection.

A job's directory holds `words` (its arguments), `pid`, `out` (its output), `alive` (locked while it runs)
and, once it has ended, `status`.
"""

import fcntl
import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.waiting import wait_for

from .config import Config, read_config
from .system import is_locked, locked, note, remove, text_of

_DO = Path(__file__).parents[1] / "do"


def main() -> int:
    """Run `do start`, `do stop` or `do look`."""
    verb, name, *words = sys.argv[1:]
    job = job_directory(read_config(os.environ), name)
    if verb == "start":
        start(job, words)
    elif verb == "stop":
        _signal(job, signal.SIGINT)  # so that it releases its claims
    else:
        sys.stdout.buffer.write(read_output(job, int(words[0])))
    return 0


def job_directory(config: Config, name: str) -> Path:
    """Return the directory of a job. It is in memory, so that a job can report a full disk."""
    return config.run_dir.with_name("galera-swarm-jobs") / name


def start(job: Path, words: Sequence[str]) -> None:
    """Starts a job, unless it already runs with these arguments. A run with other arguments is killed."""
    job.parent.mkdir(exist_ok=True)
    with locked(job.with_suffix(".lock")):
        if _is_running(job):
            if text_of(job / "words") == " ".join(words):
                return
            _signal(job, signal.SIGKILL)
            wait_for(lambda: not _is_running(job), 30)
        remove(job)
        job.mkdir()
        note(job / "words", " ".join(words))
        # The job inherits the locked file as its stdin, so the lock lasts exactly as long as the job.
        with (job / "out").open("w") as out, (job / "alive").open("w+") as alive:
            fcntl.flock(alive, fcntl.LOCK_EX)
            process = subprocess.Popen(
                [_DO, "run", job.name, *words], stdin=alive, stdout=out, stderr=out, start_new_session=True
            )
        note(job / "pid", str(process.pid))


def _signal(job: Path, number: int) -> None:
    if _is_running(job):
        with suppress(ProcessLookupError):
            os.killpg(int(text_of(job / "pid")), number)


def _is_running(job: Path) -> bool:
    return is_locked(job / "alive") and not (job / "status").exists()


def read_output(job: Path, start: int) -> bytes:
    """Return a line with `running`, `lost` or the exit status, then the output from byte `start` (from 1)."""
    state = "running" if _is_running(job) else text_of(job / "status") or "lost"
    output = (job / "out").read_bytes()[start - 1 :] if (job / "out").exists() else b""
    return f"{state}\n".encode() + output
