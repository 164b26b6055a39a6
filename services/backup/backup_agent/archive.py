"""Archives the binary log of the member that is next to be backed up. All members log the same GTIDs.

A snapshot holds all closed files from a starting file on. Each snapshot supersedes the previous one until it
reaches a size limit; then the next one starts after it. A member that received an SST has no older log, so
the archive may get a gap when that member takes over. The gap is recorded in the notebook, and any agent
whose member has those transactions fills it.

Snapshots are ordered by the cluster's GTID domain alone. With foreign domains (gtid.py), the agent therefore
writes a transaction before each snapshot, and snapshots overlap by at least one of the cluster's.
"""

import functools
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from services.agent_common.gtid import Gtid, number_in, parse_position, without

from . import binlog, timeline
from .agent import Agent
from .catalogue import foreign_tags
from .errors import BackupError
from .gaps import Gap, LogFile, files_after, gaps, log_file, needs_backup, resumed_at
from .health import room_left
from .notebook import is_claimed, replacing
from .restic import LOCKED, ResticError
from .schedule import Note, Notes, candidates
from .sql import SqlError
from .system import new_id, note, now, say, text_of
from .timeline import Timeline

#: Files in the spool: the time archived so far, with any error; restic's errors; a request to archive now.
ARCHIVED, ERRORS, WAKE = "archived", "archive.err", "archive-now"
_POSITION = "SELECT @@gtid_binlog_pos"
_IDLE_SECONDS = 300
_MOST_FILES, _MOST_BYTES = 100, 1 << 30
#: Seconds for which a member is skipped after it has failed to archive.
_EXCUSED_SECONDS = 600
_SUPERSEDED = 10
#: Minimum free space on the repository's disk. Archiving continues for longer than backups do.
_FREE_PERCENT = 5


def log_directory(agent: Agent) -> Path:
    """Where the member's binary log is in its volume (keep_logs in services/galera/server.sh)."""
    directory = Path(agent.cluster.own.value("SELECT @@log_bin_basename")).parent
    if directory.is_relative_to(agent.config.data_dir):
        return directory
    return agent.config.keep_dir / "logs" / directory.relative_to("/")


@functools.lru_cache(maxsize=4 * _MOST_FILES)
def _read(path: Path, line: Timeline, _version: tuple[int, int]) -> LogFile:
    """Cached, since every round asks again and the first transaction may be at the end of a large file."""
    with binlog.opened(path) as data:
        return log_file(path.name, binlog.head(data, line.domain), line.domain, line.local)


class MemberLog:
    """The binary log files of this agent's member, read from its volume."""

    def __init__(self, agent: Agent, line: Timeline) -> None:
        self._agent, self._line = agent, line
        self._directory = log_directory(agent)
        rows = agent.cluster.own.query("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS; SHOW BINARY LOGS", 60)
        self.names = [row[0] for row in rows]

    def read(self, name: str) -> LogFile:
        """Describes a file by its first events."""
        one = self._head(name)
        return replace(one, is_first=one.before in (None, self._origin))

    @functools.cached_property
    def _origin(self) -> int | None:
        """The transaction after which the member's log begins."""
        for name in self.names:
            with suppress(BackupError, OSError):  # it may just have expired
                if (before := self._head(name).before) is not None:
                    return before
        return None

    def _head(self, name: str) -> LogFile:
        found = (self._directory / name).stat()
        return _read(self._directory / name, self._line, (found.st_size, found.st_mtime_ns))

    def after(self, number: int) -> list[LogFile]:
        """The files with transactions after `number` (`files_after`). The last is still being written."""
        return files_after(map(self.read, reversed(self.names)), number)

    def portion(self, files: Sequence[LogFile]) -> tuple[int, int]:
        """How many of the files, never the last, go into one snapshot; and the index of the file that starts
        the next snapshot if this one is full, else 0."""
        size = 0
        for count, one in enumerate(files[:-1], start=1):
            size += (self._directory / one.name).stat().st_size
            if (count >= _MOST_FILES or size >= _MOST_BYTES) and (resumed := resumed_at(files[: count + 1])):
                return count, resumed
        return len(files) - 1, 0

    def save(self, files: Sequence[LogFile], *, at: int | None = None, parent: str = "") -> str:
        """Saves all files but the last, which only marks where they end. Returns the snapshot's ID."""
        agent, paths = self._agent, [self._directory / one.name for one in files[:-1]]
        tags = [
            *(
                "logs",
                f"line={self._line.name}",
                f"member={agent.config.member}",
                f"local={self._line.local}",
            ),
            *(f"first={files[0].start}", f"last={files[-1].before}", *timeline.place_tags(agent)),
            *foreign_tags(files[-1].foreign),
            f"at={at or int(paths[-1].stat().st_mtime) - 1}",
        ]
        return agent.repository.save_files(paths, tags, parent, agent.config.spool / ERRORS)


