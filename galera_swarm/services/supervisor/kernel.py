"""Reads the kernel's counters of the server's threads and of its disk."""

import fcntl
import os
import re
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.services.supervisor.counters import Disk, Thread

#: Its answer has 1024 bytes: two numbers, and then the UUID (btrfs_ioctl_fs_info_args in linux/btrfs.h).
_BTRFS_IOC_FS_INFO = 0x8400941F


def read(path: str) -> bytes:
    """Return a file of the kernel, or nothing if it lacks that file or the process has ended."""
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read()
    except (FileNotFoundError, ProcessLookupError, PermissionError):
        return b""


def stat_fields(process: str) -> list[bytes]:
    """Return the fields of a process or thread from its state on. Its name may contain spaces."""
    return read(f"{process}/stat").rpartition(b")")[2].split()


@dataclass(frozen=True)
class Kernel:
    data_dir: Path
    proc: str = "/proc"
    btrfs: str = "/sys/fs/btrfs"

    def server_listens(self, port: int = 3306) -> bool:
        """0A is the state LISTEN."""
        return bool(re.search(rb":%04X 0+:0000 0A " % port, read(f"{self.proc}/net/tcp")))

    def ticks(self, pid: int) -> int:
        """Return the CPU time of a process, in hundredths of a second."""
        return sum(map(int, stat_fields(f"{self.proc}/{pid}")[11:13]))

    def threads(self, pid: int, ids: Iterable[int] = ()) -> dict[int, Thread]:
        """Return those threads of a process that exist, or all."""
        tasks, found = f"{self.proc}/{pid}/task", {}
        for thread in ids or (int(task.name) for task in Path(tasks).glob("*")):
            if fields := stat_fields(f"{tasks}/{thread}"):
                scheduled = [int(number) for number in read(f"{tasks}/{thread}/schedstat").split()]
                found[thread] = Thread(fields[0].decode(), *scheduled[::2])
        return found

    def disk(self) -> Disk:
        """ZFS and NFS have no row in diskstats, so all disks together stand in for them."""
        mounts = [line.split() for line in read(f"{self.proc}/self/mountinfo").splitlines()]
        numbers = [mount[2] for mount in mounts if mount[4] == os.fsencode(self.data_dir)][-1:]
        names = self._btrfs_devices()
        rows = [line.split() for line in read(f"{self.proc}/diskstats").splitlines()]
        own = [row for row in rows if b"%b:%b" % (row[0], row[1]) in numbers or row[2] in names]
        return Disk(*(sum(int(row[column]) for row in own or rows) for column in (3, 7, 11)))

    def _btrfs_devices(self) -> list[bytes]:
        """Btrfs has no real device number, and a mount may name its device by an alias, such as /dev/root."""
        with suppress(OSError), ExitStack() as stack:  # Other filesystems refuse the request.
            stack.callback(os.close, directory := os.open(self.data_dir, os.O_RDONLY))
            uuid = fcntl.ioctl(directory, _BTRFS_IOC_FS_INFO, bytes(1024))[16:32].hex()
            filesystems = (path for path in Path(self.btrfs).iterdir() if path.name.replace("-", "") == uuid)
            return [device.name.encode() for path in filesystems for device in path.glob("devices/*")]
        return []
