"""How far restore tests have proven the archived binary log.

A backup's window is the log from it to the checksums of the next backup of its timeline, or else as far as
the log goes. A restore test stores a `proof` for each window that it enters (catalogue.py).
"""

from typing import NamedTuple

from .catalogue import Backup, Catalogue
from .plan import Target, shortfall, walk


class Reach(NamedTuple):
    """Times. restorable: `archived`, unless a test has failed before it. proven: 0 if never tested.

    failed: why the backup's own window failed its test. is_partial: that test left tables out.
    """

    archived: int
    restorable: int
    proven: int
    failed: str
    is_partial: bool


def checksummed(catalogue: Catalogue, backup: Backup) -> Target:
    """The transaction at which a backup's checksums were taken, or its own if there are none."""
    rows = catalogue.rows_of(backup)
    if rows and rows.gtid:
        return Target(gtid=rows.gtid, foreign=rows.foreign)
    return Target(gtid=backup.gtid, foreign=backup.foreign)


def successor(catalogue: Catalogue, backup: Backup) -> Backup | None:
    """The next backup of its timeline, if the archive leads there."""
    later = catalogue.backups[catalogue.backups.index(backup) + 1 :]
    if following := next((one for one in later if one.line == backup.line), None):
        end = checksummed(catalogue, following)
        return None if shortfall(walk(catalogue, backup, end), end) else following
    return None


def is_proven(catalogue: Catalogue, backup: Backup) -> bool:
    """Whether its whole window has been replayed. An empty one needs no test."""
    proof, following = catalogue.proof_of(backup), successor(catalogue, backup)
    if proof and proof.failed:
        return False
    if following:  # only a test that came after the next backup can have compared with it
        end = checksummed(catalogue, following).gtid or following.gtid
        return bool(proof and proof.gtid and proof.gtid.number >= end.number and proof.until >= following.at)
    return ((proof and proof.gtid) or backup.gtid).number >= walk(catalogue, backup).reached.number


def is_open(catalogue: Catalogue, backup: Backup) -> bool:
    """Whether its window still awaits a test. After a final failure it is tested only on request."""
    proof = catalogue.proof_of(backup)
    return not (proof and proof.failed and not proof.is_retried) and not is_proven(catalogue, backup)


def reaches(catalogue: Catalogue) -> dict[str, Reach]:
    """By the ID of each backup. Its log goes on through the windows of later ones."""
    found: dict[str, Reach] = {}
    for backup in reversed(catalogue.backups):
        proof, following = catalogue.proof_of(backup), successor(catalogue, backup)
        archived = restorable = walk(catalogue, backup).until
        proven, failed = (proof.until, proof.failed) if proof else (0, "")
        if failed:
            restorable = proven
        elif following and (later := found[following.id]).restorable:
            restorable = later.restorable if later.restorable < later.archived else archived
            proven = max(proven, later.proven) if is_proven(catalogue, backup) else proven
        # A proof outlives the logs that it is about.
        restorable, proven = min(restorable, archived), min(proven, archived)
        found[backup.id] = Reach(archived, restorable, proven, failed, bool(proof and proof.is_partial))
    return found
