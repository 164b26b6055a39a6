"""Finds in the server's log what its status does not show. The log is in memory, and may be truncated.

It also quotes statements with their line breaks, so an account can write any line. Before a member restarts
or gives up its data because of one, something that no client controls must confirm it.
"""

import re
from contextlib import suppress
from pathlib import Path
from typing import Any

from galera_swarm.services.supervisor.member import Transitions

#: Galera logs "Restored state" when a member resumes a state, as after a loss of quorum.
_STATE = re.compile(r"(?:Shifting|Restored state) (\S+) -> (\S+)")
_PAUSE = re.compile(
    r"Desyncing and pausing|WSREP[]:]* pause$|Provider paused at [0-9a-f]{8}-|(resuming provider at)",
    re.MULTILINE,
)
_PLACE = re.compile(r"primary = yes.*my_idx = ([0-9]+), memb_num = ([0-9]+)")
#: MariaDB logs the name of a failed login as the client has sent it: up to 128 characters, which may imitate
#: whole lines, and the words around a name. So a name lasts until the last end that is within its reach.
_LOGIN_NAME = re.compile(r" user:? '(?:.{0,128} user:? ')*+(?:.{0,128}'(?:@| host: )')?", re.DOTALL)
#: Without these, a character of UTF-8 has one byte.
_CONTINUATIONS = bytes(range(0x80, 0xC0))


def _read(log: Path, hint: str = "") -> str:
    """Return the log without the names of logins, or nothing if it lacks the hint."""
    text = log.read_bytes() if log.exists() else b""
    if hint.encode() not in text:
        return ""
    return _LOGIN_NAME.sub(" ", text.translate(None, _CONTINUATIONS).decode("latin-1"))


def last_lines(log: Path) -> str:
    """Return the end of any log, which may be large or missing."""
    with suppress(FileNotFoundError), log.open("rb") as file:
        file.seek(max(0, log.stat().st_size - 65536))
        return file.read().decode(errors="replace")
    return ""


def lines_with(log: Path, hint: str) -> list[str]:
    return [line for line in _read(log, hint).split("\n") if hint in line]


def _find(pattern: re.Pattern[str], text: str, hint: str, other_hint: str) -> list[Any]:
    """Search only the lines with a hint. A search of megabytes would hold up the health answers."""
    return pattern.findall("\n".join(line for line in text.split("\n") if hint in line or other_hint in line))


def transitions(log: Path) -> Transitions:
    text = _read(log)
    last = max(text.rfind("New COMPONENT: "), text.rfind("Quorum results"))
    exchange = text[text.rfind("\n", 0, last) + 1 :].partition("\n")[0] if last >= 0 else ""
    place = _PLACE.search(exchange)
    return Transitions(
        changes=tuple(_find(_STATE, text, "Shifting", "Restored")),
        has_donor_failed="(left the group) failed" in text.partition("JOINER -> OPEN")[2],
        exchange=exchange,
        place_in_exchange=(int(place[1]), int(place[2])) if place else None,
    )


def is_provider_paused(log: Path) -> bool:
    """FLUSH TABLES WITH READ LOCK, BACKUP STAGE and DDL under RSU pause it."""
    return _find(_PAUSE, _read(log), "paus", "resuming")[-1:] == [""]
