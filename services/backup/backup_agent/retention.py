"""The retention policy: which snapshots may be removed."""

import time
from collections.abc import Sequence
from itertools import pairwise

from .catalogue import Backup, Catalogue, Keep, Log, series
from .plan import Route, walk

_DAY = 86400
#: A backup's recorded time is a little after the moment of its data.
_SLACK = 3600


def expired(catalogue: Catalogue, keep: Keep, *, now: int, since: int, running_from: int) -> set[str]:
    """The IDs of expired snapshots. Every restorable moment of the last `keep.daily` days stays restorable.

    since: when this stack began to take backups. Older snapshots are another stack's, such as the one that
    this stack was created to restore. They follow that stack's policy, or are kept forever if it is unknown.
    running_from: a backup that was started since then may still be running.
    """
    inherited = [one for one in catalogue.backups if one.at < since]
    theirs = inherited[-1].keep if inherited else keep
    gone = _expired_by(catalogue, keep, now)
    older = {one.id for one in [*inherited, *catalogue.logs] if one.at < since}
    gone -= older - (_expired_by(catalogue, theirs, now) if theirs else set())
    names = {one.name for one in catalogue.backups if one.id not in gone}
    latest = {result.id for one in catalogue.backups if (result := catalogue.test_result_of(one))}
    gone |= {part.id for part in catalogue.parts if part.kind == "proof"} - latest
    return gone | {
        part.id
        for part in catalogue.parts
        if (part.started < running_from if part.kind == "full" else part.of not in names)
    }


def _expired_by(catalogue: Catalogue, keep: Keep, now: int) -> set[str]:
    cutoff = now - max(keep.daily, 1) * _DAY
    kept = _by_calendar(catalogue.backups, keep)
    # A failed window's result stays with its backup, and only the next backup leads past the fault.
    for one, following in pairwise(catalogue.backups):
        if following.at >= cutoff and (result := catalogue.test_result_of(one)) and result.failed:
            kept |= {one.id, following.id}
    for route in _routes_into_window(catalogue, cutoff, frozenset(kept)):
        kept |= {route.backup.id, *(log.id for log in (*route.logs, route.witness) if log)}
    recent = [log for log in catalogue.logs if log.at >= cutoff - _SLACK]
    kept |= {log.id for log in recent if not any(_supersedes(other, log) for other in recent)}
    return {one.id for one in [*catalogue.backups, *catalogue.logs]} - kept


def _by_calendar(backups: Sequence[Backup], keep: Keep) -> set[str]:
    """The newest backups, and the newest of each of the last days, weeks and months that have any."""
    kept = {one.id for one in backups[::-1][: keep.last]}
    for count, period in ((keep.daily, "%Y-%j"), (keep.weekly, "%G-%V"), (keep.monthly, "%Y-%m")):
        newest = {time.strftime(period, time.gmtime(one.at)): one.id for one in backups}
        kept.update(list(newest.values())[::-1][:count])
    return kept


def _routes_into_window(catalogue: Catalogue, cutoff: int, wanted: frozenset[str]) -> list[Route]:
    """The routes from the last backup before the cutoff, and from each later one that is kept anyway or that
    no earlier route covers."""
    # If archiving has been stuck since before the cutoff, the log into the window may still arrive.
    late = {one.line for one in catalogue.backups[-1:] if one.at > cutoff}
    late -= {log.line for log in catalogue.logs if log.at >= cutoff}
    walked = (walk(catalogue, one) for one in catalogue.backups)
    routes = [route for route in walked if route.until >= cutoff or route.backup.line in late]
    before = {(one.backup.line, series(one.backup.version)): one for one in routes if one.backup.at <= cutoff}
    found = list(before.values())
    for route in routes:
        if route.backup.at > cutoff and (
            route.backup.id in wanted or not any(_covers(one, route) for one in found)
        ):
            found.append(route)
    return found


def _covers(earlier: Route, later: Route) -> bool:
    one, other = earlier.backup, later.backup
    return (
        (one.line, series(one.version)) == (other.line, series(other.version))
        and one.gtid.number <= other.gtid.number
        and earlier.reached.number >= later.reached.number
        and earlier.until >= later.until
        and earlier.unknown() == later.unknown()
    )


def _supersedes(other: Log, log: Log) -> bool:
    return (
        other.at > log.at and other.line == log.line and other.first <= log.first and other.last >= log.last
    )
