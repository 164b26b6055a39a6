"""Streams a backup from mariadb-backup through zstd to restic, and back for a restore.

No copy of the data touches a disk on the way. The spool, a temporary directory, holds only logs and metadata.
"""

import os
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from galera_swarm.services.agent_common.waiting import wait_for

from .agent import Agent
from .catalogue import STREAM, Backup
from .errors import BackupError, BrokenError, NoSpaceError, UnreadableError, last_errors
from .frames import Compressor
from .options import buffer_pool_mb
from .restic import end
from .system import bytes_read, killed_for_memory, remove, text_of, widen

_REDO_OVERRUN = re.compile(r"overwritten|wrapped around|Was only able to copy log|innodb_log_file_size")


@dataclass(frozen=True, kw_only=True)
class Taken:
    """A finished backup. at: the moment of its data, which is the backup's end. size: uncompressed.

    file, offset: its position in the member's binary log. The GTIDs that mariadb-backup records are unusable:
    they are `gtid_current_pos`, which lacks what was logged with another server's ID.
    """

    at: int
    file: str
    offset: int
    version: str
    size: int


def _read_info(directory: Path, size: int) -> Taken:
    """Reads the metadata that mariadb-backup writes last."""
    for path in (directory / "mariadb_backup_info", directory / "xtrabackup_info"):
        info = text_of(path)
        if place := re.search(r"^binlog_pos = filename '(.+?)', position '(\d+)'", info, re.MULTILINE):
            version = re.search(r"^server_version = ([0-9A-Za-z.-]*)", info, re.MULTILINE)
            return Taken(
                at=int(path.stat().st_mtime),
                file=Path(place[1]).name,
                offset=int(place[2]),
                version=version[1] if version else "",
                size=size,
            )
    message = "mariadb-backup has not noted the position of its backup"
    raise BackupError(message)


@contextmanager
def _pipe() -> Iterator[tuple[IO[bytes], IO[bytes]]]:
    reading, writing = os.pipe()
    widen(writing)
    with os.fdopen(reading, "rb") as out, os.fdopen(writing, "wb") as into:
        yield out, into


def save(
    agent: Agent, tags: Sequence[str], is_ready: Callable[[], bool], on_progress: Callable[[int], None]
) -> Taken:
    """Streams the member's data into a snapshot. restic gets EOF only if every earlier stage succeeded.

    is_ready: awaited while restic opens the repository. on_progress: gets the bytes so far; raises to abort.
    """
    config, spool = agent.config, agent.config.spool
    remove(spool / "lsn", spool / "target")
    (spool / "lsn").mkdir()
    words = [*agent.repository.backup_words(tags), "--quiet", "--compression=off", "--stdin"]
    words.append("--no-extra-verify")  # a quarter of restic's work; the restore test reads all of it back
    copy = [
        *("mariadb-backup", *agent.cluster.own.login()),
        *("--backup", "--stream=xbstream", "--galera-info", f"--datadir={config.data_dir}"),
        *(f"--target-dir={spool}/target", f"--extra-lsndir={spool}/lsn"),
    ]
    with ExitStack() as stack:
        errors, log = (stack.enter_context((spool / name).open("wb")) for name in ("take.err", "backup.log"))
        (plain_out, plain_in), (packed_out, packed_in) = (
            stack.enter_context(_pipe()),
            stack.enter_context(_pipe()),
        )
        restic = agent.repository.restic.start(
            [*words, f"--stdin-filename={STREAM}"], stdin=packed_out, stdout=subprocess.DEVNULL, stderr=errors
        )
        stack.callback(end, restic)
        packed_out.close()
        wait_for(lambda: is_ready() or restic.poll() is not None, 45, 0.05)
        source = subprocess.Popen(copy, stdout=plain_in, stderr=log)
        plain_in.close()
        zstd = Compressor(plain_out, packed_in, log)
        zstd.start()
        for step in (zstd.join, lambda: end(restic), lambda: end(source)):  # last to first
            stack.callback(step)
        while not wait_for(lambda: not zstd.is_alive() or restic.poll() is not None, 5, 0.05):
            on_progress(zstd.size)
        if not wait_for(lambda: restic.poll() is not None, 2 if zstd.status else 0):
            if status := zstd.status or source.wait():
                raise _copy_fault(status, text_of(spool / "backup.log"), config.memory_mb)
            packed_in.close()
            while not wait_for(lambda: restic.poll() is not None, 5, 0.05):
                on_progress(zstd.size)
        if restic.returncode or not packed_in.closed:
            raise agent.repository.restic.fault(restic.returncode, text_of(spool / "take.err"))
    return _read_info(spool / "lsn", zstd.size)


