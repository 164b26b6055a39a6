"""An agent's background work: scheduled backups and restore tests, log archiving and metrics.

Every member has an agent, and all choose the same member for a job, whose turn it then is. `notes` are the
rows of their shared table, such as `full` (the last backup), `proof` (the last restore test that passed) and
`born` (when backups were enabled); notebook.py lists them.
"""

import shutil
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.waiting import wait_for

from . import clocks, health, mirror, peers, plugins, prover, purge, restore, space, tables, ticks, timeline
from .agent import Agent
from .archive import ARCHIVED, WAKE, Archiver
from .errors import BackupError
from .member_log import ERRORS
from .notebook import TakenError, is_claimed
from .restic import last_retry
from .schedule import (
    MANY_FAILURES,
    Notes,
    awaits_reader,
    clock_offsets,
    is_backup_due,
    is_test_due,
    latest_due,
    may_retry,
)
from .sql import SqlError
from .system import log_line, note, now, remove, remove_if_empty, server_version, text_of
from .take import take
from .tidy import UNTIDY, tidy

#: Seconds between checks of the notebook: normally, and while something is due.
_SLOW_POLL, _FAST_POLL = 15, 2
#: Seconds after its start in which a member stays free for joiners, if any member is not Synced.
_JOINER_SECONDS = 120
#: Seconds for which a backup that is due only by the schedule waits for a member other than the writer.
_READER_SECONDS = health.GRACE_BACKUP // 2
#: Seconds until a failed cleanup of the repository is retried: doubled each time, up to 80 minutes.
_TIDY_SECONDS = 300
_STARTED, _TIDY_ERROR = "started", "tidy.err"


def serve(agent: Agent) -> None:
    """Runs the agent's loops forever."""
    config = agent.config
    remove(config.keep_dir / "restore" / "data.tmp", config.keep_dir / "restore" / "logs.tmp")
    remove_if_empty(config.keep_dir / "restore")
    remove(*config.backup_dir.glob(f"{peers.SCRATCH}*"))
    note(config.spool / _STARTED, str(now()))
    with suppress(SqlError):
        agent.notebook.release_all()
    log_line(f"backs up {config.member} when it is its turn")
    archiver, scheduler = Archiver(agent), Scheduler(agent)

    def archive() -> float:
        if is_urgent := wait_for((config.spool / WAKE).exists, config.archive_seconds, 0.5):
            remove(config.spool / WAKE)
        archiver.poll(is_urgent=is_urgent)
        return 0

    loops: list[Callable[[], float]] = [archive, lambda: watch_member(agent), lambda: unlock(agent)]
    loops += [lambda: purge.watch(agent), lambda: ticks.tick(agent)]
    loops += [lambda: watch_space(agent)] if config.store_dir.is_dir() else []
    loops += [lambda: mirror.follow(config)] if config.mirror_dir.is_dir() else []
    run_loops(agent, scheduler.poll, *loops)


def run_loops(agent: Agent, first: Callable[[], float], *others: Callable[[], float]) -> None:
    """Repeats each step in a thread of its own, and keeps the metrics current."""
    metrics = [lambda: _write_metrics(agent)] if agent.config.metrics_dir.is_dir() else []
    for loop in (*others, *metrics):
        threading.Thread(target=repeat, args=(loop,), daemon=True).start()
    repeat(first)


def repeat(step: Callable[[], float]) -> None:
    """Repeats a step, which returns the seconds until the next. Logs a failure once, and continues."""
    pause, last_error = 0.0, ""
    while True:
        try:
            pause, last_error = step(), ""
        except (BackupError, OSError) as exc:
            if str(exc) != last_error:
                log_line(str(exc))
            backs_off = last_error and not isinstance(exc, SqlError)  # the archive resumes with the cluster
            pause, last_error = min(2 * pause, 40) if backs_off else 5, str(exc)
        except Exception:  # noqa: BLE001 -- a bug in one loop must not end backups
            traceback.print_exc()
            pause = 60
        time.sleep(pause)


def watch_member(agent: Agent) -> float:
    """Publishes the member's free space, and makes a backup due after a change that is not logged."""
    space.publish(agent)
    if agent.member_to_back_up() == agent.config.member:
        known, found = agent.notebook.read()["unlogged"].text, agent.cluster.own.value(plugins.UNLOGGED)
        if known != found:
            if known:
                agent.notebook.write("due", "plugins or servers have changed, which no binary log records")
            agent.notebook.write("unlogged", found)
    return 30


def unlock(agent: Agent) -> float:
    """Remove this agent's stale locks.

    A shared lock that a power cut or an outage has left would block pruning for half an hour.
    """
    agent.notebook.read()  # raises until the cluster is up
    if agent.clock_skew():  # restic would take the other agents' live locks for expired
        return 60
    with suppress(BackupError):  # the archiver reports the repository's problems
        agent.repository.remove_own_locks()
        return _TIDY_SECONDS
    return 60


