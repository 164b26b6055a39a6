"""The content of a backup repository, read from restic's list of snapshots. Tags identify each snapshot:

full   name member line [keep]           the stream of mariadb-backup
end    of at gtid version size [seqno point]   completes the backup with that name
rows   of gtid                           its tables' row counts and checksums (tables.py)
logs   line member first last at [seqno point local]   binary log files with transactions first+1 to last
proof  of until gtid [failed retry partial]   how far a restore test got from that backup, and why no further
owner  turn uuid switch [others]         the cluster that writes here (owner.py)
uploads  number volumes keep             WordPress's uploads (upload_catalogue.py)

`logs` may name a `marker` in them (peers.py), and `unknown` transactions that they may lack (skips.py).
`end`, `rows` and `logs` have a tag `foreign` if there are foreign domains (gtid.py): where they end in those.
`logs` hold every foreign transaction between the cluster's transactions `first` and `last`.

Snapshots are ordered by their dates, unless a clock was wrong: an `end`, `logs` or `proof` that follows a
snapshot with a later date has the tag `rank`, a number above that date, and is ordered by it.

Earlier releases added the tags of `end` to the `full` snapshot itself.

`line` is the timeline within which a GTID is unique. A foreign domain holds transactions that came by
asynchronous replication.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, NamedTuple
from urllib.parse import unquote

from galera_swarm.services.agent_common.gtid import Gtid, parse_gtid, parse_gtids

from .errors import BackupError
from .upload_catalogue import Uploads, read_uploads

STREAM = "galera.xbstream.zst"
#: The first letter of a timeline that a restore began.
RESTORED = "r"


class Keep(NamedTuple):
    """The retention policy, `backup.keep`."""

    last: int
    daily: int
    weekly: int
    monthly: int

    def __str__(self) -> str:
        return ".".join(map(str, self))


class Marker(NamedTuple):
    """A transaction that can be recognised in any member's log."""

    gtid: Gtid
    token: str


class Skip(NamedTuple):
    """A log has no transactions after+1 to until. at: the last moment that is certainly before them."""

    after: int
    until: int
    at: int

    def __str__(self) -> str:
        return (
            f"transactions {self.after + 1} to {self.until} are in no binary log (writes with sql_log_bin=0,"
            " or DDL without effect)"
        )


class Owner(NamedTuple):
    """An `owner` snapshot. turn: counts the changes of owner. uuid: the owning cluster's.

    switch: a random ID of its stack. others: those of stacks that wrote at the same time, joined by `+`.
    """

    turn: int
    uuid: str
    switch: str
    others: str = ""


def parse_keep(text: str) -> Keep:
    """Parses the format of `Keep.__str__`."""
    return Keep(*map(int, text.split(".")))


@dataclass(frozen=True, kw_only=True)
class Entry:
    """A backup or an archived log.

    at: it holds everything committed until then. line: its GTID timeline (timeline.py).
    seqno, point: Galera's seqno at that time, and the last point of the cluster's lineage.
    foreign: its last GTIDs in foreign domains; the newest of a domain comes last.
    ranked: its tag `rank`, or 0.
    """

    id: str
    at: int
    line: str
    member: str = ""
    size: int = 0
    seqno: int | None = None
    point: str = "-"
    foreign: tuple[Gtid, ...] = ()
    ranked: int = 0

    @property
    def rank(self) -> tuple[int, int]:
        """Orders entries as they were written, whatever the clocks showed."""
        return self.ranked or self.at, self.at

    @property
    def short(self) -> str:
        """Return the abbreviated ID that users see."""
        return self.id[:8]


@dataclass(frozen=True, kw_only=True)
class Backup(Entry):
    """A complete full backup. path: of the stream in the snapshot. keep: the policy it was taken under."""

    gtid: Gtid
    name: str = ""
    version: str = ""
    path: str = f"/{STREAM}"
    keep: Keep | None = None


