"""Reads the kernel's figures about memory, in KiB. None of these files can wait for a disk."""

import os
import re
from contextlib import suppress
from dataclasses import dataclass

from galera_swarm.services.supervisor.kernel import read, stat_fields
from galera_swarm.services.supervisor.memory_budget import reserve_mb
from galera_swarm.services.supervisor.memory_rules import MIB, Faults, Memory


def _numbers(path: str, *names: bytes) -> list[int]:
    """Return the last number in the line of each name, or nothing if one is missing."""
    text = b"\n" + read(path)
    found = [re.search(rb"\n%b\b.*\s(\d+)" % name, text) for name in names]
    return [int(match[1]) for match in found if match] if all(found) else []


@dataclass(frozen=True)
class MemoryReadings:
    proc: str = "/proc"
    cgroup: str = "/sys/fs/cgroup"

    def memory(self, pid: int) -> Memory | None:
        """Take the tighter of the machine's memory and the container's limit. None if the server is gone.

        The page cache counts as free. What the server has in swap counts as used. Otherwise the kernel could
        keep the reserve free by swapping, and Docker allows a container as much swap as its limit.
        """
        total, available = _numbers(f"{self.proc}/meminfo", b"MemTotal", b"MemAvailable")
        if zfs := _numbers(f"{self.proc}/spl/kstat/zfs/arcstats", b"size", b"c_min"):
            available += max(0, zfs[0] - zfs[1]) >> 10  # MemAvailable omits its cache.
        limits = [(available, reserve_mb(total // MIB, is_container=False) * MIB)]
        if container := self._container():
            limit, anonymous, shared = (size >> 10 for size in container)
            limits.append((limit - anonymous - shared, reserve_mb(limit // MIB, is_container=True) * MIB))
        # This comes last, so that the memory of a server that was just killed does not count as spare.
        if not (server := _numbers(f"{self.proc}/{pid}/status", b"RssAnon", b"VmSwap")):
            return None
        spare, reserve = min((free - server[1] - reserve, reserve) for free, reserve in limits)
        return Memory(sum(server), spare, reserve)

    def _container(self) -> list[int]:
        """Return its limit and two kinds of use, in bytes. Without a limit, cgroups v1 shows a huge one."""
        limit = read(f"{self.cgroup}/memory.max").strip()
        if limit.isdigit() and (used := _numbers(f"{self.cgroup}/memory.stat", b"anon", b"shmem")):
            return [int(limit), *used]
        names = (b"hierarchical_memory_limit", b"total_rss", b"total_shmem")
        return _numbers(f"{self.cgroup}/memory/memory.stat", *names)

    def faults(self, pid: int, size: int) -> Faults:
        found = {}
        with suppress(FileNotFoundError, ProcessLookupError):
            for thread in os.listdir(f"{self.proc}/{pid}/task"):
                if fields := stat_fields(f"{self.proc}/{pid}/task/{thread}"):
                    found[int(thread)] = int(fields[7])
        return Faults(size, found)