def stopped(agent: Agent) -> None:
    """Clean up when the container stops: withdraw the request to drain the member, and release claims."""
    config = agent.config
    remove(config.backup_dir / "wish")
    wait_for(lambda: "restic" not in map(_name_of, Path("/proc").glob("[0-9]*")), 3)  # it removes its lock
    with suppress(SqlError):
        agent.notebook.release_all()


def _name_of(process: Path) -> str:
    with suppress(OSError):
        return text_of(process / "comm") if text_of(process / "cmdline") else ""
    return ""


class Scheduler:
    """Starts what is due when it is this member's turn."""

    def __init__(self, agent: Agent) -> None:
        self._agent = agent
        self._inherits: bool | None = None
        self._test, self._tidy_again, self._tidy_failures = threading.Thread(), 0.0, 0
        self._tidied_after = 0

    def poll(self) -> float:
        """Start what is due, and return the seconds until the next check."""
        agent, notes = self._agent, self._agent.notebook.read()
        if (misdated := notes.misdated(now())) and agent.member_to_back_up() == agent.config.member:
            log_line(f"a clock has been wrong: these records were dated in the future: {', '.join(misdated)}")
            if "proof" in misdated:  # its true date is unknown, so the test is repeated
                agent.notebook.delete("proof")
            agent.notebook.redate(*misdated)
            notes = agent.notebook.read()
        restore.remove_leftovers(agent.config, min(notes["full"].at, now()))
        if self._is_backup_due(notes):
            if not self._is_own_turn(notes):
                waits = notes.failures or is_claimed(notes, "job") or not may_retry(notes, now())
                return _SLOW_POLL if waits or agent.clock_skew() else _FAST_POLL
            with suppress(TakenError):
                take(agent)
            notes = agent.notebook.read()
        # Even if the next backup is already due, or frequent backups would leave no time for these.
        if not is_claimed(notes, "job") and not is_claimed(notes, "reading") and not self._test.is_alive():
            if notes.keys() & {"proof", "unproven", "untested"}:  # the first test precedes any cleanup
                self._tidy(notes["full"].at)
            self._start_test(notes)
        return _SLOW_POLL

    def _tidy(self, backed_up: int) -> None:
        """Remove expired backups, if a backup has succeeded since the last cleanup. backed_up: its time."""
        untidy, error = self._agent.config.backup_dir / UNTIDY, self._agent.config.spool / _TIDY_ERROR
        if not untidy.exists() or (time.monotonic() < self._tidy_again and backed_up == self._tidied_after):
            return
        self._tidied_after = backed_up  # a new backup ends the back-off
        try:
            if tidy(self._agent, must_yield=self._has_more_urgent_work):
                remove(untidy)
            self._tidy_failures = 0
            remove(error)
        except (BackupError, OSError) as exc:
            log_line(f"old backups could not be removed, and stay for now: {exc}")
            self._tidy_again = time.monotonic() + (_TIDY_SECONDS << min(self._tidy_failures, 4))
            self._tidy_failures += 1
            if self._tidy_failures >= MANY_FAILURES:
                note(error, f"old backups cannot be removed: {exc}")

    def _start_test(self, notes: Notes) -> None:
        if self._is_test_due(notes):
            self._test = threading.Thread(target=self._run_test, daemon=True)
            self._test.start()

    def _is_test_due(self, notes: Notes) -> bool:
        """Return whether a restore test is due and should run beside this member."""
        agent, config = self._agent, self._agent.config
        is_due = is_test_due(notes, due=latest_due(now(), config.verify), now=now())
        return is_due and agent.member_to_back_up() == config.member and not prover.is_busy(config)

    def _run_test(self) -> None:
        try:
            prover.request(self._agent, "-")
        except (BackupError, OSError) as exc:
            log_line(str(exc))

    def _has_more_urgent_work(self) -> bool:
        notes = self._agent.notebook.read()
        is_in_use = is_claimed(notes, "job") or is_claimed(notes, "reading")
        return is_in_use or self._is_backup_due(notes) or self._is_test_due(notes)

    def _is_backup_due(self, notes: Notes) -> bool:
        config = self._agent.config
        if clocks.is_future(notes["full"].at, now()):
            return True
        due, line = latest_due(now(), config.schedule), timeline.shared_name(config, notes["line"].text)
        if not is_backup_due(notes, due=due, version=server_version(), line=line):
            return False
        earlier = latest_due(now() - _READER_SECONDS, config.schedule)
        can_wait = not is_backup_due(notes, due=earlier, version=server_version(), line=line)
        if can_wait and awaits_reader(self._agent.cluster.standings()):
            return False
        is_unscheduled_first = "full" not in notes and max(due, notes["line"].at - 1) < notes["born"].at
        return not (is_unscheduled_first and self._awaits_restore())

    def _awaits_restore(self) -> bool:
        """Return whether the cluster is empty and its repository is inherited.

        Such a stack was probably created for a restore, and an empty backup would become the newest one.
        """
        if self._inherits is False or tables.has_any(self._agent.cluster.own):
            return False
        if self._inherits is None:
            self._inherits = False
            with suppress(BackupError):  # the backup itself will report the problem
                enabled_at = self._agent.notebook.read()["born"].at
                self._inherits = any(
                    backup.at < enabled_at for backup in self._agent.repository.catalogue().backups
                )
        return self._inherits

    def _is_own_turn(self, notes: Notes) -> bool:
        """Return whether this member takes the due backup now. Members that are joining go first."""
        agent = self._agent
        if is_claimed(notes, "job") or not may_retry(notes, now()):
            return False
        if agent.member_to_back_up(notes.failures) != agent.config.member:
            return False
        standings, uptime = agent.cluster.standings(), abs(int(agent.cluster.own.status("Uptime")))
        are_all_there = all(member.state == 4 for member in standings) and (len(standings) > 1 or uptime > 15)
        return are_all_there or uptime > _JOINER_SECONDS