def _copy_fault(status: int, log: str, memory_mb: int) -> BackupError:
    if status == -9:
        return killed_for_memory("mariadb-backup or zstd", memory_mb)
    if _REDO_OVERRUN.search("\n".join(log.splitlines()[-20:])):
        return BackupError(
            "the member overwrote its redo log before the backup had copied it, as happens when"
            " the repository"
            f" stalls: raise innodb_log_file_size in database.myCnf ({last_errors(log, 1)})"
        )
    return BackupError(f"mariadb-backup failed: {last_errors(log, 2)}")


def unpack(agent: Agent, backup: Backup, directory: Path, progress: Callable[[int], None]) -> None:
    """Extracts a backup's files, unprepared. progress: called with the bytes so far."""
    spool = agent.config.spool
    with ExitStack() as stack:
        errors, log = (stack.enter_context((spool / name).open("wb")) for name in ("dump.err", "extract.err"))
        (packed_out, packed_in), (plain_out, plain_in) = (
            stack.enter_context(_pipe()),
            stack.enter_context(_pipe()),
        )
        words = ["dump", "--no-lock", "--quiet", backup.id, backup.path]
        restic = agent.repository.restic.start(words, stdout=packed_in, stderr=errors)
        expand = ["zstd", "-dc", "--quiet"] if backup.path.endswith(".zst") else ["cat"]
        zstd = subprocess.Popen(expand, stdin=packed_out, stdout=plain_in, stderr=log)
        extract = subprocess.Popen(["mbstream", "-x", "-C", directory], stdin=plain_out, stderr=log)
        for process in (restic, zstd, extract):
            stack.callback(end, process)
        for pipe in (packed_out, packed_in, plain_out, plain_in):
            pipe.close()
        while not wait_for(lambda: extract.poll() is not None, 15, 0.05):
            progress(bytes_read(extract.pid))
        wait_for(lambda: restic.poll() is not None and zstd.poll() is not None, 10, 0.02)
    extract_errors, restic_errors = text_of(spool / "extract.err"), text_of(spool / "dump.err")
    if extract.returncode and re.search(r"No space left|(Errcode|errno): 28\b", extract_errors):
        message = f"the volume of {agent.config.member} is full"
        raise NoSpaceError(message)
    if restic.returncode == -9 or (restic.returncode and (restic_errors or not extract.returncode)):
        message = str(agent.repository.restic.fault(restic.returncode, restic_errors))
        raise (BackupError if restic.returncode == -9 else UnreadableError)(message)
    if extract.returncode or zstd.returncode:
        raise UnreadableError(last_errors(extract_errors))


def prepare(directory: Path, memory_mb: int) -> None:
    """Applies the redo log that was copied with the data, using only the backup's own option file."""
    command = ["mariadb-backup", "--prepare", f"--target-dir={directory}"]
    done = subprocess.run(
        [*command, f"--use-memory={buffer_pool_mb(memory_mb)}M"],
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    if done.returncode == -9:
        raise killed_for_memory(command[0], memory_mb)
    if done.returncode:
        message = f"mariadb-backup cannot prepare the backup: {last_errors(done.stderr)}"
        raise BrokenError(message)
