"""How the backups are, for `galera-swarm status` and for Prometheus."""

from collections.abc import Sequence
from typing import NamedTuple

from .schedule import Notes, latest_due

#: Seconds after their due time at which a backup, a restore test and the archived log are late.
GRACE_BACKUP, GRACE_TEST, GRACE_LOG = 21600, 86400, 120
#: Seconds for which the notebook's row `room` holds.
_ROOM_HOLDS = 900
#: Seconds after which the second copy counts as old.
_GRACE_COPY = 2 * 86400


class Health(NamedTuple):
    """what: backup, proof (the restore test), log, copy, restore or space. at: 0 for never.

    state: good, none, late or failed; or warning, which fails nothing.
    """

    what: str
    at: int
    state: str
    trouble: str = ""

    def __str__(self) -> str:
        return "\t".join((self.what, str(self.at), self.state, " ".join(self.trouble.split())))


def room_left(notes: Notes, now: int) -> tuple[int, str]:
    """Percent that is free on the repository's disk, and what to do; 100 while there is enough."""
    percent, _, words = notes["room"].text.partition(" ")
    return (int(percent), words) if notes["room"].at > now - _ROOM_HOLDS else (100, "")


def of_backups(notes: Notes, now: int, *, schedule: str, verify: str) -> list[Health]:
    """What all agents know alike. Nothing is late that was due before backups were switched on."""

    def state(at: int, due: int) -> str:
        return "late" if max(at, notes["born"].at) < due else "good" if at else "none"

    full, passed, failed = notes["full"].at, notes["proof"].at, notes["unproven"]
    trouble = notes["failure"].text.partition(" ")[2] or room_left(notes, now)[1]
    test = Health("proof", passed, state(passed, latest_due(now - GRACE_TEST, verify)))
    if failed.at > passed:
        test = test._replace(state="failed", trouble=failed.text)
    elif warning := notes["untested"].text or notes["partial"].text:
        test = test._replace(state="late" if test.state == "late" else "warning", trouble=warning)
    lines = [Health("backup", full, state(full, latest_due(now - GRACE_BACKUP, schedule)), trouble), test]
    if "copied" in notes:
        copy = Health("copy", int(notes["copied"].text), "good")
        old = copy._replace(state="warning", trouble="`galera-swarm backup-copy` has not succeeded since")
        lines.append(old if now - copy.at > _GRACE_COPY else copy)
    return lines


def of_archive(notes: Notes, now: int, at: int, trouble: str) -> Health:
    """at: until when this agent has archived everything. trouble: why nothing later."""
    if notes["gap"].at > notes["full"].at:
        return Health("log", at, "late", trouble or notes["gap"].text)
    return Health("log", at, "good" if now - at < GRACE_LOG else "late", trouble or notes["apart"].text)


def metrics(lines: Sequence[Health]) -> str:
    """Prometheus's text format. For an agent that does not archive, the log is late: the alert takes the
    best.
    """
    known = [*lines, *([] if any(one.what == "log" for one in lines) else [Health("log", 0, "late")])]
    families = {
        "time_seconds": [one.at for one in known],
        "late": [int(one.state == "late") for one in known],
        "failed": [int(one.state == "failed") for one in known],
        "warning": [int(one.state == "warning") for one in known],
    }
    return "".join(
        f'galera_swarm_backup_{name}{{what="{one.what}"}} {value}\n'
        for name, values in families.items()
        for one, value in zip(known, values, strict=True)
    )
