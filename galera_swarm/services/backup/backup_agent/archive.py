"""Archives the binary log of the member that is next to be backed up, or of a donor if none is Synced.

A snapshot holds all closed files from a starting file on. Each snapshot supersedes the previous one until it
reaches a size limit; then the next one starts after it. A member that received an SST has no older log, so
the archive may get a gap when that member takes over. The gap is recorded in the notebook, and any agent
whose member has those transactions fills it.

The agent writes a marker before each snapshot (peers.py). It reveals GTIDs that the log has skipped since its
last transaction (skips.py), and shows the next member whether its own numbers continue the archive. Snapshots
are ordered by the cluster's GTID domain alone, so with foreign domains (gtid.py) they overlap by a marker.

The notebook is the agents' shared table (notebook.py). A marker is a write with a random token, which can be
found in every member's log. A `line` is a timeline, within which a GTID is unique (timeline.py).

Of the notebook's rows, `missing` names a gap for any agent to fill, `gap` and `due` request a backup, `full`
is the last backup, `nologs` names a member that failed to archive, and `apart` means that GTIDs differ.
"""

from contextlib import suppress

from . import peers, skips, timeline
from .agent import Agent
from .catalogue import Catalogue, Marker
from .ddl_count import DdlCount
from .errors import BackupError
from .gaps import Gap, LogFile, files_after, gaps, needs_backup
from .health import free_space
from .member_log import Checks, MemberLog
from .notebook import is_claimed
from .plan import walk
from .restic import LOCKED, ResticError
from .schedule import Note, Notes, Standing, archivers, candidates
from .sql import SqlError
from .system import log_line, note, now, remove, text_of
from .timeline import Timeline

#: Files in the spool: the time archived so far, with any error; a request to archive now.
ARCHIVED, WAKE = "archived", "archive-now"
_IDLE_SECONDS = 300
#: Seconds after which GTIDs are compared and the repository is examined, even if no member has changed.
_CHECK_SECONDS = 300
#: Seconds for which a gap is not reported: another agent may fill it, or a backup is already due.
_REPAIR_SECONDS = 55
#: Seconds for which a member is skipped after it has failed to archive.
_SKIPPED_SECONDS = 600
#: Superseded snapshots are forgotten once there are this many, since that locks the whole repository.
_SUPERSEDED = 10
#: Minimum free space on the repository's disk. Archiving continues for longer than backups do.
_FREE_PERCENT = 5


def archiving_member(notes: Notes, members: list[Standing]) -> str:
    """Return the member that archives now; empty if none takes writes."""
    names = archivers(members)
    skipped_member = notes["nologs"].member if notes["nologs"].at > now() - _SKIPPED_SECONDS else ""
    return next((name for name in names if name != skipped_member), names[0] if names else "")


