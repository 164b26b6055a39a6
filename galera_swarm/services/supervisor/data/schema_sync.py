"""Syncs what MariaDB does not: db.opt, and the deletion of a definition.

A power cut could otherwise undo CREATE, ALTER or DROP DATABASE, DROP TABLE or DROP VIEW on one member, behind
its position. Galera rewrites grastate.dat around every DDL statement, and the member syncs those files
whenever that has happened. The file `schema-synced` holds the time of the last change of grastate.dat that is
covered, and `mounts_id` at that time.
"""

import threading
import zlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor.kernel import read
from galera_swarm.services.supervisor.volume import MARK, Volume, sync


def mounts_id() -> str:
    """Return a value that changes when the page cache may have been lost: at a reboot, or a new mount."""
    mounts = [path for kind in ("ext4", "xfs", "btrfs") for path in sorted(Path("/sys/fs", kind).glob("*"))]
    text = (
        read("/proc/sys/kernel/random/boot_id")
        + repr([(str(path), path.stat().st_ino) for path in mounts]).encode()
    )
    return str(zlib.crc32(text))


def _as_text(time_ns: int) -> str:
    """Earlier releases wrote ten decimals."""
    return f"{time_ns // 10**9}.{time_ns % 10**9:09}0"


class SchemaSync:
    """mounts: returns `mounts_id`."""

    def __init__(self, volume: Volume, mounts: Callable[[], str] = mounts_id) -> None:
        self._volume, self._mounts, self._saved = volume, mounts, volume.data / "grastate.dat"
        self._covered: int | None = None
        self._lock = threading.Lock()

    def mark_if_unsynced(self) -> None:
        """Call this before the first `turn`. If the power failed before a sync, a join needs an SST."""
        volume = self._volume
        time, _, mounts = volume.read("schema-synced").partition(" ")
        # InnoDB deletes ibtmp1 at a clean shutdown. An existing mark takes precedence.
        may_be_behind = time and volume.has("../ibtmp1") and self._saved.exists() and not volume.has(MARK)
        if may_be_behind and time != _as_text(self._saved.stat().st_mtime_ns) and mounts != self._mounts():
            volume.write_durably(MARK, "unsynced")

    def turn(self) -> None:
        """If a database is dropped meanwhile, the next turn tries again."""
        with self._lock, suppress(OSError):
            if (changed := self._saved.stat().st_mtime_ns) == self._covered:
                return
            # If the clock went back, everything is synced.
            since = self._covered if self._covered is not None and self._covered < changed else -1
            sync(*(path for path in self._schema_files() if path.stat().st_mtime_ns >= since))
            self._covered = changed
            self._volume.write("schema-synced", f"{_as_text(changed)} {self._mounts()}", is_synced=True)

    def _schema_files(self) -> list[Path]:
        data = self._volume.data
        databases = [path for path in data.iterdir() if path.is_dir() and not path.name.startswith(".")]
        return [data, *databases, *filter(Path.exists, (database / "db.opt" for database in databases))]
