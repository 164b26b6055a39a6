"""The small files in which a member keeps what must survive a restart (docs/internals/member-rules.md).

Every method may block, since the volume's disk may hang. Those that write raise OSError.
"""

import ctypes
import errno
import os
import re
import sys
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor.priority import reserved_blocks

#: What the data's own files do not show (data/recovery.py). It is part of the data directory, so an SST or a
#: restore removes it.
MARK = "../galera-swarm-mark"
#: The permit under which the data was created. An SST removes it too.
CREATING_PERMIT = "../galera-swarm-birth"
#: The operator's instructions.
DISCARD, CONSENT, ABSENT = "operator/discard", "operator/consent", "operator/absent"
#: This exists while the whole cluster is read-only (standby_rules.py).
READ_ONLY_TABLE = "../mysql/galera_swarm_read_only.frm"
#: The container that acts as the member holds a lock on it.
LOCK = "lock"
ADDRESS = re.compile(r"[0-9]+(?:\.[0-9]+){3}")
_RESERVE, _RESERVE_BYTES = "reserve", 65536
_LOW_KIB = 65536


def sync(*paths: Path) -> None:
    """Make files, or the entries of directories, survive a power cut."""
    for path in paths:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def disk_usage(path: Path) -> int:
    """Return the KiB of a file or a tree, whose files may vanish meanwhile."""
    below = (Path(directory, name) for directory, _, names in os.walk(path) for name in names)
    blocks = 0
    for each in (path, *below):
        with suppress(FileNotFoundError):
            blocks += each.lstat().st_blocks
    return blocks // 2


class Volume:
    """Names are relative to `keep`, our directory within the data directory."""

    def __init__(self, data: Path) -> None:
        self.data, self.keep = data, data / ".galera-swarm"

    def lines(self, name: str) -> list[str]:
        """A file that cannot be read counts as missing: a member with a failing disk must still answer."""
        try:
            with open(f"{self.keep}/{name}", "rb", buffering=0) as file:
                return file.read().decode(errors="replace").split("\n")
        except OSError:
            return [""]

    def read(self, name: str) -> str:
        return self.lines(name)[0]

    def has(self, name: str) -> bool:
        return os.path.exists(f"{self.keep}/{name}")

    def is_broken(self) -> bool:
        """Return whether the kernel has made its filesystem read-only, or shut it down."""
        try:
            os.close(os.open(self.keep / LOCK, os.O_WRONLY))
        except OSError as exc:
            return exc.errno in (errno.EROFS, errno.EIO)
        return False

    def write(self, name: str, text: str, *, is_synced: bool = False) -> None:
        """Replace a file atomically."""
        path = self.keep / name
        draft = path.with_name(f"{path.name}.{os.urandom(4).hex()}")
        try:
            with draft.open("wb") as file, reserved_blocks():  # The server's user must own grastate.dat.
                file.write(f"{text}\n".encode())
                file.flush()
                if is_synced:
                    os.fsync(file.fileno())
                draft.replace(path)
        except OSError:
            with suppress(OSError):
                draft.unlink()
            raise
        if is_synced:
            sync(path.parent)

    def write_durably(self, name: str, text: str) -> None:
        """The file survives a power cut once this returns. On a full volume, the reserve makes room."""
        try:
            self.write(name, text, is_synced=True)
        except OSError:
            if not self.has(_RESERVE):
                raise
            self.free_reserve()
            self.write(name, text, is_synced=True)

    def make_directory(self, name: str) -> None:
        with reserved_blocks():
            (self.keep / name).mkdir(parents=True, exist_ok=True)

    def sync_all(self) -> None:
        """Sync the volume's whole filesystem."""
        descriptor = os.open(self.data, os.O_RDONLY)
        try:
            if ctypes.CDLL(None, use_errno=True).syncfs(descriptor):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
        finally:
            os.close(descriptor)

    def remove(self, *names: str) -> None:
        for name in names:
            if self.has(name):  # A read-only filesystem refuses even to remove what it lacks.
                (self.keep / name).unlink(missing_ok=True)

    def remove_durably(self, *names: str) -> None:
        self.remove(*names)
        sync(*filter(Path.is_dir, {(self.keep / name).parent for name in names}))

    def remove_drafts(self) -> None:
        """A kill leaves them behind."""
        self.remove(*(draft.name for draft in self.keep.glob("*." + "[0-9a-f]" * 8)))

    def reserve_space(self) -> None:
        """Views and votes must be recorded even on a full volume."""
        reserve = self.keep / _RESERVE
        try:
            if not reserve.exists() or not reserve.stat().st_size:
                reserve.write_bytes(os.urandom(_RESERVE_BYTES))
        except OSError:
            with suppress(OSError):
                self.free_reserve()

    def free_reserve(self) -> None:
        self.remove(_RESERVE)

    def space_kib(self) -> tuple[int, int]:
        """Return the free and the total space."""
        space = os.statvfs(self.data)
        return space.f_bavail * space.f_frsize >> 10, space.f_blocks * space.f_frsize >> 10

    def left_kib(self) -> int:
        """A disk that fails is not known to be full."""
        with suppress(OSError):
            return self.space_kib()[0]
        return sys.maxsize

    def room_left(self) -> str:
        """Return a suffix for messages if the volume is nearly full."""
        return f"; the data volume has only {free} KiB left" if (free := self.left_kib()) < _LOW_KIB else ""

    def peer_addresses(self) -> list[str]:
        """Return those at which peers were last reached (exchange/addresses.py)."""
        with suppress(OSError):
            names = sorted(os.listdir(self.keep / "peers"))
            return list(filter(ADDRESS.fullmatch, (self.read(f"peers/{name}") for name in names)))
        return []

    def read_only_table(self) -> int | None:
        """Return when the table of a standby was created, if it exists."""
        try:
            return os.stat(f"{self.keep}/{READ_ONLY_TABLE}").st_mtime_ns
        except FileNotFoundError:
            return None
