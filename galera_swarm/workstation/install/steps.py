"""Runs the steps that install a project's tools, for `setup` and `up`; each only if its inputs changed."""

import fcntl
import hashlib
import os
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TextIO

from galera_swarm.workstation.checkout import LOGS, STAMPS, TOOLS
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.progress import print_step, step

_TAIL_LINES = 25


@dataclass(frozen=True, kw_only=True)
class Step:
    """One thing that setup provides.

    `key` identifies its inputs; while the recorded key matches and `present` holds, nothing is done. `needs`
    raises ToolError if a prerequisite of `run` is missing; it is called before any step runs, so that setup
    fails early. `run` does the work and returns a short description of how.
    """

    name: str
    what: str
    usual_seconds: float
    key: Callable[[], str]
    present: Callable[[], bool]
    run: Callable[[], str]
    needs: Callable[[], None] = lambda: None

    def is_done(self) -> bool:
        """Return whether there is nothing to do."""
        stamp = STAMPS / self.name
        return stamp.exists() and stamp.read_text() == self.key() and self.present()


def perform(steps: Iterable[Step]) -> int:
    """Run the pending steps, each under a lock against other setups; returns how many had to run."""
    undone = [item for item in steps if not item.is_done()]
    for item in undone:
        item.needs()
    count = 0
    for item in undone:
        try:
            count += _perform(item)
        except OSError as exc:
            message = f"{item.what} cannot be set up: {exc}"
            raise ToolError(message) from exc
    return count


def _perform(item: Step) -> bool:
    """Run one step, unless another setup has done it meanwhile. Returns whether it ran."""
    with _step_lock(item):
        if item.is_done():
            return False
        with step(item.what, item.usual_seconds):
            how = item.run()
        if not item.present():
            message = f"{item.what} succeeded, but its files are missing"
            raise ToolError(message)
        print_step(f"  {how}")
        STAMPS.mkdir(parents=True, exist_ok=True)
        (STAMPS / item.name).write_text(item.key())
    return True


def fingerprint(*parts: str | Path) -> str:
    """Return a hash over texts and the contents of files, in order."""
    digest = hashlib.sha256()
    for part in parts:
        content = part.read_bytes() if isinstance(part, Path) else part.encode()
        digest.update(len(content).to_bytes(8, "big"))
        digest.update(content)
    return digest.hexdigest()


def logged(name: str, *command: str, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> None:
    """Run a command with its output in `.tools/logs/<name>.log`. Raises ToolError with the end of that log
    when it fails."""
    LOGS.mkdir(parents=True, exist_ok=True)
    log = LOGS / f"{name}.log"
    with log.open("a") as sink:
        sink.write(f"\n$ {' '.join(command)}\n")
        sink.flush()
        environment = None if env is None else {**os.environ, **env}
        try:
            done = subprocess.run(
                command,
                cwd=cwd,
                env=environment,
                stdout=sink,
                stderr=sink,
                stdin=subprocess.DEVNULL,
                check=False,
            )
        except FileNotFoundError as exc:
            message = f"{command[0]} is not installed"
            raise ToolError(message) from exc
    if done.returncode != 0:
        tail = "\n".join(log.read_text(errors="replace").splitlines()[-_TAIL_LINES:])
        message = (
            f"`{' '.join(command[:4])} …` failed with status {done.returncode}; the end of {log}:\n{tail}"
        )
        raise ToolError(message)


@contextmanager
def _step_lock(item: Step) -> Iterator[None]:
    TOOLS.mkdir(exist_ok=True)
    with (TOOLS / f"{item.name}.lock").open("a+") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            _await(item, lock)
        lock.truncate(0)
        lock.write(str(os.getpid()))
        lock.flush()
        yield


def _await(item: Step, lock: TextIO) -> None:
    lock.seek(0)
    if lock.read() == str(os.getppid()):
        # The parent process holds the lock, and shows its own progress.
        fcntl.flock(lock, fcntl.LOCK_EX)
        return
    with step(f"{item.what}: waiting for another setup that is installing it"):
        fcntl.flock(lock, fcntl.LOCK_EX)
