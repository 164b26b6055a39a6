"""Starts the image's programs, and finds their processes."""

import errno
import os
import shutil
import signal
import subprocess
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

from galera_swarm.services.supervisor.kernel import stat_fields
from galera_swarm.services.supervisor.priority import set_nice

#: Images older than the mariadb-* names have only the others.
SERVER, CLIENT = ("mariadbd", "mysqld"), ("mariadb", "mysql")
Command = Iterable[str | Path]


def find(*names: str) -> str:
    """Return the path of the first program that exists."""
    for path in filter(None, map(shutil.which, names)):
        return path
    raise FileNotFoundError(errno.ENOENT, f"this image has none of the programs {' '.join(names)}")


def start(command: Command, **options: Any) -> "subprocess.Popen[bytes]":
    """It gets the usual priority instead of the supervisor's, and inherits the lock on the volume."""
    own = os.getpriority(os.PRIO_PROCESS, 0)
    set_nice(0, max(own, 0))
    try:
        return subprocess.Popen([*command], close_fds=False, **{"stdin": subprocess.DEVNULL, **options})
    finally:
        set_nice(0, own)


def run(
    command: Command, stdin: bytes = b"", *, seconds: float | None = None, **options: Any
) -> tuple[int, str]:
    """Return the exit status and the output, by default with the errors. After `seconds`, it is killed."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with start(command, **pipes | options) as process:
        try:
            output = process.communicate(stdin, seconds)[0]
        except subprocess.TimeoutExpired:
            process.kill()
            output = process.communicate()[0]
    return exit_status(process), output.decode(errors="replace")


def output_of(command: Command) -> str:
    """Return what the program prints, without its warnings, and whatever its exit status."""
    return run(command, stderr=subprocess.DEVNULL)[1]


def exit_status(process: "subprocess.Popen[bytes]") -> int:
    """Wait for it. As in a shell, a signal gives 128 and its number."""
    status = process.wait()
    return status if status >= 0 else 128 - status


def parents() -> dict[int, int]:
    """Return the parent of each of the container's processes."""
    fields = {int(process.name): stat_fields(str(process)) for process in Path("/proc").glob("[0-9]*")}
    return {pid: int(each[1]) for pid, each in fields.items() if each}


def with_descendants(pids: Iterable[int], parent_of: dict[int, int]) -> list[int]:
    family = list(pids)
    for pid in family:
        family += (child for child, parent in parent_of.items() if parent == pid and child not in family)
    return family


def send(pids: Iterable[int], number: int) -> None:
    for pid in pids:
        with suppress(ProcessLookupError, PermissionError):
            os.kill(pid, number)


def kill_with_descendants(pids: Iterable[int]) -> None:
    send(with_descendants(pids, parents()), signal.SIGKILL)
