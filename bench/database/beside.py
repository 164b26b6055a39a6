"""A member's processes other than its server: their CPU time, and pausing them while others are measured."""

import os
import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from bench import cgroup
from tests.e2e.galera_service.members import docker

SERVER = "mariadbd"
_TICKS = os.sysconf("SC_CLK_TCK")


def server_seconds(container: str) -> float:
    """Return the CPU time of the database server in a container, since its start."""
    (server,) = (pid for pid, name in _processes(container) if name == SERVER)
    # utime and stime, counted from the field after the program's name.
    user, system = Path(f"/proc/{server}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / _TICKS


def helper_cpu_percent(containers: Sequence[str], seconds: float = 20.0) -> float:
    """Return the mean CPU use of each container apart from its server, in percent of a core,
    without clients.
    """

    def spent() -> float:
        return sum(container_seconds(container) - server_seconds(container) for container in containers)

    begun, before = time.monotonic(), spent()
    time.sleep(seconds)
    return 100 * (spent() - before) / (time.monotonic() - begun) / len(containers)


@contextmanager
def helpers_paused(containers: Sequence[str]) -> Iterator[None]:
    """Pauses all processes but the database servers, whose cluster would break up."""
    stopped = helper_pids(containers)
    send(stopped, signal.SIGSTOP)
    try:
        yield
    finally:
        send(stopped, signal.SIGCONT)


def helper_pids(containers: Sequence[str]) -> list[int]:
    """Return the containers' processes other than the database servers."""
    return [pid for container in containers for pid, name in _processes(container) if name != SERVER]


def send(pids: Sequence[int], which: signal.Signals) -> None:
    """Signals the processes that still exist."""
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, which)


def _processes(container: str) -> list[tuple[int, str]]:
    lines = docker("top", container, "-eo", "pid,comm").splitlines()[1:]
    return [(int(pid), name) for pid, name in (line.split(maxsplit=1) for line in lines)]


def container_seconds(container: str) -> float:
    """Return a container's CPU time."""
    return cgroup.processor_seconds(docker("exec", container, "sh", "-c", cgroup.read_command(cgroup.CPU)))
