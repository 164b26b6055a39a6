"""Tracks the free space in the members' volumes, so that a restore fails before it fills a disk.

Each backup agent publishes its member's free bytes in a row `free-ID` of the notebook, their shared table.
"""

import shutil
import zlib
from contextlib import suppress

from .agent import Agent
from .config import Config
from .errors import NoSpaceError
from .health import Health
from .schedule import Notes

#: Space that a partial restore leaves free, since a full disk stops a member.
SPARE_BYTES = 256 << 20


def publish(agent: Agent) -> None:
    """Publishes the free space if it has changed by a tenth, since each write is replicated."""
    key, free = f"free-{zlib.crc32(agent.config.member.encode()):08x}", free_for_restore(agent.config)
    if abs(agent.notebook.read()[key].number - free) > free // 10:
        agent.notebook.write(key, str(free))


def free_for_restore(config: Config) -> int:
    """Return the free bytes, including those of a restore test, which a restore would cancel."""
    scratch = 0
    with suppress(OSError):  # the test has just ended
        scratch = sum(path.stat().st_size for path in config.backup_dir.glob("proof/*/data/**/*"))
    return shutil.disk_usage(config.data_dir).free + scratch


def check_all(agent: Agent, size: int, what: str) -> None:
    """Raises NoSpaceError unless every member has that many bytes to spare."""
    members, needed = {member.name for member in agent.cluster.standings()}, size + SPARE_BYTES
    own = shutil.disk_usage(agent.config.data_dir).free
    noted = {
        note.member: note.number for key, note in agent.notebook.read().items() if key.startswith("free-")
    }
    for member, free in (noted | {agent.config.member: own}).items():
        if member in members and free < needed:
            message = (
                f"{what} needs {needed >> 20} MiB on each member, and {member} has {free >> 20} MiB free"
            )
            raise NoSpaceError(message)


def health(agent: Agent, notes: Notes) -> list[Health]:
    """Return a warning if this member could not hold a restore."""
    needed = notes.last_backup.size * 11 // 10
    free = free_for_restore(agent.config)
    text = f"a restore needs {needed >> 20} MiB, and {agent.config.member} has {free >> 20} MiB free"
    return [Health("space", 0, "warning", text)] if free < needed else []
