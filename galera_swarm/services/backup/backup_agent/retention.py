"""The retention policy, `backup.keep`: decides which restic snapshots tidy.py may remove. No I/O.

A route is a backup with the archived logs that follow it without a gap. `rank` orders entries as they were
written, whatever their dates. A part is a snapshot that belongs to a backup, such as a test's result
(`proof`).
"""

import time
from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from itertools import pairwise

from .catalogue import Backup, Catalogue, Keep, Log, parse_keep, series
from .plan import Route, walk
from .upload_catalogue import Uploads

_DAY = 86400
#: A backup's recorded time is a little after the moment of its data.
_SLACK = 3600
#: Even an idle cluster leaves a snapshot this often: 100 files (member_log.py) of 5 minutes (archive.py).
_LONGEST_STEP = _DAY // 2


def expired(
    catalogue: Catalogue, keep: Keep, *, now: int, since: int, running_from: int, doubts_clock: bool = False
) -> set[str]:
    """Return the IDs of expired snapshots. The last `keep.daily` days stay restorable to any moment.

    since: when this stack began to take backups. Older snapshots are another stack's, such as the one that
    this stack was created to restore. They follow that stack's policy, or are kept forever if it is unknown.
    running_from: a backup that was started since then may still be running.
    doubts_clock: count only the time that the snapshots' dates confirm (`_aged`). The agents set this.
    """
    dated, jumps = _aged(catalogue, now) if doubts_clock else (catalogue, [])

    def expired_by(policy: Keep) -> set[str]:
        cutoff = now - max(policy.daily, 1) * _DAY
        # Misdated backups take no other backup's place in the calendar.
        views = [catalogue.backups, [backup for backup in catalogue.backups if backup.at <= now]]
        views += [
            [backup for backup in catalogue.backups if backup.rank <= rank]
            for at, rank in jumps
            if at >= cutoff
        ]
        return _outside(dated, cutoff, set().union(*(_by_calendar(view, policy) for view in views)))

    inherited = [backup for backup in catalogue.backups if backup.at < since]
    gone, older = expired_by(keep), {entry.id for entry in [*inherited, *catalogue.logs] if entry.at < since}
    # The last of them may be this stack's, from a clock that was behind.
    for theirs in {
        backup.keep for backup in inherited[-1:] + [backup for backup in inherited if not backup.ranked][-1:]
    }:
        gone -= older - (expired_by(theirs) if theirs else set())
    names = {backup.name for backup in catalogue.backups if backup.id not in gone}
    latest = {result.id for backup in catalogue.backups if (result := catalogue.test_result_of(backup))}
    gone |= {part.id for part in catalogue.parts if part.kind == "proof"} - latest
    gone |= _expired_uploads(catalogue.uploads, keep, now, since)
    return gone | {
        part.id
        for part in catalogue.parts
        if (part.started < running_from if part.kind == "full" else part.of not in names)
    }


def _aged(catalogue: Catalogue, now: int) -> tuple[Catalogue, list[tuple[int, tuple[int, int]]]]:
    """Return the catalogue with corrected dates, so that a jump of the clock expires nothing.

    An entry's age is the sum of the steps between the dates after it. A step backwards, or too far forwards,
    is a clock's jump or an outage, and counts as zero. The second result has the corrected date and the rank
    of the entry before each such step.
    """
    entries = sorted([*catalogue.backups, *catalogue.logs], key=lambda entry: entry.rank)
    dates, jumps, later, counted = {}, [], now, now
    for entry in reversed(entries):
        if -_SLACK <= later - entry.at <= _LONGEST_STEP:
            counted -= later - entry.at
        else:
            jumps.append((counted, entry.rank))
        dates[entry.id], later = counted if entry.at > now else max(counted, entry.at), entry.at
    ranks = {entry.rank: index for index, entry in enumerate(entries, start=1)}
    backups = [
        replace(backup, at=dates[backup.id], ranked=ranks[backup.rank]) for backup in catalogue.backups
    ]
    logs = [replace(log, at=dates[log.id], ranked=ranks[log.rank]) for log in catalogue.logs]
    return replace(catalogue, backups=backups, logs=logs), jumps


