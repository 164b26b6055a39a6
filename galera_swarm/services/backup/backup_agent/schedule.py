"""Decides when a backup or a restore test is due, and which member runs it.

`Notes` are the rows of the agents' shared table (notebook.py). `born` is when backups were enabled, `line`
when the GTID timeline began, and `full` the last backup; `gap` and `due` ask for one. The last restore test
passed (`proof`), failed (`unproven`) or could not run (`untested`). A claim is a row that serves as a lock.
"""

import time
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from .catalogue import series
from .clocks import Offsets, is_future, is_outvoted
from .gaps import Gap

_DAY = 86400
#: Values of wsrep_local_state. A desynced member has the state of a donor.
_DONOR, _SYNCED = 2, 4
#: This many failures in a row raise an alert.
MANY_FAILURES = 3
#: Seconds until the next member tries after a failed backup: doubled each time, up to the second number.
_RETRY = (30, 300)
#: The same between backups for gaps, after the first few.
_REPAIR, _PROMPT_REPAIRS = (60, 3600), 3
#: Seconds until a restore test that could not run is tried again.
_TEST_RETRY = 3600
#: Seconds without a renewal after which a claim expires.
LIFETIMES = {"job": 180, "store": 180, "reading": 180, "tidy": 60}
#: A claim may be dated this many seconds ahead. Beyond that it is redated, so that it can expire.
_CLAIM_AHEAD = 7200


class Note(NamedTuple):
    """A row of the notebook (notebook.py). The defaults represent a missing row."""

    member: str = ""
    at: int = 0
    text: str = ""

    @property
    def number(self) -> int:
        """Return the number that the text begins with, or 0."""
        word = self.text.partition(" ")[0]
        return int(word) if word.isdecimal() else 0

    @property
    def reason(self) -> str:
        """Return the message that follows the number."""
        return self.text.partition(" ")[2]


class LastBackup(NamedTuple):
    """The text of the row `full`. line: as `timeline.shared_name`. Earlier releases wrote fewer words."""

    gtid: str
    version: str
    line: str
    size: int

    def __str__(self) -> str:
        return f"{self.gtid or '-'} {self.version or '-'} {self.line} {self.size}"


class Notes(dict[str, Note]):
    """The notebook's rows by their key."""

    def __missing__(self, key: str) -> Note:
        return Note()

    def claims(self, now: int) -> set[str]:
        """Return the kinds of which an agent holds an unexpired claim."""
        ages = ((key.partition("-")[0], now - note.at) for key, note in self.items())
        return {kind for kind, age in ages if kind in LIFETIMES and age <= LIFETIMES[kind]}

    def misdated(self, now: int) -> list[str]:
        """Return the rows from the future, which would outrank every later row.

        `full` keeps its date, which makes a backup due. So does `born`, which protects inherited backups.
        """
        return [
            key
            for key, note in self.items()
            if key not in ("full", "born")
            and is_future(note.at - _CLAIM_AHEAD * (key.partition("-")[0] in LIFETIMES), now)
        ]

    @property
    def last_backup(self) -> LastBackup:
        """Return the last backup. Whatever is unknown about it is empty, or 0."""
        gtid, version, line, size, *_ = [word.strip("-") for word in self["full"].text.split()] + [""] * 4
        return LastBackup(gtid, version, line, int(size or 0))

    @property
    def failures(self) -> int:
        """Return how many backups have failed since the last one that succeeded."""
        return self["failure"].number

    @property
    def missing(self) -> Gap | None:
        """Return the gap that any member may fill."""
        words = self["missing"].text.split()
        return Gap(words[0], int(words[1]), int(words[2])) if words else None

    @property
    def due_point(self) -> str:
        """Return the lineage point in brackets at the end of `due`, if a bootstrap made that backup due."""
        return self["due"].text.rpartition("(")[2].removesuffix(")")

    @property
    def has_gap(self) -> bool:
        """Return whether the archive has a gap that no backup has followed yet."""
        return self["gap"].at > self["full"].at


class Standing(NamedTuple):
    """A member's state. id: its Galera UUID, which contains the time at which it joined.

    state: its wsrep_local_state; 0 without an answer. ahead: the seconds by which its clock is ahead of this
    agent's. is_writable: it has read_only off. is_different: its data is not the writer's.
    """

    name: str
    id: str
    state: int
    ahead: float = 0
    is_writable: bool = False
    is_different: bool = False

    @property
    def serves(self) -> bool:
        """Return whether the member can take writes."""
        return self.state in (_DONOR, _SYNCED)


def clock_offsets(members: Iterable[Standing]) -> Offsets:
    """Return the clocks of the members that answer."""
    return {member.name: member.ahead for member in members if member.name}


