"""Keeps data aside that an SST would overwrite, if it may hold acknowledged changes that no other member has.

That is the data of a member that has lost Galera's inconsistency vote, and other data that is not shown to be
contained in the cluster's. Each case has a directory voted-out/TIME with:

event         POSITION, VOTES and STATEMENT, with tabs between them; `galera-swarm resync` writes none
pending       until the data has been dealt with
data/         the old data directory; or `not-kept`, with the reason
acknowledged  by the operator
"""

import re
import shutil
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.member import NULL_UUID
from galera_swarm.services.supervisor.volume import Volume, disk_usage, sync

#: The operator's request for an SST, with the donor if one was named.
RESYNC = "operator/resync"
#: That donor stays until this member is Primary: after a failed SST, another would deliver the very data that
#: the operator has rejected.
DONOR = "operator/donor"
_NOT_DATA = re.compile(r"\.galera-swarm|lost\+found|grastate\.dat|galera\.cache|galera-swarm-mark|.*\.pem")
#: Binary and relay logs (NAME.000001), and query logs.
_LOG = re.compile(r"(?!aria_log\.).*\.([0-9]+|log)")


@dataclass(frozen=True, kw_only=True)
class Incident:
    """data: `kept`, `pending` or `deleted`; or else why it was not kept. The last three may be empty."""

    time: int
    is_new: bool
    data: str
    position: str
    votes: str
    statement: str


class KeptData:
    def __init__(self, volume: Volume) -> None:
        self._volume = volume

    def _records(self, with_entry: str = "") -> list[str]:
        records = sorted(
            f"voted-out/{path.name}"
            for path in self._volume.keep.glob("voted-out/*")
            if path.name.isdecimal()
        )
        return [record for record in records if self._volume.has(f"{record}/{with_entry}")]

    def _new_record(self) -> str:
        record = f"voted-out/{int(time.time())}"
        try:
            self._volume.make_directory(record)
        except OSError:
            self._volume.free_reserve()
            self._volume.make_directory(record)
        return record

    # ---- events ----

    def record_event(self, position: str, votes: str = "", statement: str = "") -> None:
        record = self._new_record()
        self._volume.write_durably(f"{record}/event", f"{position}\t{votes or '-'}\t{statement or '-'}")
        self._volume.write_durably(f"{record}/pending", "yes")

    def incidents(self) -> Iterator[Incident]:
        has, read = self._volume.has, self._volume.read
        for record in self._records():
            data = "kept" if has(f"{record}/data") else read(f"{record}/not-kept") or "deleted"
            words = ["" if word == "-" else word for word in read(f"{record}/event").split("\t")]
            position, votes, statement, *_ = *words, "", ""
            yield Incident(
                time=int(record.partition("/")[2]),
                is_new=has(f"{record}/event") and not has(f"{record}/acknowledged"),
                data="pending" if has(f"{record}/pending") else data,
                position=position,
                votes=votes,
                statement=statement,
            )

    def has_event_at(self, position: str) -> bool:
        return any(incident.position == position for incident in self.incidents())

    def has_replaced_unrecovered_data(self) -> bool:
        """Return whether that has happened since the operator last acknowledged it."""
        return any(each.is_new and each.position.startswith(f"{NULL_UUID}:") for each in self.incidents())

    def is_pending(self, entry: str) -> bool:
        """Return whether a record whose data has not been dealt with has that entry."""
        return any(self._volume.has(f"{record}/{entry}") for record in self._records("pending"))

    def settle_pending(self) -> None:
        self._volume.remove(*(f"{record}/pending" for record in self._records("pending")))

    def acknowledge(self, times: Sequence[int], *, deletes_data: bool) -> None:
        """Only the events that the operator was shown are named."""
        for record in {f"voted-out/{each:d}" for each in times}.intersection(self._records()):
            path = self._volume.keep / record
            if (path / "pending").exists() or ((path / "data").is_dir() and not deletes_data):
                self._volume.write_durably(f"{record}/acknowledged", "yes")
            else:
                with suppress(FileNotFoundError):  # If that is interrupted, the event is still shown.
                    shutil.rmtree(path / "data")
                shutil.rmtree(path)

    # ---- a resync ----

    def request_resync(self, donor: str) -> None:
        self._volume.make_directory("operator")
        self._volume.write_durably(RESYNC, donor)

    def wanted_donor(self) -> str:
        """Return nothing if any member may donate."""
        return self._volume.read(RESYNC if self._volume.has(RESYNC) else DONOR)

    def take_resync_request(self) -> bool:
        """Call this only when joining a Primary component, so that a resync never discards the only copy."""
        volume = self._volume
        if is_requested := volume.has(RESYNC):
            volume.write_durably(DONOR, volume.read(RESYNC))
            (volume.keep / RESYNC).replace(volume.keep / self._new_record() / "pending")
        return is_requested

    # ---- the data ----

    def _old_data(self) -> list[Path]:
        return [path for path in self._volume.data.iterdir() if not _NOT_DATA.fullmatch(path.name)]

    def has_room_for_copy(self) -> bool:
        """After the SST, a tenth of the volume or the size of the data must be free, whichever is less.

        A tenth is the disk alert's threshold. Logs do not count: moving them takes no space, and an SST
        brings at most one freshly rotated binary log.
        """
        size = sum(
            disk_usage(path) for path in self._old_data() if path.is_dir() or not _LOG.fullmatch(path.name)
        )
        free, total = self._volume.space_kib()
        return free >= size + min(size, total / 10)

    def commit_to_keeping(self, position: str) -> None:
        """From now on the data is kept, whatever happens to the free space."""
        if not self.is_pending("event"):
            self.record_event(position)
        record = next(each for each in self._records("pending") if self._volume.has(f"{each}/event"))
        (self._volume.keep / record / "data").mkdir(exist_ok=True)
        sync(self._volume.keep / record)

    def move_aside(self) -> None:
        """Call this once the data is marked as discarded, so that an interrupted move resumes."""
        volume = self._volume
        for record in self._records("pending"):
            target = volume.keep / record / "data"
            if not target.is_dir() and not (volume.data / "ibdata1").exists():
                continue
            if target.is_dir() or self.has_room_for_copy():
                target.mkdir(exist_ok=True)
                for path in self._old_data():
                    path.replace(target / path.name)
                sync(target, volume.data)
                say(f"Moved the old data to {target} before the SST")
            else:
                with suppress(OSError):
                    volume.write(f"{record}/not-kept", "the volume had no room for a second copy")
                say(
                    "The volume has no room to keep the old data;"
                    " the SST overwrites it, as the operator asked"
                )