@dataclass(frozen=True, kw_only=True)
class Log(Entry):
    """Archived binary log files. local: the GTID domain of their member's unreplicated writes."""

    first: int
    last: int
    local: int | None = None
    marker: Marker | None = None
    unknown: tuple[Skip, ...] = ()

    @property
    def domain(self) -> int:
        """Return the cluster's GTID domain."""
        return _domain_of(self.line)

    def replays(self, domain: int) -> bool:
        """Return whether a restore replays the domain. If the local one is unknown, only the cluster's is."""
        return domain == self.domain or self.local not in (None, domain)


@dataclass(frozen=True, kw_only=True)
class Part:
    """A snapshot that belongs to the backup named `of`: `end`, `rows`, `proof`, or a `full` without its end.

    For a restore test, `until` is the time that its replay reached, and `failed` is why it stopped.
    is_retried: the failure may be temporary, like an outage. is_partial: not all tables were compared.
    """

    id: str
    kind: str
    of: str
    line: str = ""
    started: int = 0
    gtid: Gtid | None = None
    foreign: tuple[Gtid, ...] = ()
    until: int = 0
    failed: str = ""
    is_retried: bool = False
    is_partial: bool = False


@dataclass(frozen=True, kw_only=True)
class Catalogue:
    """A cluster's snapshots, oldest first. is_shared: the repository also has another cluster's."""

    backups: list[Backup] = field(default_factory=list)
    logs: list[Log] = field(default_factory=list)
    parts: list[Part] = field(default_factory=list)
    uploads: list[Uploads] = field(default_factory=list)
    owner: Owner | None = None
    is_shared: bool = False

    def __post_init__(self) -> None:
        self.backups.sort(key=lambda backup: (backup.rank, backup.gtid.number, backup.id))
        self.logs.sort(key=lambda log: (log.rank, log.last, log.id))

    @property
    def highest_rank(self) -> int:
        """Return the rank that the next entry has to exceed (`rank_tags`)."""
        return max((entry.rank[0] for entry in [*self.backups, *self.logs]), default=0)

    def last_marker(self, line: str) -> Marker | None:
        """Return the newest marker that is archived in a timeline."""
        return next((log.marker for log in reversed(self.logs) if log.line == line and log.marker), None)

    def rows_of(self, backup: Backup) -> Part | None:
        """Return the snapshot with the checksums that were taken after a backup."""
        return next((part for part in self.parts if part.kind == "rows" and part.of == backup.name), None)

    def test_result_of(self, backup: Backup) -> Part | None:
        """Return the latest result of a restore test for the log that follows a backup."""
        results = (part for part in reversed(self.parts) if part.kind == "proof" and part.of == backup.name)
        return max(results, key=lambda result: result.started, default=None)


def series(version: str) -> str:
    """Return the release series, such as `10.11` for `10.11.14-MariaDB`."""
    return ".".join(version.split(".")[:2])


def foreign_tags(gtids: Sequence[Gtid]) -> list[str]:
    """Return the tag for foreign GTIDs, joined by `+` since a tag cannot contain commas."""
    return [f"foreign={'+'.join(map(str, gtids))}"] if gtids else []


def rank_tags(highest: int, now: int) -> list[str]:
    """Return the tag that places a new snapshot after the rank `highest`, if its date does not."""
    return [f"rank={highest + 1}"] if highest > now else []


def read_catalogue(text: str, cluster: str = "") -> Catalogue:
    """Parses the output of `restic snapshots --json`, ignoring snapshots that are not ours."""
    try:
        tagged = [
            (snapshot, dict(tag.partition("=")[::2] for tag in snapshot.get("tags") or ()))
            for snapshot in json.loads(text)
        ]
        names = {
            snapshot.get("hostname", cluster) for snapshot, tags in tagged if {"line", "switch"} & set(tags)
        }
        own = [
            (snapshot, tags)
            for snapshot, tags in tagged
            if cluster in ("", snapshot.get("hostname", cluster))
        ]
        return replace(_sorted_out(own), is_shared=bool(cluster and names - {cluster}))
    except (ValueError, KeyError, TypeError, IndexError) as exc:
        message = f"restic's list of snapshots cannot be read: {exc!r}"
        raise BackupError(message) from exc


