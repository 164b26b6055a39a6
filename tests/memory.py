"""Temporary files in memory, where nothing waits for a disk: what the product writes for ever, it syncs."""

import os
from pathlib import Path

_ROOM = Path("/dev/shm")
_LEAST_BYTES = 2 * 2**30


def keep_temporary_files_in_memory() -> None:
    """Put temporary files in memory, if there is room and programs can run from there.

    Call it before creating any.
    """
    if "PYTEST_DEBUG_TEMPROOT" in os.environ or not os.access(_ROOM, os.W_OK):
        return
    facts = os.statvfs(_ROOM)
    if facts.f_bavail * facts.f_frsize >= _LEAST_BYTES and not facts.f_flag & os.ST_NOEXEC:
        os.environ["PYTEST_DEBUG_TEMPROOT"] = str(_ROOM)
