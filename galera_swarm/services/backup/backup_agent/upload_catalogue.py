"""The backups of WordPress's uploads in restic's list of snapshots. No I/O.

Their tags are `uploads`, `number`, `volumes` and `keep`. `volumes` has the random ID of the volume, and
the IDs of all volumes that were restored into it. A backup stands in only for earlier backups of these
volumes, so the backups of a new, empty volume neither hide nor expire the backups of a lost volume.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple


class Uploads(NamedTuple):
    """A backup of the uploads. number: orders the backups, whatever the clock showed. at: when it ended.

    keep: the retention policy that it was taken under.
    """

    number: int
    at: int
    id: str
    volumes: frozenset[str]
    keep: str
    size: int = 0

    def continues(self, other: "Uploads") -> bool:
        """Return whether this backup is a later state of the other backup's files."""
        return self.number > other.number and self.volumes >= other.volumes


def read_uploads(snapshot: Mapping[str, Any], tags: Mapping[str, str]) -> Uploads | None:
    """Parse a backup of the uploads.

    Returns None for any other snapshot, including one that the operator has tagged `uploads`.
    """
    if not {"uploads", "number", "volumes", "keep"} <= set(tags):
        return None
    summary = snapshot.get("summary") or {}
    return Uploads(
        number=int(tags["number"]),
        at=int(datetime.fromisoformat(summary.get("backup_end") or snapshot["time"]).timestamp()),
        id=snapshot["id"],
        volumes=frozenset(tags["volumes"].split("+")),
        keep=tags["keep"],
        size=int(summary.get("total_bytes_processed", 0)),
    )


def last_states(backups: Sequence[Uploads]) -> list[Uploads]:
    """Return the latest backup of this volume and of each lost volume, newest first."""
    found = (backup for backup in backups if not any(other.continues(backup) for other in backups))
    return sorted(found, reverse=True)