def watch_space(agent: Agent) -> float:
    """Creates the repository, and publishes low space on its disk, which only this server sees."""
    config, usage = agent.config, shutil.disk_usage(agent.config.store_dir)
    percent = usage.free * 100 // max(usage.used + usage.free, 1)
    noted = agent.notebook.read()["room"]  # not remembered: a write that has timed out may still commit
    if percent >= config.free_percent:
        if noted.at:
            agent.notebook.delete("room")
    elif noted.number != percent or abs(now() - noted.at) > 300:
        agent.notebook.write(
            "room",
            f"{percent} the disk of the backup repository, beside {config.member}, has only {percent} % free:"
            " keep fewer backups (backup.keep), or give them another place (backup.to)",
        )
    agent.repository.create_directory()
    return 10


def health_now(agent: Agent) -> list[health.Health]:
    """Return the health lines. Only the agent that archives, or did so last, has one for the log."""
    config, restoring = agent.config, restore.health(agent.config)
    try:
        notes = agent.notebook.read()
    except SqlError:
        if restoring:  # which may be why no member runs
            return restoring
        raise
    if config.member == mirror.AGENT:
        return mirror.health(config, notes)
    local = [*restoring, *space.health(agent, notes), *mirror.health(config, notes)]
    offsets = clock_offsets(agent.cluster.standings(2))
    if skew := clocks.disagreement(offsets, config.member):
        local.append(health.Health("clock", 0, "failed", skew))
    if clocks.is_outvoted(0, offsets):  # this agent cannot know what is late
        return local
    lines = health.of_backups(notes, now(), schedule=config.schedule, verify=config.verify) + local
    if config.uploads:
        lines.append(health.of_uploads(notes, now(), config.schedule))
    if (config.backup_dir / UNTIDY).exists() and (error := text_of(config.spool / _TIDY_ERROR)):
        lines.append(health.Health("cleanup", 0, "failed", error))
    if warning := text_of(config.spool / purge.WARNING):
        lines.append(health.Health("binlog", 0, "warning", warning))
    with suppress(OSError):  # restic replaces these files
        index = sum(path.stat().st_size for path in config.spool.glob("cache/*/index/*/*"))
        # Two restics hold it, each at 1.5 times its stored size, and Go needs as much again for garbage.
        if (needed := 192 + (6 * index >> 20)) > config.memory_mb:
            advice = f"restic is short of memory: raise backup.memoryMb above {needed}, or lower backup.keep"
            lines.append(health.Health("index", 0, "warning", advice))
    if archived := text_of(config.spool / ARCHIVED):
        at, _, trouble = archived.partition("\t")
        if not trouble and now() - int(at) >= health.GRACE_LOG:  # restic is still trying
            trouble = last_retry(text_of(config.spool / ERRORS))
        lines.append(health.of_archive(notes, now(), int(at), trouble))
    elif abs(now() - int(text_of(config.spool / _STARTED) or now())) < health.GRACE_LOG:
        lines.append(health.of_new_agent(notes, text_of(config.secret("place"))))
    return lines


def _write_metrics(agent: Agent) -> float:
    """Write the metrics file. If no member answers, the file goes stale, which raises an alert."""
    with suppress(SqlError):
        note(agent.config.metrics_dir / "backup.prom", health.metrics(health_now(agent)).rstrip())
    return 15
