"""Measures how long the server has waited for a disk that completes nothing.

Such a disk soon blocks the server's status queries too, so only the kernel's counters can show it: a thread
does not wake up, and no write completes.
"""

from collections.abc import Callable

from galera_swarm.services.supervisor import counters
from galera_swarm.services.supervisor.kernel import Kernel

#: A disk that needs this long for a request is spared, and writes still resume within 15 s.
_SPARED_SECONDS = 6
#: A longer gap between two readings counts as this much, so that a frozen machine does not use the time up.
_LONGEST_GAP = 2


class DiskWait:
    """threads: those that have waited since the same reading. seconds: from that one to the latest."""

    def __init__(self, kernel: Kernel, clock: Callable[[], float]) -> None:
        self._kernel, self._clock = kernel, clock
        self.threads: dict[int, counters.Thread] = {}
        self.seconds = self._read_at = 0.0
        self._writes = 0

    def read(self, pid: int) -> bool:
        """Return whether the wait of the previous reading goes on."""
        waiting = counters.waiting_for_disk(self._kernel.threads(pid))
        still, now = counters.still_waiting(self.threads, waiting), self._clock()
        writes = self._kernel.disk().writes if waiting else 0
        goes_on = bool(still) and writes == self._writes
        self.threads = still if goes_on else waiting
        self.seconds = self.seconds + min(now - self._read_at, _LONGEST_GAP) if goes_on else 0
        self._read_at, self._writes = now, writes
        return goes_on

    @property
    def is_hung(self) -> bool:
        return self.seconds > _SPARED_SECONDS
