"""The restore test: backups are restored on a private server, and rolled forward.

First come the windows that no test has replayed yet (windows.py): each older backup is unpacked, rolled
forward to the next backup, and compared with that one's checksums. Then the newest backup is compared with
its own and rolled forward through the rest of the archive. At the end every table is checked, and restic
reads a part of the repository, each time the next one.

A window is the archived log from one backup to the next. Each window's result is stored as a `proof`
snapshot. The whole test's result is a row in the notebook, the agents' shared table: `proof` (passed),
`unproven` (failed), `untested` (could not run) or `partial`. The row `due` requests a new backup.
"""

import time
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.agent_common.waiting import wait_for

from . import space, tables, windows
from .agent import Agent
from .catalogue import Backup, Catalogue, rank_tags, series
from .errors import OMITTED, BackupError, BrokenError, NoSpaceError, UnreadableError
from .gaps import gaps
from .notebook import is_claimed
from .plan import Target, plan, shortfall, utc_text, walk
from .prover import TEST_SPARE_BYTES
from .rebuild import Rebuilt, check_version, rebuild
from .restic import TIMED_OUT, ResticError
from .schedule import Notes
from .sql import SqlError
from .system import log_line, now, remove, server_version

#: How long the archive may make no progress towards the checksums' transaction, or in filling gaps.
_ARCHIVE_SECONDS = 180
#: After this long a test begins no further older window. Nothing is pruned while it runs.
_OLDER_SECONDS = 43200
#: A test that fails this soon after another triggers no backup, or the two could alternate forever.
_REPEATED_SECONDS = 43200
_PARTS = 8