class Archiver:
    """Archives when it is this member's turn. Every agent calls `poll` every few seconds."""

    def __init__(self, agent: Agent) -> None:
        self._agent = agent
        self._line = ""
        self._files: list[LogFile] = []
        """The newest snapshot's files and the file after them; empty until the start is known."""
        self._parent, self._at = "", 0
        """The snapshot that the next one supersedes; and the last one's time, or 0 to force another."""
        self._highest_rank = 0
        self._seqno = -1
        """Galera's seqno, as long as nothing has followed the marker."""
        self._marker: Marker | None = None
        self._checks = Checks(agent.config.backup_dir / f"{peers.SCRATCH}own")
        self._ddl = DdlCount()
        self._compared: object = None
        self._unreached, self._line_since = "", 0
        """Why no backup leads to the present."""
        self._superseded: list[str] = []
        self._faults, self._last_error = 0, ""
        self._examined: tuple[object, ...] = ()
        """The circumstances of the last search for gaps. Clearing this value forces a new search."""
        self._offered = Note()
        self._lost: Gap | None = None

    def poll(self, *, is_urgent: bool = False) -> None:
        """Archives if it is this member's turn, else fills gaps. is_urgent: even if nothing is new."""
        self._at = 0 if is_urgent else self._at
        agent, began, state = self._agent, now(), self._agent.config.spool / ARCHIVED
        notes, members = agent.notebook.read(), agent.cluster.standings()
        if archiving_member(notes, members) != agent.config.member:
            self._files, self._ddl = [], DdlCount()
            remove(self._checks.directory)
            self._fill_for_others(notes)
            return
        try:
            self._archive(notes, members)
            self._watch_gaps(notes)
        except (BackupError, OSError) as exc:
            self._files, self._faults = [], self._faults + 1
            note(state, f"{(text_of(state).split() or ['0'])[0]}\t{exc}")
            if str(exc) != self._last_error:
                log_line(f"the binary log is not archived: {exc}")
            self._last_error = str(exc)
            if self._faults % (2 if isinstance(exc, skips.UndecidedError) else 3) == 0:
                agent.notebook.write("nologs", str(exc))
            return
        self._faults, self._last_error = 0, ""
        note(state, str(began))
        self._forget_superseded(notes)

    def _archive(self, notes: Notes, members: list[Standing]) -> None:
        """Write a marker, rotate the log and save its closed files, unless the cluster has been idle."""
        agent, at = self._agent, now() - 1
        circumstances = ([(member.id, member.state) for member in members], now() // _CHECK_SECONDS)
        is_idle = int(agent.cluster.own.status("wsrep_last_committed")) == self._seqno
        is_idle &= bool(candidates(members))  # a desynced member may just have stopped applying
        compares = not is_idle and (not self._files or circumstances != self._compared)
        line = timeline.checked(agent, notes, compares=compares)
        self._compared = circumstances if compares else self._compared
        if line.name != self._line:
            self._line, self._line_since, self._files, is_idle = line.name, now(), [], False
        if self._files and is_idle and abs(now() - self._at) < _IDLE_SECONDS:
            return
        percent, advice = free_space(notes, now())
        if percent < _FREE_PERCENT:
            raise BackupError(advice)
        catalogue = None if self._files else agent.repository.open()
        alone = [agent.cluster.own] if sum(member.serves for member in members) == 1 else []
        self._ddl.begin_round(agent.cluster.everybody() if "apart" in notes else alone)
        if not is_idle:
            seqno = int(agent.cluster.own.status("wsrep_last_committed"))
            self._seqno, self._marker = -1, None
            with suppress(SqlError):  # a long DDL statement blocks writes, and must not block the archive
                self._marker, self._seqno = peers.write_marker(agent), seqno + 1
        elsewhere = 0 if self._marker or "apart" in notes else timeline.highest(agent, line.domain)
        log = MemberLog(agent, line, self._ddl)
        files = self._continued(log) if catalogue is None else self._resumed(log, catalogue, line)
        if not files:  # the member's files have expired or been replaced, or a timeline has begun
            self._files = []
            self._archive(agent.notebook.read(), members)
        elif len(log.names) == 1:
            message = "the binary log expires before it is archived: raise binlog_expire_logs_seconds"
            raise BackupError(message)
        elif len(files) > 1 and files[0].before is not None:
            is_behind = elsewhere > (files[-1].before or 0)
            is_complete = self._marker or (
                not is_behind and sum(bool(member.state) for member in members) > 1
            )
            self._save(log, files, at if is_complete else log.complete_until(-1))
            # One more snapshot follows the last transaction, so that its second becomes restorable soon.
            self._at = at if is_idle else 0
            if is_behind:
                message = "another member has logged later transactions"
                raise skips.UndecidedError(message)

    def _resumed(self, log: MemberLog, catalogue: Catalogue, line: Timeline) -> list[LogFile]:
        """Return the files after the last archived transaction, or else after the oldest backup."""
        agent, logs = self._agent, [entry for entry in catalogue.logs if entry.line == line.name]
        marker = catalogue.last_marker(line.name)
        if marker and self._marker and log.contradicts(marker):
            timeline.begin(agent, agent.notebook.read(), "the members' GTIDs do not continue the archive's")
            return []
        present = log.read(log.names[-1]).before or 0
        needed = min(
            (backup.gtid.number for backup in catalogue.backups if backup.line == line.name), default=present
        )
        archived = min(max((entry.last for entry in logs), default=needed), present)
        self._parent, self._examined, self._checks = "", (), Checks(self._checks.directory, archived)
        self._lost, self._highest_rank = None, catalogue.highest_rank
        return log.after(archived)

    def _continued(self, log: MemberLog) -> list[LogFile]:
        """Return the files since the current snapshot's start; none if they expired or were replaced."""
        base = self._files[0]
        if base.name not in log.names:
            return []
        files = files_after(map(log.read, reversed(log.names[log.names.index(base.name) :])), -1)
        return files if files[:1] == [base] and all(file.before is not None for file in files) else []

    def _save(self, log: MemberLog, files: list[LogFile], at: int) -> None:
        """Save all files but the last, in as many snapshots as needed. They are complete until `at`."""
        is_last = False
        while not is_last:
            known = set(self._checks.files)
            try:
                count, resumed = log.portion(files, self._checks)
            except skips.UndecidedError:
                self._save_decided(log, files)
                raise
            is_last = count == len(files) - 1
            until, marker = (at, self._marker) if is_last else (None, None)
            saved = self._snapshot(log, files[: count + 1], until, marker)
            if any(checked.unknown for name, checked in self._checks.files.items() if name not in known):
                self._examined = ()
            self._checks.forget(files[:resumed])
            self._superseded += [self._parent] if self._parent and count >= len(self._files) - 1 else []
            self._parent, self._files = ("", files[resumed : resumed + 1]) if resumed else (saved, files)
            files = files[resumed:]

    def _snapshot(self, log: MemberLog, files: list[LogFile], at: int | None, marker: Marker | None) -> str:
        highest = self._highest_rank
        self._highest_rank = max(highest + (highest > now()), at or 0)
        return log.save(files, self._checks, at=at, parent=self._parent, marker=marker, follows=highest)

    def _save_decided(self, log: MemberLog, files: list[LogFile]) -> None:
        """Save the files before the first whose skipped GTIDs are unexplained, so the archive advances."""
        count = next(index for index, file in enumerate(files) if file.name not in self._checks.files)
        archived = self._files[-1].before if self._files else self._checks.floor
        if count and (files[count].before or 0) > (archived or 0):
            until = log.complete_until(log.names.index(files[count].name))
            self._snapshot(log, files[: count + 1], until, None)
            self._examined = ()
            self._watch_gaps(self._agent.notebook.read())

    def _forget_superseded(self, notes: Notes) -> None:
        if len(self._superseded) < _SUPERSEDED or is_claimed(notes, "job") or is_claimed(notes, "reading"):
            return
        try:
            self._agent.repository.exclusively("forget", *self._superseded[:500], seconds=0)
        except ResticError as exc:
            if exc.status == LOCKED:
                return
            log_line(f"superseded snapshots of the binary log stay until the next backup: {exc}")
        del self._superseded[:500]

    def _watch_gaps(self, notes: Notes) -> None:
        """Keeps a gap reported, and so a backup due, for as long as no backup leads to the present."""
        agent, missing, full = self._agent, notes["missing"], notes["full"]
        is_overdue = bool(missing.at) and now() - missing.at > _REPAIR_SECONDS
        is_young = abs(now() - self._line_since) <= _REPAIR_SECONDS
        circumstances = (full, missing, is_young, now() // _CHECK_SECONDS)
        if circumstances != self._examined or is_overdue:
            catalogue = agent.repository.owned()
            self._highest_rank = catalogue.highest_rank
            backups = [backup for backup in catalogue.backups if backup.line == self._line]
            self._examined, point = circumstances, timeline.last_point(agent)
            self._unreached = self._fill_gaps(catalogue, notes, is_overdue=is_overdue)
            if backups and (skip := walk(catalogue, backups[-1]).unknown()):
                self._unreached = str(skip)
            elif backups and point not in ("-", backups[-1].point, notes.due_point):
                agent.notebook.write("due", f"the cluster was bootstrapped again ({point})")
            elif not backups and full.at and not is_young:
                self._unreached = "the cluster's GTIDs do not continue those of any backup"
        if self._unreached and not notes.has_gap and agent.notebook.read()["full"] == full:
            why = f"{self._unreached}: later moments can be restored once the next backup is there"
            log_line(why)
            agent.notebook.write("gap", why)

    def _fill_gaps(self, catalogue: Catalogue, notes: Notes, *, is_overdue: bool) -> str:
        """Fill gaps, or ask the other agents to.

        Return a gap that cannot be filled, and so needs a new backup.
        """
        newest_first = reversed(gaps(catalogue, self._line, now()))
        # The pending gap comes first, or it would never be reported while new gaps keep arising.
        for gap in sorted(newest_first, key=lambda gap: gap != notes.missing):
            if gap == notes.missing and is_overdue:
                log_line(f"{gap} are in no member's binary log any more")
                self._lost = gap
                self._agent.notebook.delete("missing")
            if gap == self._lost:
                return f"{gap} could not be archived" if needs_backup(catalogue, gap) else ""
            if gap != notes.missing:
                self._examined = ()
                if self._fill(gap):
                    continue
                self._agent.notebook.write("missing", f"{gap.line} {gap.after} {gap.until}")
            return ""
        if is_overdue:
            self._agent.notebook.delete("missing")
        return ""

    def _fill_for_others(self, notes: Notes) -> None:
        if notes.missing and notes["missing"] != self._offered and self._fill(notes.missing):
            self._agent.notebook.delete("missing")
        self._offered = notes["missing"]

    def _fill(self, gap: Gap) -> bool:
        """Archives the gap from this member's log. Returns whether the log had it."""
        line = timeline.present(self._agent, self._agent.notebook.read())
        if line.name != gap.line:
            return False
        log = MemberLog(self._agent, line)
        files = log.after(gap.after)
        with suppress(StopIteration):
            files = files[: 1 + next(i for i, file in enumerate(files) if (file.before or 0) >= gap.until)]
            if not files[0].is_after(gap.after):
                log_line(f"archives {gap}, which the archiving member does not have")
                checks = Checks(self._agent.config.backup_dir / f"{peers.SCRATCH}gap", gap.after)
                while len(files) > 1:
                    count, resumed = log.portion(files, checks)
                    log.save(files[: count + 1], checks)
                    checks.forget(files[: resumed if count < len(files) - 1 else count])
                    files = files[resumed:] if count < len(files) - 1 else []
                return True
        return False