def latest_due(now: int, schedule: str) -> int:
    """Return the last due time that is not after `now`; 0 if there was none within a year.

    schedule: five lists of numbers, as settings/cron.py writes them.
    """
    minutes, hours, days, months, weekdays = (
        None if field == "*" else {int(number) for number in field.split(",")} for field in schedule.split()
    )
    for midnight in range(now - now % _DAY, now - 367 * _DAY, -_DAY):
        date = time.gmtime(midnight)
        fits = [
            value in wanted
            for value, wanted in ((date.tm_mday, days), ((date.tm_wday + 1) % 7, weekdays))
            if wanted
        ]
        if date.tm_mon in (months or range(13)) and (
            not fits or any(fits)
        ):  # either match is enough, as in cron
            times = (midnight + h * 3600 + m * 60 for h in hours or range(24) for m in minutes or range(60))
            if latest := max((moment for moment in times if moment <= now), default=0):
                return latest
    return 0


def is_backup_due(notes: Notes, *, due: int, version: str, line: str) -> bool:
    """Return whether there is no backup since the due time, or no way from the last one to the present.

    version: the agent's server version; mariadb-backup opens only backups of its own release series.
    line: the current timeline as `timeline.shared_name` writes it.
    """
    full, last = notes["full"], notes.last_backup
    began = notes["line"].at if notes["line"].at > notes["born"].at else 0
    return (
        full.at < max(due, began, notes["gap"].at, notes["due"].at, 1)
        or (last.version[:1].isdecimal() and series(last.version) != series(version))
        or last.line not in ("", line)
        or notes.failures >= MANY_FAILURES  # even of requested backups: only a success ends the alert
    )


def repairs(notes: Notes) -> int:
    """Return how many backups in a row ended a gap shortly before the current gap; 0 without a gap."""
    gap, last = notes["gap"].at, notes["repairs"]
    return last.number if notes.has_gap and gap < last.at + _REPAIR[1] else 0


def may_retry(notes: Notes, now: int) -> bool:
    """Return whether the pauses after a failed backup, and between backups for recurring gaps, are over."""
    extra = repairs(notes) - _PROMPT_REPAIRS
    if extra >= 0 and abs(now - notes["full"].at) < min(_REPAIR[0] << min(extra, 8), _REPAIR[1]):
        return False
    count = notes.failures
    # A backup that fails late has drained a member all that time. An unrestorable present is worse.
    is_urgent = notes.has_gap or notes["due"].at > notes["full"].at
    rest = min(notes["lasted"].number * (count - MANY_FAILURES + 1), _DAY // 4)
    if count >= MANY_FAILURES and not is_urgent and now - notes["failure"].at < rest:
        return False
    return not count or now - notes["failure"].at >= min(_RETRY[0] << min(count - 1, 8), _RETRY[1])


def is_test_due(notes: Notes, *, due: int, now: int) -> bool:
    """Return whether a restore test is due.

    A test also follows the first backup, and the first backup after a failed test.
    """
    passed, failed, full = notes["proof"].at, notes["unproven"].at, notes["full"].at
    if notes["untested"].at > now - _TEST_RETRY:
        return False
    return bool(full) and (max(passed, failed) < max(due, 1) or passed < failed < full)


def _oldest_first(members: Sequence[Standing], state: int) -> list[str]:
    """Return the members in that state, ordered by the timestamps in their version 1 UUIDs.

    Where only the writer is writable, it counts as the oldest.
    A member whose clock differs from the majority's is left out, unless no other remains.
    """
    ordered = sorted(
        members,
        key=lambda member: (
            not member.is_writable,
            member.id[15:18],
            member.id[9:13],
            member.id[:8],
            member.id[19:],
        ),
    )
    names, offsets = [member.name for member in ordered if member.state == state], clock_offsets(members)
    return [name for name in names if not is_outvoted(offsets[name], offsets)] or names


def candidates(members: Sequence[Standing]) -> list[str]:
    """Return the members to back up, youngest Synced first.

    The oldest is the writer, so only a last resort.
    """
    synced = _oldest_first(members, _SYNCED)[::-1]
    return synced[:-1] or synced


def right_candidates(members: Sequence[Standing]) -> list[str]:
    """Return the candidates among the members with the writer's data."""
    return candidates([member for member in members if not member.is_different]) or candidates(members)


def archivers(members: Sequence[Standing]) -> list[str]:
    """Return the members whose log to archive.

    Desynced members may lag, so among them the writer comes first.
    """
    return candidates(members) or _oldest_first(members, _DONOR)


def awaits_reader(members: Iterable[Standing]) -> bool:
    """Return whether only one member is Synced, while another is a donor or is catching up."""
    states = [member.state for member in members if member.state]
    return states.count(_SYNCED) == 1 < len(states)
