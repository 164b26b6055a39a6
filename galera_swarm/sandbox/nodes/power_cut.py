"""Makes a sandbox server's data disk lose its unsynced writes, for `sandbox fault node NAME crash`.

Killing a container keeps the page cache, unlike a power cut. So the disk's filesystem is first shut down
without a flush. That would be fatal on a filesystem of this machine, so `data_filesystem` checks the target.
"""

import errno
import fcntl
import os
import re
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from galera_swarm.sandbox.nodes.disks import Disks
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.guest import SECOND_DISKS
from galera_swarm.sandbox.nodes.layout import SANDBOX_LABEL, Layout

#: The ioctl that shuts a filesystem down, and its flag to skip the flush; the same for ext4, XFS and btrfs.
_SHUTDOWN, _NO_LOG_FLUSH = 0x8004587D, struct.pack("I", 2)
_LOOP_MAJOR = 7
_DATA, _DISK = "/var/lib/docker", SECOND_DISKS[0]
_RELEASE_SECONDS = 120.0


class WritesKeptError(HostError):
    """The server's unsynced writes cannot be dropped; the message says why."""


def drop_unsynced_writes(docker: Docker, layout: Layout, guest_id: int) -> Path:
    """Shut down the data disk of a frozen server, and return its loop device. Raises WritesKeptError."""
    try:
        with data_filesystem(docker, layout, guest_id) as (loop, directory):
            fcntl.ioctl(directory, _SHUTDOWN, _NO_LOG_FLUSH)
    except OSError as error:
        message = f"this kernel cannot shut its filesystem down ({error}); try host.dataDisk.filesystem: ext4"
        raise WritesKeptError(message) from error
    return loop


@contextmanager
def data_filesystem(docker: Docker, layout: Layout, guest_id: int) -> Iterator[tuple[Path, int]]:
    """Yield the loop device of a server's data disk, and an open directory on it. Raises WritesKeptError."""
    record = docker.inspect("container", layout.container(guest_id))
    if record is None or record["Config"]["Labels"].get(SANDBOX_LABEL) != layout.sandbox_id:
        message = "it is not a server of this sandbox"
        raise WritesKeptError(message)
    disks, process = Disks(layout.disks), Path("/proc", str(record["State"]["Pid"]))
    loop = disks.loop_of(disks.file(guest_id, _DISK))
    directory = os.open(f"{process}/root{_DATA}", os.O_RDONLY | os.O_DIRECTORY)
    try:
        if loop is None or not _is_on(loop, directory, process):
            message = f"its {_DATA} is not directly on a data disk of its own"
            raise WritesKeptError(message)
        yield loop, directory
    finally:
        os.close(directory)


def _is_on(loop: Path, directory: int, process: Path) -> bool:
    """Return whether the open directory is the process's mount of the loop device, and not this machine's."""
    (mount,) = re.findall(r"^mnt_id:\s*(\d+)", Path(f"/proc/self/fdinfo/{directory}").read_text(), re.M)
    sources = re.findall(rf"^{mount} .* - \S+ (\S+)", (process / "mountinfo").read_text(), re.M)
    device, machine = loop.stat().st_rdev, (Path("/"), Path(_DATA))
    return (
        sources == [f"/dev/{_DISK}"]
        and (process / "root/dev" / _DISK).stat().st_rdev == device
        and os.major(device) == _LOOP_MAJOR
        and os.fstat(directory).st_dev not in {path.stat().st_dev for path in machine if path.exists()}
    )


def await_unmounted(loop: Path) -> None:
    """Wait until the kernel has let go of the dead filesystem, which a boot would otherwise mount again."""
    deadline = time.monotonic() + _RELEASE_SECONDS
    while True:
        try:
            return os.close(os.open(loop, os.O_RDONLY | os.O_EXCL))
        except OSError as error:
            if error.errno != errno.EBUSY or time.monotonic() > deadline:
                message = f"The data disk {loop} is not released ({error}); see 'lsof {loop}'."
                raise HostError(message) from error
        time.sleep(0.05)