class Archiver:
    """Archives when it is this member's turn. Every agent calls `poll` every few seconds."""

    def __init__(self, agent: Agent) -> None:
        self._agent = agent
        self._line = ""
        self._files: list[LogFile] = []
        """The newest snapshot's files and the file after them; empty until the start is known."""
        self._parent, self._at = "", 0
        self._position: tuple[int, set[Gtid]] | None = None
        self._superseded: list[str] = []
        self._faults, self._last_error = 0, ""
        self._examined: tuple[Note, ...] = ()
        self._offered = Note()

    def poll(self, *, is_urgent: bool = False) -> None:
        """Archives if it is this member's turn, else fills gaps. is_urgent: even if nothing is new."""
        self._at = 0 if is_urgent else self._at
        agent, began, state = self._agent, now(), self._agent.config.spool / ARCHIVED
        notes = agent.notebook.read()
        if self._whose_turn(notes) != agent.config.member:
            self._files = []
            self._help_out(notes)
            return
        try:
            self._archive(notes)
        except (BackupError, OSError) as exc:
            self._files, self._faults = [], self._faults + 1
            note(state, f"{(text_of(state).split() or ['0'])[0]}\t{exc}")
            if str(exc) != self._last_error:
                say(f"the binary log is not archived: {exc}")
            self._last_error = str(exc)
            if self._faults % 3 == 0:
                agent.notebook.write("nologs", str(exc))
            return
        self._faults, self._last_error = 0, ""
        note(state, str(began))
        self._watch_gaps(notes)
        self._forget_superseded(notes)

    def _whose_turn(self, notes: Notes) -> str:
        names = candidates(self._agent.cluster.standings())
        excused = notes["nologs"].member if notes["nologs"].at > now() - _EXCUSED_SECONDS else ""
        return next((name for name in names if name != excused), names[0] if names else "")

    def _archive(self, notes: Notes) -> None:
        agent, line = self._agent, timeline.checked(self._agent, notes)
        if line.name != self._line:
            self._line, self._files = line.name, []
        at, position = now() - 1, parse_position(agent.cluster.own.value(_POSITION))
        number = number_in(position, line.domain)
        foreign = set(without(position.values(), line.domain, line.local))
        is_idle = (number, foreign) == self._position
        if self._files and is_idle and now() - self._at < _IDLE_SECONDS:
            return
        percent, advice = room_left(notes, now())
        if percent < _FREE_PERCENT:
            raise BackupError(advice)
        if foreign or len(self._files) < 2:  # a log that began with an SST may hide foreign domains
            write = replacing("count", Note(agent.config.member, now(), new_id()))
            with suppress(SqlError):  # a long DDL statement blocks writes, and must not block the archive
                number = number_in(parse_position(agent.cluster.own.value(write + _POSITION)), line.domain)
        archived = None if self._files else self._archived(line, number)
        log = MemberLog(agent, line)
        files = self._continued(log) if archived is None else log.after(archived)
        if archived is not None:
            self._parent, self._examined = "", ()
        if not files:  # the member's files have expired or been replaced
            self._files = []
            self._archive(notes)
        elif len(files) > 1 and files[0].before is not None:
            self._save(log, files, at)
            # One more snapshot follows the last transaction, so that its second becomes restorable soon.
            self._position, self._at = (number, foreign), at if is_idle else 0

    def _archived(self, line: Timeline, present: int) -> int:
        """The transaction to continue from: the last archived one, or else the first that a backup needs."""
        catalogue = self._agent.repository.open()
        needed = min((one.gtid.number for one in catalogue.backups if one.line == line.name), default=present)
        return min(
            max((one.last for one in catalogue.logs if one.line == line.name), default=needed), present
        )

    def _continued(self, log: MemberLog) -> list[LogFile]:
        """The files since the current snapshot's start; none if they expired or an SST replaced them."""
        base = self._files[0]
        if base.name not in log.names:
            return []
        files = files_after(map(log.read, reversed(log.names[log.names.index(base.name) :])), -1)
        return files if files[:1] == [base] and all(one.before is not None for one in files) else []

    def _save(self, log: MemberLog, files: list[LogFile], at: int) -> None:
        is_last = False
        while not is_last:
            count, resumed = log.portion(files)
            is_last = count == len(files) - 1
            saved = log.save(files[: count + 1], at=at if is_last else None, parent=self._parent)
            self._superseded += [self._parent] if self._parent and count >= len(self._files) - 1 else []
            self._parent, self._files = ("", files[resumed : resumed + 1]) if resumed else (saved, files)
            files = files[resumed:]

    def _forget_superseded(self, notes: Notes) -> None:
        if len(self._superseded) < _SUPERSEDED or is_claimed(notes, "job") or is_claimed(notes, "reading"):
            return
        try:
            self._agent.repository.exclusively("forget", *self._superseded[:500], seconds=0)
        except ResticError as exc:
            if exc.status == LOCKED:
                return
            say(f"superseded snapshots of the binary log stay until the next backup: {exc}")
        del self._superseded[:500]

    def _watch_gaps(self, notes: Notes) -> None:
        """Looks for gaps after a takeover and after each backup, until each is filled or given up."""
        agent, missing = self._agent, notes["missing"]
        is_overdue = bool(missing.at) and now() - missing.at > 3 * agent.config.archive_seconds + 30
        if (notes["full"], missing) == self._examined and not is_overdue:
            return
        catalogue = agent.repository.catalogue()
        for gap in reversed(gaps(catalogue, self._line, now())):
            wanted = f"{gap.line} {gap.after} {gap.until}"
            if wanted == missing.text and is_overdue:
                say(f"{gap} are in no member's binary log any more")
                if needs_backup(catalogue, gap):
                    why = (
                        f"{gap} could not be archived: later moments can be restored once the next"
                        " backup is there"
                    )
                    agent.notebook.write("gap", why)
            elif wanted == missing.text:
                is_overdue = False
            elif self._fill(gap, notes):
                continue
            else:
                agent.notebook.write("missing", wanted)
                is_overdue = False
            break
        if is_overdue:
            agent.notebook.delete("missing")
        self._examined = (notes["full"], Note() if is_overdue else missing)

    def _help_out(self, notes: Notes) -> None:
        missing = notes["missing"]
        if not missing.at or missing == self._offered:
            return
        line, after, until = missing.text.split()
        if self._fill(Gap(line, int(after), int(until)), notes):
            self._agent.notebook.delete("missing")
        self._offered = missing

    def _fill(self, gap: Gap, notes: Notes) -> bool:
        """Archives the gap from this member's log. Returns whether the log had it."""
        line = timeline.present(self._agent, notes)
        if line.name != gap.line:
            return False
        log = MemberLog(self._agent, line)
        files = log.after(gap.after)
        with suppress(StopIteration):
            files = files[: 1 + next(i for i, one in enumerate(files) if (one.before or 0) >= gap.until)]
            if not files[0].is_after(gap.after):
                say(f"archives {gap}, which the archiving member does not have")
                while len(files) > 1:
                    count, resumed = log.portion(files)
                    log.save(files[: count + 1])
                    files = files[resumed:] if count < len(files) - 1 else []
                return True
        return False
