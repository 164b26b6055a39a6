"""Tracks how far restore tests have verified the archived binary log.

A backup's window is the log from it to the checksums of the next backup of its timeline, or else as far as
the log goes. A restore test stores a `proof` snapshot for each window that it enters (catalogue.py).
"""

from typing import NamedTuple
from urllib.parse import quote

from galera_swarm.services.agent_common.masking import without_secrets

from .catalogue import RESTORED, Backup, Catalogue
from .plan import NEWEST, Target, gap_after, shortfall, utc_text, walk


class Reach(NamedTuple):
    """How far a backup can be rolled forward, as Unix times.

    archived: the end of its logs. restorable: the same, unless a test failed earlier. proven: how far tests
    got, or 0. failed: why its own window failed. is_partial: that test left tables out.
    """

    archived: int
    restorable: int
    proven: int
    failed: str
    is_partial: bool


def checksummed(catalogue: Catalogue, backup: Backup) -> Target:
    """Return the transaction at which a backup's checksums were taken, or its own if there are none."""
    rows = catalogue.rows_of(backup)
    if rows and rows.gtid:
        return Target(gtid=rows.gtid, foreign=rows.foreign)
    return Target(gtid=backup.gtid, foreign=backup.foreign)


def successor(catalogue: Catalogue, backup: Backup) -> Backup | None:
    """Return the next backup of its timeline, if the archive leads there."""
    later = catalogue.backups[catalogue.backups.index(backup) + 1 :]
    if following := next((candidate for candidate in later if candidate.line == backup.line), None):
        end = checksummed(catalogue, following)
        route = walk(catalogue, backup, end)
        return None if shortfall(route, end) or route.unknown(end) else following
    return None


def end_of(catalogue: Catalogue, backup: Backup) -> Target:
    """Return where the backup's window ends.

    A gap is reported by itself, and must not fail a test as well.
    """
    if following := successor(catalogue, backup):
        return checksummed(catalogue, following)
    if skip := walk(catalogue, backup).unknown():
        own = checksummed(catalogue, backup)
        is_later = skip.after > (own.gtid or backup.gtid).number
        return Target(gtid=backup.gtid._replace(number=skip.after)) if is_later else own
    return NEWEST


def is_proven(catalogue: Catalogue, backup: Backup) -> bool:
    """Return whether a test has replayed the backup's whole window. An empty window needs no test."""
    result, following = catalogue.test_result_of(backup), successor(catalogue, backup)
    if result and result.failed:
        return False
    if following:  # only a test that came after the next backup can have compared with it
        end = checksummed(catalogue, following).gtid or following.gtid
        return bool(
            result and result.gtid and result.gtid.number >= end.number and result.until >= following.at
        )
    end = end_of(catalogue, backup).gtid or walk(catalogue, backup).reached
    return ((result and result.gtid) or backup.gtid).number >= end.number


def is_open(catalogue: Catalogue, backup: Backup) -> bool:
    """Return whether the backup's window still needs a test.

    After a final failure it is tested only on request.
    """
    result = catalogue.test_result_of(backup)
    return not (result and result.failed and not result.is_retried) and not is_proven(catalogue, backup)


def reaches(catalogue: Catalogue) -> dict[str, Reach]:
    """Return each backup's Reach, by its ID. A backup's log continues through the windows of later ones."""
    found: dict[str, Reach] = {}
    for backup in reversed(catalogue.backups):
        result, following = catalogue.test_result_of(backup), successor(catalogue, backup)
        route = walk(catalogue, backup)
        archived = restorable = skip.at if (skip := route.unknown()) else route.until
        proven, failed = (result.until, result.failed) if result else (0, "")
        if failed:
            restorable = proven
        elif following and (later := found[following.id]).restorable:
            restorable = later.restorable if later.restorable < later.archived else archived
            proven = max(proven, later.proven) if is_proven(catalogue, backup) else proven
        # A test's result outlives the logs that it covers.
        restorable, proven = min(restorable, archived), min(proven, archived)
        found[backup.id] = Reach(archived, restorable, proven, failed, bool(result and result.is_partial))
    return found


def failure_tag(reason: str) -> str:
    """Return the tag of a `proof` snapshot whose window has failed."""
    return f"failed={quote(without_secrets(reason)[:400], errors='replace')}"


def gap_of(catalogue: Catalogue, backup: Backup) -> str:
    """Return why some moments before the next backup cannot be restored.

    The result is empty if all can be, or if the backup's log has expired.
    """
    route, later = walk(catalogue, backup), catalogue.backups[catalogue.backups.index(backup) + 1 :]
    skip = route.unknown()
    if not later:
        return gap_after(catalogue, route)
    if not route.logs or (skip.at if skip else route.until) >= later[0].at:
        return ""
    # A restore ends a timeline on purpose. Releases without markers did not record that.
    identity = later[0].line.partition(".")[0]
    is_restored = identity.startswith(RESTORED) and not backup.line.startswith(identity)
    if is_restored or not any(log.marker for log in route.logs):
        catalogue = Catalogue(logs=[log for log in catalogue.logs if log.line == backup.line])
    gap = gap_after(catalogue, route)
    return gap and f"{gap}; moments from {utc_text(later[0].at)} on can be restored"
