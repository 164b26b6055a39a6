"""Searches the archived binary log for DDL statements, newest first, for `galera-swarm backups --find`.

A `Log` is a restic snapshot of log files, with the transactions first+1 to last of one GTID timeline
(`line`). Snapshots can overlap.
"""

import json
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from galera_swarm.services.agent_common.gtid import Gtid

from . import binlog, prover
from .agent import Agent
from .catalogue import Catalogue, Log
from .errors import BackupError
from .plan import PlanError, Target, is_per_member, plan, utc_text
from .statements import Statement, statements
from .system import log_line, remove

_SPARE_BYTES = 256 << 20
_LONGEST = 2000


def search(agent: Agent, words: str, since: str) -> None:
    """Print `found JSON` for each statement that has these words. since: a Unix time."""
    read, seen, reported_at = list[Log](), set[tuple[str, Gtid]](), time.monotonic()
    # A snapshot's first statement is held back, since an older snapshot may have the transaction before it.
    waiting: dict[tuple[str, Gtid], tuple[Log, Statement]] = {}
    with agent.reading(), prover.scratch_directory(agent.config) as scratch:
        catalogue = agent.repository.catalogue()
        while log := _next(catalogue, read, int(since)):
            if not _fetched(agent, log, scratch / "logs"):
                catalogue = agent.repository.catalogue()
                continue
            read.append(log)
            found = statements(_files_in(scratch / "logs"), log.replays)
            for statement in reversed(
                [
                    statement
                    for statement in found
                    if statement.time >= int(since) and statement.matches(words)
                ]
            ):
                if (key := (log.line, statement.gtid)) not in seen:
                    waiting[key] = (log, statement)
                    if statement.previous:
                        seen.add(key)
                        _print_match(catalogue, *waiting.pop(key))
            if time.monotonic() - reported_at > 5:
                log_line(f"has searched back to the log of {utc_text(log.at)}; {len(seen)} found")
                reported_at = time.monotonic()
    for log, statement in waiting.values():
        _print_match(catalogue, log, statement)


def _print_match(catalogue: Catalogue, log: Log, statement: Statement) -> None:
    found = {"time": statement.time, "gtid": str(statement.gtid), "database": statement.database}
    found |= {"statement": statement.text[:_LONGEST], "before": before(catalogue, log, statement)}
    log_line(f"found {json.dumps(found)}")


def before(catalogue: Catalogue, log: Log, statement: Statement) -> str | None:
    """Return the target that restores up to just before a statement; None if no backup leads there.

    A GTID is exact, but another timeline may have the same one.
    """
    gtid, moment = statement.previous, statement.time - 1
    if gtid is None and statement.gtid.domain == log.domain and log.first < statement.gtid.number:
        gtid = statement.gtid._replace(number=statement.gtid.number - 1)
    exact = [(str(gtid), Target(gtid=gtid))] if gtid else []
    for text, target in (*exact, (f"@{moment}", Target(moment=moment))):
        try:
            line = plan(catalogue, "-", target).backup.line
        except PlanError:
            continue
        if target.gtid is None or (line == log.line and not is_per_member(line)):
            return text
    return None


def _next(catalogue: Catalogue, read: list[Log], since: int) -> Log | None:
    """Return the newest log with transactions that have not been searched yet."""

    def is_covered(log: Log) -> bool:
        return any(
            entry.line == log.line and entry.first <= log.first and entry.last >= log.last for entry in read
        )

    done = set(read)
    recent = (log for log in reversed(catalogue.logs) if log.at >= since and log not in done)
    return next((log for log in recent if not is_covered(log)), None)


def _fetched(agent: Agent, log: Log, directory: Path) -> bool:
    """Downloads a log. False if a later snapshot has superseded it."""
    remove(directory)
    if shutil.disk_usage(directory.parent).free < log.size + _SPARE_BYTES:
        message = f"the volume of {agent.config.member} has no space for a log of {log.size >> 20} MiB"
        raise BackupError(message)
    try:
        agent.repository.read("restore", log.id, f"--target={directory}")
    except BackupError as exc:
        if log not in agent.repository.catalogue().logs:
            return False
        message = f"the archived binary log {log.short} cannot be read: {exc}"
        raise BackupError(message) from exc
    return True


def _files_in(directory: Path) -> Iterator[binlog.Bytes]:
    for path in binlog.files_in(directory):
        with binlog.opened(path) as data:
            yield data
