"""Reports the progress of crash recovery, rollback, SST and shutdown. `work_rules.py` decides."""

import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor import work_rules as rules
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.work_rules import Process, Work


class WorkReport:
    """transfer_dir: where this flavor receives an SST. It is in the volume, whose disk may hang."""

    def __init__(self, state: State, transfer_dir: Path, proc: Path = Path("/proc")) -> None:
        self._state, self._transfer_dir, self._proc = state, transfer_dir, proc
        self._work = Work()

    def sample(self) -> None:
        """providers/galera/work.py parses the line in the log."""
        state, phase = self._state, self._state.observe().phase
        if not rules.is_awaited(phase, steps_down=state.steps_down):
            self._work = Work()
            return
        self._work, working = rules.progress(
            self._work, list(_workers(self._proc)), phase=phase, receives_sst=self._transfer_dir.is_dir()
        )
        for process in working:
            state.worked = int(time.time())
            say(
                f"{process.name} is working: {self._work.bytes_of[process.pid] >> 20} MiB read or written,"
                f" {process.ticks // 100} s of CPU [v1 working {state.name} {state.epoch}]"
            )


def _workers(proc: Path) -> Iterator[Process]:
    """Yield the container's servers and transfer programs."""
    for directory in sorted(proc.glob("[0-9]*")):
        with suppress(FileNotFoundError, ProcessLookupError):  # It has just ended.
            head, _, tail = (directory / "stat").read_text("ascii", "replace").rpartition(")")
            if (name := head.partition("(")[2]) in rules.SERVERS + rules.TRANSFER_PROGRAMS:
                user_time, system_time = map(int, tail.split()[11:13])
                io = _disk_io(directory)
                yield Process(
                    pid=int(directory.name),
                    name=name,
                    ticks=user_time + system_time,
                    read=int(io.get("read_bytes", 0)),
                    written=int(io.get("write_bytes", 0)),
                )


def _disk_io(directory: Path) -> dict[str, str]:
    """Only a process's own user may read these counters, and a kernel may be built without them."""
    try:
        return dict(line.split(": ") for line in (directory / "io").read_text("ascii").splitlines())
    except (PermissionError, FileNotFoundError):
        return {}