def _sorted_out(tagged: list[tuple[dict[str, Any], dict[str, str]]]) -> Catalogue:
    """Build the catalogue from pairs of a snapshot's JSON and its tags. A tag without a value maps to ""."""
    ends = {tags["of"]: tags for _, tags in tagged if "end" in tags and "of" in tags}
    backups, logs, parts = [], [], []
    for snapshot, own in tagged:
        tags = {**ends.get(own.get("name", ""), {}), **own}
        if "full" in own and "at" in tags:
            backups.append(_backup(snapshot, tags))
        elif "logs" in own and "at" in tags:
            logs.append(_log(snapshot, tags))
        elif kind := next((kind for kind in ("full", "end", "rows", "proof") if kind in own), None):
            of, started = own.get("of") or own.get("name", ""), datetime.fromisoformat(snapshot["time"])
            parts.append(
                Part(
                    id=snapshot["id"],
                    kind=kind,
                    of=of,
                    line=own.get("line", ""),
                    started=int(own.get("rank", started.timestamp())),
                    gtid=parse_gtid(own.get("gtid", "")),
                    foreign=parse_gtids(own.get("foreign", "")),
                    until=int(own.get("until", 0)),
                    failed=unquote(own.get("failed", "")),
                    is_retried="retry" in own,
                    is_partial="partial" in own,
                )
            )
    claims = (tags for _, tags in tagged if "owner" in tags)
    owners = (
        Owner(int(claim["turn"]), claim["uuid"], claim["switch"], claim.get("others", "")) for claim in claims
    )
    uploads = sorted(filter(None, (read_uploads(*pair) for pair in tagged)))
    return Catalogue(
        backups=backups, logs=logs, parts=parts, uploads=uploads, owner=max(owners, default=None)
    )


def _log(snapshot: Mapping[str, Any], tags: Mapping[str, str]) -> Log:
    marked, _, token = tags.get("marker", "").partition("+")
    return Log(
        **_common(snapshot, tags),
        first=int(tags["first"]),
        last=int(tags["last"]),
        local=int(tags["local"]) if "local" in tags else None,
        marker=Marker(gtid, token) if (gtid := parse_gtid(marked)) else None,
        unknown=tuple(
            Skip(*map(int, skip.split("."))) for skip in tags.get("unknown", "").split("+") if skip
        ),
    )


def _common(snapshot: Mapping[str, Any], tags: Mapping[str, str]) -> dict[str, Any]:
    return {
        "id": snapshot["id"],
        "at": int(tags["at"]),
        "line": tags.get("line", ""),
        "member": tags.get("member", ""),
        "size": int(tags.get("size") or (snapshot.get("summary") or {}).get("total_bytes_processed", 0)),
        "seqno": int(tags["seqno"]) if "seqno" in tags else None,
        "ranked": int(tags.get("rank", 0)),
        "point": tags.get("point", "-"),
        "foreign": parse_gtids(tags.get("foreign", "")),
    }


def _domain_of(line: str) -> int:
    """Return the GTID domain in a timeline's name, which begins with ID.DOMAIN; 0 if it has none."""
    return int([*line.split("."), "0"][1])


def _backup(snapshot: Mapping[str, Any], tags: Mapping[str, str]) -> Backup:
    before_any = Gtid(_domain_of(tags.get("line", "")), 0, 0)
    return Backup(
        **_common(snapshot, tags),
        gtid=parse_gtid(tags.get("gtid", "")) or before_any,
        name=tags.get("name", ""),
        version=tags.get("version", ""),
        path=snapshot["paths"][0],
        keep=parse_keep(tags["keep"]) if "keep" in tags else None,
    )
