"""Reads the binary log of a backup agent's own member, and saves its files as restic snapshots.

A file may skip GTIDs that only other members have logged. It is checked for that before it is saved, and a
completed copy then takes its place (skips.py). Transactions are named by their GTID's sequence number.
A file's `before` is the last transaction before it, and `line` is the timeline in which GTIDs are unique.
"""

import functools
import re
from bisect import bisect_left
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from galera_swarm.services.agent_common.events import GTID

from . import binlog, peers, skips, timeline
from .agent import Agent
from .catalogue import Marker, Skip, foreign_tags, rank_tags
from .ddl_count import DdlCount
from .errors import BackupError
from .gaps import LogFile, files_after, log_file, resumed_at
from .system import now, remove, text_of
from .timeline import Timeline

#: A file in the spool: restic's errors.
ERRORS = "archive.err"
#: The limits of one snapshot.
_MOST_FILES, _MOST_BYTES = 100, 1 << 30


@dataclass
class Checks:
    """The files that were checked after the transaction `floor`. directory: of their completed copies."""

    directory: Path
    floor: int = 0
    files: dict[str, skips.Checked] = field(default_factory=dict)

    def __post_init__(self) -> None:
        remove(self.directory)

    def forget(self, files: Sequence[LogFile]) -> None:
        """Forget files that no further snapshot holds, and remove their copies."""
        for file in files:
            self.files.pop(file.name, None)
            remove(self.directory / file.name)


def log_directory(agent: Agent) -> Path:
    """Return the binary log's directory in the volume (see link_into in supervisor/flavors/options.py)."""
    directory = Path(agent.cluster.own.value("SELECT @@log_bin_basename")).parent
    if directory.is_relative_to(agent.config.data_dir):
        return directory
    return agent.config.keep_dir / "logs" / directory.relative_to("/")


@functools.lru_cache(maxsize=4 * _MOST_FILES)
def _read(path: Path, line: Timeline, _version: tuple[int, int]) -> LogFile:
    """Describe a log file.

    The result is cached, since every round needs it and the first transaction may be at the end of a large
    file.
    """
    with binlog.opened(path) as data:
        return log_file(path.name, binlog.head(data, line.domain), line.domain, line.local)


