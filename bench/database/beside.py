"""What our members do beside their servers: how much it costs, and how it stands still for others."""

import os
import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from bench.idle import processor_seconds
from tests.e2e.galera_service.members import docker

SERVER = "mariadbd"
_TICKS = os.sysconf("SC_CLK_TCK")


def server_seconds(container: str) -> float:
    """Processor time of the database server in a container, since that began."""
    (server,) = (pid for pid, name in _processes(container) if name == SERVER)
    user, system = Path(f"/proc/{server}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / _TICKS


def beside_percent(containers: Sequence[str], seconds: float = 20.0) -> float:
    """Percent of a core that each does on average beside its server, while no client is there."""

    def spent() -> float:
        return sum(container_seconds(one) - server_seconds(one) for one in containers)

    begun, before = time.monotonic(), spent()
    time.sleep(seconds)
    return 100 * (spent() - before) / (time.monotonic() - begun) / len(containers)


@contextmanager
def standing_still(containers: Sequence[str]) -> Iterator[None]:
    """All but the database servers, which would fall apart."""
    stopped = beside_servers(containers)
    send(stopped, signal.SIGSTOP)
    try:
        yield
    finally:
        send(stopped, signal.SIGCONT)


def beside_servers(containers: Sequence[str]) -> list[int]:
    """All their processes but the database servers."""
    return [pid for one in containers for pid, name in _processes(one) if name != SERVER]


def send(pids: Sequence[int], which: signal.Signals) -> None:
    """To those that are still there."""
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, which)


def _processes(container: str) -> list[tuple[int, str]]:
    lines = docker("top", container, "-eo", "pid,comm").splitlines()[1:]
    return [(int(pid), name) for pid, name in (line.split(maxsplit=1) for line in lines)]


def container_seconds(container: str) -> float:
    """By whichever version of control groups the machine has."""
    read = "cat /sys/fs/cgroup/cpuacct/cpuacct.usage 2>/dev/null || cat /sys/fs/cgroup/cpu.stat"
    return processor_seconds(docker("exec", container, "sh", "-c", read))
