"""Restores WordPress's uploads from a tar stream into a running site, without replacing anything.

`restic restore --overwrite never` would take the half-written files of an interrupted run for complete
files. Here a file gets its name only when it is complete. This runs as root in directories that the site can
change, so it follows no symbolic link.
"""

import os
import shutil
import stat
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath
from tempfile import SpooledTemporaryFile
from typing import IO

from .errors import BackupError, NoSpaceError

#: Bytes that stay free, since a member usually shares the disk.
_RESERVE = 1 << 30
_CHUNK = 1 << 20


class CutOffError(BackupError):
    """The stream ended in the middle of an entry."""


@dataclass
class Unpacked:
    """The numbers of files that were added or already there, and the names that hold something else.

    size: the bytes of all files in the stream.
    """

    added: int = 0
    present: int = 0
    differing: list[str] = field(default_factory=list)
    size: int = field(default=0, compare=False)


def unpack(stream: IO[bytes], root: Path, mark: str) -> Unpacked:
    """Unpack the stream below `root`.

    A file whose name is taken by other content gets `mark` before its extension.

    Raises BackupError or OSError.
    """
    found = Unpacked()
    try:
        with tarfile.open(fileobj=stream, mode="r|") as archive:
            while entry := archive.next():
                archive.members.clear()  # type: ignore[attr-defined]  # it would remember every entry
                found.size += entry.size
                try:
                    _place(entry, archive.extractfile(entry) if entry.isfile() else None, root, mark, found)
                except (NotADirectoryError, FileExistsError):
                    found.differing.append(entry.name)
    except tarfile.TarError as exc:
        raise CutOffError(str(exc)) from exc
    return found


def _place(entry: tarfile.TarInfo, content: IO[bytes] | None, root: Path, mark: str, found: Unpacked) -> None:
    """Create one entry below `root`, or compare it with what is there, and count it in `found`."""
    *parents, name = parts = PurePosixPath(entry.name).parts
    if ".." in parts or entry.name.startswith("/"):
        message = f"the backup has a file outside the uploads, {entry.name!a}: choose another with --backup"
        raise BackupError(message)
    with _directory(root, parents) as parent:
        try:
            existing = os.lstat(name, dir_fd=parent)
        except FileNotFoundError:
            _create(entry, content, name, parent)
            found.added += not entry.isdir()
            return
        if entry.isdir() and stat.S_ISDIR(existing.st_mode):
            if existing.st_uid == 0:  # an interrupted run may have created it
                os.chown(name, entry.uid, entry.gid, dir_fd=parent, follow_symlinks=False)
        elif content and stat.S_ISREG(existing.st_mode):
            with SpooledTemporaryFile(16 * _CHUNK) as copy:
                shutil.copyfileobj(content, copy, _CHUNK)
                copy.seek(0)
                if _has_content(name, parent, copy):
                    found.present += 1
                    return
                copy.seek(0)
                _create(entry, copy, _marked(name, mark), parent)
                found.differing.append(entry.name)
        elif stat.S_ISLNK(existing.st_mode) and os.readlink(name, dir_fd=parent) == entry.linkname:
            found.present += 1
        else:
            found.differing.append(entry.name)


def _marked(name: str, mark: str) -> str:
    """Return the name with the mark, in at most 255 bytes.

    Its end is kept, where the sizes of an image differ.
    """
    path = PurePosixPath(name)
    return os.fsdecode(os.fsencode(f"{path.stem}{mark}{path.suffix}")[-255:])


@contextmanager
def _directory(root: Path, names: Sequence[str]) -> Iterator[int]:
    """Yield a descriptor of the directory. Raises NotADirectoryError for a symbolic link on the way."""
    opened = [os.open(root, os.O_DIRECTORY)]
    try:
        for name in names:
            opened.append(os.open(name, os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=opened[-1]))
        yield opened[-1]
    finally:
        for descriptor in opened:
            os.close(descriptor)


def _create(entry: tarfile.TarInfo, content: IO[bytes] | None, name: str, parent: int) -> None:
    if content is None:
        if entry.isdir():
            os.mkdir(name, entry.mode & 0o777, dir_fd=parent)
        else:
            os.symlink(entry.linkname, name, dir_fd=parent)
        os.chown(name, entry.uid, entry.gid, dir_fd=parent, follow_symlinks=False)
        return
    if shutil.disk_usage(parent).free < entry.size + _RESERVE:
        message = "the disk with the uploads has less than 1 GiB left: free some space, and restore again"
        raise NoSpaceError(message)
    unnamed = os.open(".", os.O_TMPFILE | os.O_WRONLY, 0o600, dir_fd=parent)
    with os.fdopen(unnamed, "wb") as file:
        shutil.copyfileobj(content, file, _CHUNK)
        file.flush()
        os.fchown(unnamed, entry.uid, entry.gid)
        os.fchmod(unnamed, entry.mode & 0o777)
        os.utime(unnamed, (entry.mtime, entry.mtime))
        os.fsync(unnamed)
        os.link(f"/proc/self/fd/{unnamed}", name, dst_dir_fd=parent)


def _has_content(name: str, parent: int, content: IO[bytes]) -> bool:
    with os.fdopen(os.open(name, os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent), "rb") as file:
        while chunk := content.read(_CHUNK):
            if file.read(len(chunk)) != chunk:
                return False
        return not file.read(1)
