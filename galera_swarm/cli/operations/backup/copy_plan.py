"""Plans which restic snapshots `backup-copy` copies, and which it removes from the copy. No I/O.

`source` is the stack's own repository. Anyone with root on a server can add snapshots with any tags there, so
that retention would prefer them to real ones. Therefore the copy takes no backup that claims to be older than
the last copy, or from the future, and it removes recent logs by their age alone.

Tags describe a snapshot: `at` is the time of the data, `logs` marks binary logs, and `state` a Pulumi state.
A backup consists of a `full` and an `end` snapshot, which share its name (`name` or `of`).
"""

import json
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from galera_swarm.services.backup.backup_agent.catalogue import Catalogue, Keep, read_catalogue
from galera_swarm.services.backup.backup_agent.owner import without_other_stacks
from galera_swarm.services.backup.backup_agent.retention import expired
from galera_swarm.services.backup.backup_agent.upload_catalogue import read_uploads

#: An element of `restic snapshots --json`.
Snapshot = Mapping[str, Any]
#: The tag of the snapshot that marks a complete copy. It is never copied from the source.
RECEIPT = "copied"
#: A receipt's tag with the ID of the source.
ORIGIN = "origin"
_DAY, _SLACK = 86400, 3600


def _tags(snapshot: Snapshot) -> dict[str, str]:
    return dict(tag.partition("=")[::2] for tag in snapshot.get("tags") or ())


def _time(snapshot: Snapshot) -> float:
    return datetime.fromisoformat(snapshot["time"]).timestamp()


def catalogue_of(snapshots: Sequence[Snapshot], cluster: str) -> Catalogue:
    """Return one cluster's backups and logs."""
    return read_catalogue(json.dumps([snapshot for snapshot in snapshots if snapshot["hostname"] == cluster]))


def missing(source: Sequence[Snapshot], copy: Sequence[Snapshot], cluster: str) -> list[Snapshot]:
    """Return the cluster's snapshots, and those of Pulumi's state, that the copy lacks."""
    copied_already = {(snapshot.get("original") or snapshot["id"], snapshot["tree"]) for snapshot in copy}
    return [
        snapshot
        for snapshot in source
        if (snapshot["hostname"] == cluster or "state" in _tags(snapshot)) and RECEIPT not in _tags(snapshot)
        if (snapshot.get("original") or snapshot["id"], snapshot["tree"]) not in copied_already
    ]


def is_foreign(source: Sequence[Snapshot], copy: Sequence[Snapshot], cluster: str, origin: str) -> bool:
    """Return whether the copy has backups of this cluster's name from another repository than `origin`.

    There is no receipt until a run has finished; until then, source and copy must share a snapshot.
    """
    own = [snapshot for snapshot in copy if snapshot["hostname"] == cluster]
    if origins := {tags[ORIGIN] for tags in map(_tags, own) if RECEIPT in tags and ORIGIN in tags}:
        return origins != {origin}
    return bool(own) and missing(source, own, cluster) == missing(source, [], cluster)


def to_copy(
    source: Sequence[Snapshot], copy: Sequence[Snapshot], cluster: str, keep: Keep, now: int
) -> tuple[list[str], list[str]]:
    """Return the IDs of the snapshots to copy (new and not expired), and of those refused for their date."""
    receipts = [
        int(_tags(snapshot)[RECEIPT])
        for snapshot in copy
        if RECEIPT in _tags(snapshot) and snapshot["hostname"] == cluster
    ]
    complete = {backup.name for backup in catalogue_of(copy, cluster).backups}
    new = missing(source, copy, cluster)
    gone = to_forget([*copy, *new], cluster, keep, now)
    refused, names = set[str](), set[str]()
    for snapshot in new:
        tags = _tags(snapshot)
        earliest = 0 if "logs" in tags else max(receipts, default=0) - _SLACK
        name = tags.get("of") or tags.get("name", "")
        is_second = name in complete and ("end" in tags or "full" in tags)  # reuses a copied backup's name
        dates = [int(tags.get("at", now)), *([files.at] if (files := read_uploads(snapshot, tags)) else [])]
        if is_second or not all(earliest <= at <= now + _SLACK for at in dates):
            refused.add(snapshot["id"])
            names |= {name} - complete - {""}
    new = [
        snapshot
        for snapshot in new
        if snapshot["id"] not in refused and names.isdisjoint(_tags(snapshot).values())
    ]
    unwanted = to_forget([*copy, *new], cluster, keep, now)
    return [snapshot["id"] for snapshot in new if snapshot["id"] not in unwanted], sorted(refused - gone)


def to_forget(copy: Sequence[Snapshot], cluster: str, keep: Keep, now: int) -> set[str]:
    """Return the IDs of the snapshots that the retention policy `keep` expires.

    Ages count from the newest snapshot, so a copy that is no longer updated never expires. Backups that were
    taken under another policy, as by a stack that was taken over, follow that policy.
    """
    # Another stack's snapshots stay, and displace none of this stack's.
    catalogue = without_other_stacks(catalogue_of(copy, cluster), "")
    now = min(now, max((item.at for item in [*catalogue.backups, *catalogue.logs]), default=0))
    cutoff = now - max(keep.daily, 1) * _DAY
    since = max((backup.at + 1 for backup in catalogue.backups if backup.keep not in (None, keep)), default=0)
    since = max([since, *(uploads.at + 1 for uploads in catalogue.uploads if uploads.keep != str(keep))])
    gone = expired(catalogue, keep, now=now, since=since, running_from=now - _DAY)
    gone -= {log.id for log in catalogue.logs if log.at >= cutoff - _DAY}
    latest: dict[tuple[str, ...], Snapshot] = {}
    for snapshot in sorted(copy, key=_time):
        if kind := next((kind for kind in ("state", RECEIPT) if kind in _tags(snapshot)), None):
            key = (kind, snapshot["hostname"], *snapshot["paths"])
            if (before := latest.get(key)) and (kind == RECEIPT or _time(before) < cutoff):
                gone.add(before["id"])
            latest[key] = snapshot
    return gone
