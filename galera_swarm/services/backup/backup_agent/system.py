"""Helpers for the backup agent's container: its log, small files, locks and the image's programs."""

import fcntl
import functools
import os
import re
import secrets
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .errors import BackupError, last_errors

_AS_MEMBER = Path(__file__).parents[1] / "as-member"


def log_line(text: str) -> None:
    """Prints one line to the container's log, or to a job's output."""
    print(f"galera-swarm: {text}", flush=True)


def now() -> int:
    """Return the seconds since the epoch."""
    return int(time.time())


def new_id() -> str:
    """Return eight random hex digits."""
    return secrets.token_hex(4)


def text_of(path: Path) -> str:
    """Return a file's text without the white space around it; empty if there is no such file."""
    try:
        return path.read_text(errors="replace").strip()
    except (FileNotFoundError, NotADirectoryError):
        return ""


def note(path: Path, text: str, *, durably: bool = False) -> None:
    """Replaces a small file atomically, since other processes read it concurrently."""
    draft = path.with_name(f"{path.name}.{new_id()}")
    try:
        with draft.open("w") as file:
            file.write(text + "\n")
            file.flush()
            if durably:
                os.fsync(file.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
    if durably:
        sync_directory(path.parent)


def sync_directory(path: Path) -> None:
    """Makes the creation and removal of its entries durable."""
    directory = os.open(path, os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def write_private(path: Path, text: str) -> None:
    """Writes a file with a password, readable only by the server's user."""
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        file.write(text)
    shutil.chown(path, "mysql")


def remove(*paths: Path) -> None:
    """Removes files or trees in this order, if they exist."""
    for path in paths:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path, ignore_errors=True)
        else:
            path.unlink(missing_ok=True)


def remove_if_empty(directory: Path) -> None:
    """Removes the directory unless it has content."""
    with suppress(OSError):
        directory.rmdir()


@contextmanager
def locked(path: Path, *, wait: bool = True) -> Iterator[bool]:
    """Takes a file lock for the block, and yields whether it succeeded."""
    with path.open("a") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        except BlockingIOError:
            yield False
        else:
            yield True


def is_locked(path: Path) -> bool:
    """Return whether somebody holds that lock."""
    try:
        with path.open() as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except (FileNotFoundError, NotADirectoryError):
        pass
    return False


def widen(pipe: int) -> None:
    """Enlarges a pipe. With the default 64 KiB, the programs at its ends mostly wake each other."""
    if sys.platform == "linux":  # `backup-copy` imports this module on the workstation
        with suppress(OSError):
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 1 << 20)


def cores() -> int:
    """Return the number of cores that this process may use."""
    if sys.platform == "linux":
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


def bytes_read(pid: int) -> int:
    """Return the bytes that a process has read so far, from files, pipes and sockets."""
    with suppress(OSError):
        if match := re.search(r"rchar: (\d+)", text_of(Path(f"/proc/{pid}/io"))):
            return int(match[1])
    return 0


def output_of(*command: str | Path) -> str:
    """Return what a program prints. Raises BackupError if it fails."""
    done = subprocess.run(command, capture_output=True, text=True, errors="surrogateescape", check=False)
    if done.returncode:
        message = f"{Path(command[0]).name} failed: {last_errors(done.stderr or done.stdout)}"
        raise BackupError(message)
    return done.stdout


def as_member(wanted: str) -> str:
    """Return what services/supervisor/for_agents.py prints."""
    return output_of(_AS_MEMBER, wanted)


@functools.cache
def server_version() -> str:
    """Return the image's server version, such as `10.11.14`."""
    match = re.search(r" Ver ([0-9.]+)", output_of("mariadbd", "--no-defaults", "--version"))
    return match[1] if match else ""


def killed_for_memory(program: str, memory_mb: int) -> BackupError:
    """Return the error for a program that ended by SIGKILL."""
    return BackupError(
        f"{program} was killed, most likely for lack of memory: raise backup.memoryMb (now {memory_mb})"
    )