class MemberLog:
    """The binary log files of this agent's member, read from its volume."""

    def __init__(self, agent: Agent, line: Timeline, ddl: DdlCount | None = None) -> None:
        """Rotates the log, which ends the round of `ddl`."""
        self._agent, self._line, self._ddl = agent, line, ddl or DdlCount()
        self._directory = log_directory(agent)
        rows = peers.rotate(agent.cluster.own)
        self.names = [row[0] for row in rows]
        self._ddl.end_round(self._directory, self.names, line.domain)

    def read(self, name: str) -> LogFile:
        """Describes a file by its first events."""
        file = self._head(name)
        return replace(file, is_first=file.before in (None, self._origin))

    @functools.cached_property
    def _origin(self) -> int | None:
        """Return the transaction after which the member's log begins."""
        for name in self.names:
            with suppress(BackupError, OSError):  # it may just have expired
                if (before := self._head(name).before) is not None:
                    return before
        return None

    def _head(self, name: str) -> LogFile:
        found = (self._directory / name).stat()
        return _read(self._directory / name, self._line, (found.st_size, found.st_mtime_ns))

    def after(self, number: int) -> list[LogFile]:
        """Return the files with transactions after `number` (`files_after`).

        The last is still being written.
        """
        return files_after(map(self.read, reversed(self.names)), number)

    def paths_after(self, number: int) -> list[Path]:
        """Return the closed files of `after`."""
        return [self._directory / file.name for file in self.after(number)[:-1]]

    def contradicts(self, marker: Marker) -> bool:
        """Return whether this log has another transaction under the marker's GTID, or ends before it.

        A marker is a write with a random token, which identifies it in any member's log.
        """
        for path in self.paths_after(marker.gtid.number - 1):
            with binlog.opened(path) as data:
                if (holds := binlog.holds(data, *marker)) is not None:
                    return not holds
        return (self._head(self.names[-1]).before or 0) < marker.gtid.number

    def _created(self, name: str) -> int:
        with binlog.opened(self._directory / name) as data:
            return int(binlog.HEADER.unpack_from(data, len(binlog.MAGIC))[0])

    def complete_until(self, index: int) -> int:
        """Return the second before the last transaction that precedes this file.

        Unlogged ones may have followed.
        """
        for name in reversed(self.names[:index]):
            with binlog.opened(self._directory / name) as data:
                heads = (binlog.gtid_at(data, at) for kind, at, _ in binlog.events(data) if kind == GTID)
                if last := max((at for gtid, at, _ in heads if gtid.domain == self._line.domain), default=0):
                    return last - 1
        return self._created(self.names[0]) - 1

    def _hidden_after(self, number: int) -> Skip | None:
        """Return the unlogged writes whose numbers a bootstrap has used again (_record_last_gtid in
        services/supervisor/data/preparation.py).
        """
        noted = text_of(self._agent.config.data_dir / "galera-swarm-bootstraps")
        for at, last in re.findall(rf"(\d+) {self._line.domain}-\d+-(\d+)", noted):
            index = bisect_left(self.names, int(at), key=self._created) if int(last) > number else 0
            if 0 < index < len(self.names) and self._head(self.names[index]).before == number:
                return Skip(number, number + 1, self.complete_until(index))
        return None

    def _checked(self, file: LogFile, checks: Checks) -> skips.Checked:
        if file.name not in checks.files:
            path, domain = self._directory / file.name, self._line.domain
            is_ddl = file.name in self._ddl.explained
            found = skips.check(self._agent, path, domain, checks.floor, checks.directory, is_ddl=is_ddl)
            if hidden := self._hidden_after(file.before or 0):
                found = found._replace(unknown=hidden._replace(until=(found.unknown or hidden).until))
            checks.files[file.name] = found
        return checks.files[file.name]

    def portion(self, files: Sequence[LogFile], checks: Checks) -> tuple[int, int]:
        """Return how many of the files go into one snapshot, and the index at which the next one starts.

        The last file is never included. The index is 0 unless the snapshot has reached its limit.
        """
        size = 0
        for count, file in enumerate(files[:-1], start=1):
            size += self._checked(file, checks).path.stat().st_size
            if (count >= _MOST_FILES or size >= _MOST_BYTES) and (resumed := resumed_at(files[: count + 1])):
                return count, resumed
        return len(files) - 1, 0

    def save(
        self,
        files: Sequence[LogFile],
        checks: Checks,
        *,
        at: int | None = None,
        parent: str = "",
        marker: Marker | None = None,
        follows: int = 0,
    ) -> str:
        """Saves all files but the last, which only marks where they end. Returns the snapshot's ID.

        at: the time until which they are complete. parent: the snapshot that this one supersedes.
        follows: the highest sort key (rank) in the repository, unless the files only fill a gap.
        """
        agent, checked = self._agent, [self._checked(file, checks) for file in files[:-1]]
        paths, first = (
            [checked_file.path for checked_file in checked],
            max(files[0].start or 0, *(checked_file.start for checked_file in checked)),
        )
        unknown = "+".join(
            ".".join(map(str, checked_file.unknown)) for checked_file in checked if checked_file.unknown
        )
        tags = [
            *(
                "logs",
                f"line={self._line.name}",
                f"member={agent.config.member}",
                f"local={self._line.local}",
            ),
            *(f"first={first}", f"last={files[-1].before}", *timeline.place_tags(agent)),
            *([f"unknown={unknown}"] if unknown else []),
            *([f"marker={marker.gtid}+{marker.token}"] if marker else []),
            *foreign_tags(files[-1].foreign),
            *rank_tags(follows, now()),
            f"at={at or int(paths[-1].stat().st_mtime) - 1}",
        ]
        return agent.repository.save_files(paths, tags, parent, agent.config.spool / ERRORS)
