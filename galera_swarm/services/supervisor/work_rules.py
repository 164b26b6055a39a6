"""Decides from the kernel's counters whether a member that answers no SQL makes progress.

Crash recovery, rollback, SST and shutdown take as long as the data is large. So commands and `kill_when_idle`
(lifecycle/server_process.py) wait for signs of progress, in place of fixed timeouts.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

SAMPLE_SECONDS = 10
SERVERS = ("mariadbd", "mysqld")
TRANSFER_PROGRAMS = ("mariadb-backup", "mariabackup", "xtrabackup", "mbstream", "xbstream")
#: Another MiB of disk I/O is progress, however many samples it takes.
_LEAST_BYTES = 1 << 20
#: So is 3 % of a core, but alone for only ten minutes, since a hung thread may spin.
_LEAST_TICKS, _CPU_ONLY_SAMPLES = 30, 60


@dataclass(frozen=True, kw_only=True)
class Process:
    """ticks: its CPU time, in hundredths of a second. read, written: its disk I/O, in bytes."""

    pid: int
    name: str
    ticks: int
    read: int
    written: int


@dataclass(frozen=True)
class Work:
    """What the samples so far have shown.

    bytes_of: by PID, the disk I/O when it last counted as progress, or else at the first sample.
    ticks_of: by PID, the CPU time at the last sample.
    cpu_only_samples: those that showed CPU time since the last one that showed I/O.
    """

    bytes_of: Mapping[int, int] = field(default_factory=dict)
    ticks_of: Mapping[int, int] = field(default_factory=dict)
    cpu_only_samples: int = 0


def is_awaited(phase: str, *, steps_down: bool) -> bool:
    """Serving clients is no progress, nor is repeating a failed start. steps_down: the server is stopping."""
    return phase != "failed" and (steps_down or phase not in ("primary", "nonprimary"))


def progress(
    before: Work, processes: Sequence[Process], *, phase: str, receives_sst: bool
) -> tuple[Work, list[Process]]:
    """Return the new state, and the processes that have made progress."""
    bytes_of, ticks_of, cpu_only = dict(before.bytes_of), dict(before.ticks_of), before.cpu_only_samples
    working = []
    for process in processes:
        # A joiner caches write sets even if its transfer hangs.
        is_server = process.name in SERVERS
        if is_server and receives_sst:
            continue
        moved = process.read + (0 if is_server and phase == "joining" else process.written)
        if moved - bytes_of.setdefault(process.pid, moved) >= _LEAST_BYTES:
            bytes_of[process.pid], cpu_only = moved, 0
            working.append(process)
        elif process.ticks - ticks_of.get(process.pid, process.ticks) >= _LEAST_TICKS:
            cpu_only += 1
            if cpu_only <= _CPU_ONLY_SAMPLES:
                working.append(process)
        ticks_of[process.pid] = process.ticks
    return Work(bytes_of, ticks_of, cpu_only), working
