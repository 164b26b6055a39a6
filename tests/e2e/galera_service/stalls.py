"""Ways to make a member stop applying, and the health status that a load balancer would get."""

import contextlib
import ctypes
import http.client
import os
import threading
from collections.abc import Iterator
from pathlib import Path

from tests.e2e.galera_service.members import Members, docker, eventually

_SEIZE, _INTERRUPT = 0x4206, 0x4207
_ALL_CHILDREN = 0x40000000


def health(address: str, path: str = "/") -> int:
    """Return the status that a health check gets; 0 if there is none in time."""
    with contextlib.closing(http.client.HTTPConnection(address, 9200, timeout=3)) as check:
        try:
            check.request("GET", path)
            return check.getresponse().status
        except OSError, http.client.HTTPException:
            return 0


@contextlib.contextmanager
def frozen_appliers(members: Members, n: int) -> Iterator[None]:
    """Stops the applier threads as a debugger does, until their server is killed; its other threads run."""
    asked = "SELECT tid FROM information_schema.processlist WHERE user = 'system user'"
    inside = {str(row[0]) for row in members.sql(n, asked)}
    listed = docker("top", members.name(n), "-o", "pid,comm").splitlines()
    server = next(line.split()[0] for line in listed if line.endswith("mariadbd"))
    threads = [
        int(task.name) for task in Path(f"/proc/{server}/task").iterdir() if _id_inside(task) in inside
    ]
    ptrace = ctypes.CDLL(None).ptrace
    refused: list[int] = []
    held: list[int] = []

    def hold() -> None:
        for thread in threads:
            failed = ptrace(_SEIZE, thread, None, None) or ptrace(_INTERRUPT, thread, None, None)
            (refused if failed else held).append(thread)
        for thread in held:  # a traced thread is gone only when its tracer has seen its end
            while os.WIFSTOPPED(os.waitpid(thread, _ALL_CHILDREN)[1]):
                pass

    threading.Thread(target=hold, daemon=True).start()
    eventually("the threads are stopped", lambda: len(held) + len(refused) == len(threads))
    assert held, "no applier was found"
    assert not refused, "this machine does not allow ptrace"
    yield


def _id_inside(task: Path) -> str:
    with contextlib.suppress(OSError):
        for line in (task / "status").read_text().splitlines():
            if line.startswith("NSpid:"):
                return line.split()[-1]
    return ""
