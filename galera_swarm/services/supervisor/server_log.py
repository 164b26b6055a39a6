"""Finds in the server's log what its status does not show. The log is in memory, and may be truncated."""

import re
from pathlib import Path

#: Galera logs "Restored state" when a member resumes a state, as after a loss of quorum.
_STATE = re.compile(rb"(?:Shifting|Restored state) \S+ -> (\S+)")
_PAUSE = re.compile(
    rb"Desyncing and pausing|WSREP[]:]* pause$|Provider paused at [0-9a-f]{8}-|(resuming provider at)",
    re.MULTILINE,
)


def _last(pattern: re.Pattern[bytes], log: Path) -> bytes | None:
    found = pattern.findall(log.read_bytes()) if log.exists() else []
    return found[-1] if found else None


def is_cut_off(log: Path) -> bool:
    """It is OPEN without quorum, and then PRIMARY until it can request the transactions that it lacks."""
    return _last(_STATE, log) in (b"OPEN", b"PRIMARY")


def is_provider_paused(log: Path) -> bool:
    """FLUSH TABLES WITH READ LOCK and BACKUP STAGE pause it."""
    return _last(_PAUSE, log) == b""