def _outside(catalogue: Catalogue, cutoff: int, kept: set[str]) -> set[str]:
    """Return the entries that are neither `kept`, nor needed to restore a moment since the cutoff."""
    # A failed window's result stays with its backup, and only the next backup leads past the fault.
    for backup, following in pairwise(catalogue.backups):
        if following.at >= cutoff and (result := catalogue.test_result_of(backup)) and result.failed:
            kept |= {backup.id, following.id}
    for route in _routes_into_window(catalogue, cutoff, frozenset(kept)):
        kept |= {route.backup.id, *(log.id for log in (*route.logs, route.witness) if log)}
    recent = [log for log in catalogue.logs if log.at >= cutoff - _SLACK]
    kept |= {log.id for log in recent if not any(_supersedes(other, log) for other in recent)}
    return {entry.id for entry in [*catalogue.backups, *catalogue.logs]} - kept


def _expired_uploads(backups: Sequence[Uploads], keep: Keep, now: int, since: int) -> set[str]:
    """Return the expired backups of uploads.

    Only those that the newest backup continues expire, so a lost volume's stay until it is restored.
    """
    older = [backup for backup in backups if backups[-1].continues(backup)]
    line = [*older, *backups[-1:]]

    @cache
    def kept_by(policy: Keep) -> set[str]:
        return _by_calendar(line, policy) | _by_calendar(
            [backup for backup in line if backup.at <= now], policy
        )

    inherited = {
        backup.id for backup in older if backup.at < since and backup.id in kept_by(parse_keep(backup.keep))
    }
    return {backup.id for backup in older} - kept_by(keep) - inherited


def _by_calendar(backups: Sequence[Backup | Uploads], keep: Keep) -> set[str]:
    """Return the newest backups, and the newest of each of the last days, weeks and months that have any."""
    kept = {backup.id for backup in backups[::-1][: keep.last]}
    for count, period in ((keep.daily, "%Y-%j"), (keep.weekly, "%G-%V"), (keep.monthly, "%Y-%m")):
        newest = {time.strftime(period, time.gmtime(backup.at)): backup.id for backup in backups}
        kept.update(newest[name] for name in sorted(newest, reverse=True)[:count])
    return kept


def _routes_into_window(catalogue: Catalogue, cutoff: int, wanted: frozenset[str]) -> list[Route]:
    """Return the routes that keep every moment since the cutoff restorable.

    They start at the last backup before the cutoff, and at each later one that is `wanted` anyway or that no
    earlier route covers.
    """
    # If archiving has been stuck since before the cutoff, the log into the window may still arrive.
    late = {backup.line for backup in catalogue.backups[-1:] if backup.at > cutoff}
    late -= {log.line for log in catalogue.logs if log.at >= cutoff}
    walked = (walk(catalogue, backup) for backup in catalogue.backups)
    routes = [route for route in walked if route.until >= cutoff or route.backup.line in late]
    before = {
        (route.backup.line, series(route.backup.version)): route
        for route in routes
        if route.backup.at <= cutoff
    }
    found = list(before.values())
    for route in routes:
        if route.backup.at > cutoff and (
            route.backup.id in wanted or not any(_covers(other, route) for other in found)
        ):
            found.append(route)
    return found


def _covers(earlier: Route, later: Route) -> bool:
    first, other = earlier.backup, later.backup
    return (
        (first.line, series(first.version)) == (other.line, series(other.version))
        and first.gtid.number <= other.gtid.number
        and earlier.reached.number >= later.reached.number
        and earlier.until >= later.until
        and earlier.unknown() == later.unknown()
    )


def _supersedes(other: Log, log: Log) -> bool:
    return (
        other.rank > log.rank
        and other.line == log.line
        and other.first <= log.first
        and other.last >= log.last
    )