def run_test(agent: Agent, data: Path, wanted: str) -> None:
    """Runs a test and records its result for `status`, unless the operator named an older backup."""
    with agent.reading():
        counts, test = wanted == "-", None
        try:
            catalogue, backup = _awaited(agent, wanted)
            counts, test = backup == catalogue.backups[-1], _Test(agent, catalogue, data)
            passed = f"{test.run(backup, with_windows=wanted == '-')}; {_read_part(agent)}"
        except Exception as exc:  # a bug too, or the test would start over at once
            if counts:
                _note(agent, "untested" if _could_not_run(exc) else "unproven", str(exc))
            if counts and test and test.needs_backup:
                _note(agent, "due", str(exc))
            raise
        omission = "; ".join(dict.fromkeys(test.omissions))
        for part in dict.fromkeys(test.omissions):
            if part not in test.by_design:
                log_line(f"{OMITTED}{part}")
        log_line(f"the restore test has passed: {passed}{omission and f'; but {omission}'}")
        with suppress(SqlError):
            agent.notebook.delete("untested", *(["partial"] if counts else []))
        if counts:
            if omission:
                _note(agent, "partial", omission)
            _note(agent, "proof", passed, instead_of="unproven")
    remove(data)
    try:
        space.check_all(agent, backup.size * 11 // 10, "a restore")
    except (NoSpaceError, SqlError) as exc:
        log_line(f"warning: {exc}")


def _could_not_run(error: Exception) -> bool:
    """Return whether the error says nothing about the backups, so that the same test may pass later."""
    return isinstance(error, NoSpaceError) or (isinstance(error, ResticError) and error.status == TIMED_OUT)


class _Test:
    """One restore test. It stores a result for each window that it replays, including a window that fails."""

    def __init__(self, agent: Agent, catalogue: Catalogue, data: Path) -> None:
        self._agent, self._catalogue, self._data = agent, catalogue, data
        self._notes = Notes()
        with suppress(SqlError):
            self._notes = agent.notebook.read()
        self.omissions: list[str] = []
        self.by_design: set[str] = set()
        """The omissions that no test would avoid: the rows of very large tables are only counted."""
        self.needs_backup = False

    def run(self, backup: Backup, *, with_windows: bool) -> str:
        """Tests a backup and its window, after all open windows before it. Returns what was done."""
        older = filter(self._is_due, self._catalogue.backups[:-1] if with_windows else ())
        passed, failures, began = "", list[str](), now()
        for current in [*older, backup]:
            if current != backup and now() - began > _OLDER_SECONDS:
                self.omissions.append("tests fall behind, and leave windows unproven: raise backup.memoryMb")
                continue
            try:
                passed = self._window(current, checks=current == backup)
            except NoSpaceError:
                if not failures:
                    raise
            except BackupError as exc:
                failures.insert(0, str(exc))
        if failures:
            raise BackupError("; ".join(failures))
        return passed

    def _is_due(self, backup: Backup) -> bool:
        """Return whether an older backup needs a test: it is this stack's, of this series, and untested."""
        is_ours = backup.at >= self._notes["born"].at and series(backup.version) == series(server_version())
        return is_ours and windows.is_open(self._catalogue, backup)

    def _window(self, backup: Backup, *, checks: bool) -> str:
        """Test one window. With `checks`, every table is checked at its end.

        The backup is unpacked even if the previous window has left the same data, since restores start from
        it.
        """
        check_version(backup)
        catalogue, about = self._catalogue, f"{backup.short} of {utc_text(backup.at)}"
        following = windows.successor(catalogue, backup)
        end = windows.end_of(catalogue, backup)
        route, compared = walk(catalogue, backup, end), ""
        good, previous, omitted = (backup.gtid, 0), catalogue.test_result_of(backup), len(self.omissions)
        try:
            rebuilt = rebuild(self._agent, catalogue, route, self._data, spare=TEST_SPARE_BYTES)
            if checks or not previous or previous.failed:
                rebuilt.replay.roll(route.logs, windows.checksummed(catalogue, backup))
                compared = self._compare(rebuilt, backup)
            good = (backup.gtid, backup.at)
            try:
                rebuilt.replay.roll(route.logs, end)
            except BackupError:
                good = rebuilt.replay.applied
                raise
            if following:
                self._compare(rebuilt, following)
            if checks:
                log_line("checks every table")
                with rebuilt.server.running() as client:
                    compared = f"{tables.check_all(client)} tables checked, {compared}"
        except NoSpaceError:
            raise
        except BackupError as exc:
            is_unread = isinstance(exc, UnreadableError | ResticError)
            is_final = isinstance(exc, BrokenError) and not is_unread
            self._store(backup, *good, windows.failure_tag(str(exc)), *([] if is_final else ["retry"]))
            is_repeated = self._notes["unproven"].at > now() - _REPEATED_SECONDS
            self.needs_backup |= not is_repeated and not is_unread
            message = f"{about}: {exc}"
            raise BackupError(message) from exc
        marks = ["partial"] if self.omissions[omitted:] else []
        self._store(backup, rebuilt.replay.applied[0], following.at if following else route.until, *marks)
        return f"{about}, replayed to {rebuilt.replay.reached}, {compared}"

    def _compare(self, rebuilt: Rebuilt, backup: Backup) -> str:
        rows = self._catalogue.rows_of(backup)
        if rows is None:
            self.omissions.append(f"no checksums were taken after the backup {backup.short}")
            return "no rows compared"
        log_line(f"compares the tables with the checksums of {backup.short}, at {rebuilt.replay.reached}")
        with rebuilt.server.running() as client:
            found = self._agent.repository.with_checksums(rows.id, lambda path: tables.compare(client, path))
        self.omissions += [found.omission] if found.omission else []
        if not found.skipped:
            self.by_design.add(found.omission)
        return f"rows of {found.compared} compared"

    def _store(self, backup: Backup, gtid: Gtid, until: int, *marks: str) -> None:
        tags = ["proof", f"of={backup.name}", f"until={until}", f"gtid={gtid}", *marks]
        if previous := self._catalogue.test_result_of(backup):
            tags += rank_tags(previous.started, now())
        try:
            self._agent.repository.owned()
            self._agent.repository.save_text("proof", "\n".join(tags), tags, seconds=60)
        except BackupError as exc:
            log_line(
                f"{OMITTED}the result is not stored in the repository, so the test will be repeated: {exc}"
            )


def _note(agent: Agent, what: str, text: str, instead_of: str = "") -> None:
    """Writes a notebook row with retries, so that a failover does not lose hours of testing."""

    def is_written() -> bool:
        with suppress(SqlError):
            if what == "unproven" and agent.notebook.read()["proof"].at >= now():
                return False  # the rows are ordered by whole seconds
            agent.notebook.write(what, text, instead_of=instead_of)
            return True
        return False

    wait_for(is_written, 60, 1)


def _awaited(agent: Agent, wanted: str) -> tuple[Catalogue, Backup]:
    """Return the backup, once the archive has caught up with it."""
    deadline, seen = 0.0, None
    while True:
        is_running = False
        with suppress(SqlError):
            is_running = is_claimed(agent.notebook.read(), "job")
        catalogue = agent.repository.catalogue()
        backup = plan(catalogue, wanted, Target(is_backup=True)).backup
        fault = _lacking(catalogue, backup)
        awaits_rows = is_running and catalogue.rows_of(backup) is None
        if not fault and not awaits_rows:
            return catalogue, backup
        needed = (windows.checksummed(catalogue, backup).gtid or backup.gtid).number
        archived = max((log.last for log in catalogue.logs if log.line == backup.line), default=0)
        if (progress := (min(archived, needed), gaps(catalogue, backup.line, now()))) != seen:
            deadline, seen = time.monotonic() + _ARCHIVE_SECONDS, progress
        if time.monotonic() > deadline:
            if fault:
                raise BackupError(fault)
            return catalogue, backup
        time.sleep(2)


def _lacking(catalogue: Catalogue, backup: Backup) -> str:
    """Return what the archive still lacks for a test of this backup; empty if nothing."""
    counted = windows.checksummed(catalogue, backup)
    if fault := shortfall(walk(catalogue, backup, counted), counted):
        return fault
    later = [gap for gap in gaps(catalogue, backup.line, now()) if gap.until > backup.gtid.number]
    if later and backup == catalogue.backups[-1]:
        return f"{later[0]} are missing from the archived binary log, so no later moment can be restored"
    return ""


def _read_part(agent: Agent) -> str:
    last = 0
    with suppress(SqlError):
        last = agent.notebook.read()["checked"].number
    part = last % _PARTS + 1
    log_line(f"reads part {part} of {_PARTS} of the repository")
    try:
        agent.repository.read("check", f"--read-data-subset={part}/{_PARTS}")
    except BackupError as exc:
        message = f"`restic check` finds the repository damaged or unreadable: {exc}"
        raise BackupError(message) from exc
    with suppress(SqlError):  # a damaged part is read again until it is repaired
        agent.notebook.write("checked", str(part))
    return f"repository part {part}/{_PARTS} read"
