"""The health of the backups, for `galera-swarm status` and for Prometheus.

It is judged from `notes`, the rows of the agents' shared table (notebook.py). `born` is when backups were
enabled, `place` when the repository was found, and `full` the last backup. The last restore test passed
(`proof`), failed (`unproven`), could not run (`untested`) or left tables out (`partial`).
"""

from collections.abc import Sequence
from typing import NamedTuple

from .clocks import is_future
from .schedule import MANY_FAILURES, Notes, latest_due

#: Seconds after their due time at which a backup, a restore test and the archived log are late.
GRACE_BACKUP, GRACE_TEST, GRACE_LOG = 21600, 86400, 120
#: Seconds for which the notebook's row `room` is valid.
_ROOM_HOLDS = 900
#: Seconds after which the second copy counts as old.
_GRACE_COPY = 2 * 86400
_MISDATED = "it is dated in the future, so a clock is or was wrong; it is repeated automatically"
#: Advice for a late backup and a late restore test, by the lock (claim) that shows that it is still running.
_TOO_SLOW = {
    "job": "a backup is running; if it takes over 6 hours, choose a faster backup.to",
    "reading": "a test or a restore is running; if tests take over a day, raise backup.memoryMb",
}


class Health(NamedTuple):
    """One line of the backups' health.

    what: backup, `proof` (restore test), log, binlog, cleanup, clock, copy, index, mirror, restore,
    space or uploads.

    at: 0 for never. state: good, none, late or failed; unknown, if another agent knows; or warning, which
    fails nothing.
    """

    what: str
    at: int
    state: str
    trouble: str = ""

    def __str__(self) -> str:
        return "\t".join((self.what, str(self.at), self.state, " ".join(self.trouble.split())))


def free_space(notes: Notes, now: int) -> tuple[int, str]:
    """Return the free percentage of the repository's disk, with advice; 100 while there is enough."""
    room = notes["room"]
    return (room.number, room.reason) if room.at > now - _ROOM_HOLDS else (100, "")


def of_backups(notes: Notes, now: int, *, schedule: str, verify: str) -> list[Health]:
    """Return the lines that all agents share. Nothing that was due before backups were enabled is late.

    A new repository's first backup and first restore test count from the time at which it was found.
    """

    def state(at: int, due: int) -> str:
        starts = [notes["born"].at, *([] if at else [notes["place"].at])]
        began = max((start for start in starts if not is_future(start, now)), default=0)
        return "late" if max(at, began) < due else "good" if at else "none"

    full, passed, failed = notes["full"].at, notes["proof"].at, notes["unproven"]
    trouble = notes["failure"].reason or free_space(notes, now)[1]
    test = Health("proof", passed, state(passed, latest_due(now - GRACE_TEST, verify)))
    if failed.at > passed:
        test = test._replace(state="failed", trouble=failed.text)
    elif warning := notes["untested"].text or notes["partial"].text:
        test = test._replace(state="late" if test.state == "late" else "warning", trouble=warning)
    lines = [Health("backup", full, state(full, latest_due(now - GRACE_BACKUP, schedule)), trouble), test]
    if notes.failures >= MANY_FAILURES and lines[0].state != "late":
        lines[0] = lines[0]._replace(state="failed")
    for index, (claim, advice) in enumerate(_TOO_SLOW.items()):
        if is_future(lines[index].at, now):
            lines[index] = lines[index]._replace(state="late", trouble=lines[index].trouble or _MISDATED)
        if lines[index].state == "late" and not lines[index].trouble and claim in notes.claims(now):
            lines[index] = lines[index]._replace(trouble=advice)
    if "copied" in notes:
        copy = Health("copy", notes["copied"].number, "good")
        old = copy._replace(state="warning", trouble="`galera-swarm backup-copy` has not succeeded since")
        lines.append(old if now - copy.at > _GRACE_COPY else copy)
    return lines


def of_uploads(notes: Notes, now: int, schedule: str) -> Health:
    """Return the health of the backups of WordPress's uploads (uploads.py)."""
    last = notes["uploads"]
    at = last.at if last.number else 0
    lost = "the uploads volume is new, and lacks the earlier files: run `galera-swarm restore --uploads`"
    if trouble := "; ".join(filter(None, (notes["lostuploads"].text and lost, notes["nouploads"].text))):
        return Health("uploads", at, "failed", trouble)
    since = last.at or notes["born"].at
    if is_future(since, now) or since < latest_due(now - GRACE_BACKUP, schedule):
        return Health("uploads", at, "late", "see `galera-swarm logs backup-uploads`")
    return Health("uploads", at, "good" if at else "none")


def of_archive(notes: Notes, now: int, at: int, trouble: str) -> Health:
    """Return the health of the archived binary log.

    at: the time until which this agent has archived everything. trouble: the error that holds it up.
    """
    at = 0 if is_future(at, now) else at  # `status` believes the agent with the latest date
    if notes.has_gap:
        return Health("log", at, "failed", trouble or notes["gap"].text)
    return Health("log", at, "good" if now - at < GRACE_LOG else "late", trouble or notes["apart"].text)


def of_new_agent(notes: Notes, place: str) -> Health:
    """Return the archive's health while an agent has time for its first upload. place: its repository."""
    if notes.has_gap:
        return Health("log", 0, "failed", notes["gap"].text)
    if notes["place"].text not in ("", place):  # the gap is recorded only once the new repository is open
        return Health("log", 0, "failed", "the backup repository has changed, and is being opened")
    return Health("log", 0, "none")


def metrics(lines: Sequence[Health]) -> str:
    """Return the lines in Prometheus's text format.

    An agent that does not archive reports the log as late, since the alert takes the best value.
    """
    known = [*lines, *([] if any(line.what == "log" for line in lines) else [Health("log", 0, "late")])]
    families = {
        "time_seconds": [line.at for line in known],
        "late": [int(line.state in ("late", "unknown")) for line in known],
        "failed": [int(line.state == "failed") for line in known],
        "warning": [int(line.state == "warning") for line in known],
    }
    return "".join(
        f'galera_swarm_backup_{name}{{what="{line.what}"}} {value}\n'
        for name, values in families.items()
        for line, value in zip(known, values, strict=True)
    )
