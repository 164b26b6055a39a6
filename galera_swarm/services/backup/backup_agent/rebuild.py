"""Turns a backup into a data directory beside the member's own, for a restore or a restore test.

A route is a backup with the archived logs that lead from it to the target (plan.py).
"""

import shutil
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from . import stream
from .agent import Agent
from .catalogue import Backup, Catalogue, rank_tags, series
from .errors import BackupError, NoSpaceError, ReplayError, UnreadableError
from .plan import Route, Target, space_needed, utc_text
from .replay import Replay
from .server import Server
from .system import log_line, now, output_of, remove, server_version
from .windows import failure_tag

#: mariadb-backup's metadata, and the binary log that it copies for an SST.
_LEFTOVERS = ("xtrabackup_*", "mariadb_backup_*", "backup-my.cnf", "*.[0-9][0-9][0-9][0-9][0-9][0-9]*")


@dataclass(frozen=True, kw_only=True)
class Rebuilt:
    """The data as it was at the end of the backup."""

    server: Server
    replay: Replay


def check_version(backup: Backup) -> None:
    """Refuse a backup of another release series, which this mariadb-backup cannot prepare."""
    if backup.version and series(backup.version) != series(server_version()):
        message = (
            f"the backup is of MariaDB {backup.version.partition('-')[0]}, which {server_version()}"
            " cannot open:"
            " name a newer backup, or restore it into a new stack whose database.image is"
            f" {series(backup.version)}"
        )
        raise BackupError(message)


def rebuild(agent: Agent, catalogue: Catalogue, route: Route, data: Path, *, spare: int = 0) -> Rebuilt:
    """Unpacks and prepares a backup. spare: bytes of the volume that must stay free for the member."""
    config, backup = agent.config, route.backup
    check_version(backup)
    remove(data)
    needed, free = space_needed(route) + spare, shutil.disk_usage(config.data_dir).free
    if free < needed:
        message = (
            f"the backup and its logs need {needed >> 20} MiB in the volume of {config.member}, which has"
            f" {free >> 20} MiB free"
        )
        raise NoSpaceError(message)
    data.mkdir(mode=0o700)
    log_line(f"unpacks the backup {backup.short}")
    try:
        stream.unpack(agent, backup, data, lambda size: log_line(f"{size >> 20} of {backup.size >> 20} MiB"))
    except UnreadableError as exc:
        message = f"the backup {backup.short} cannot be read; {alternative(catalogue, backup)}: {exc}"
        raise UnreadableError(message) from exc
    log_line("prepares the data")
    stream.prepare(data, config.memory_mb)
    remove(*(path for pattern in _LEFTOVERS for path in data.glob(pattern) if path.is_file()))
    output_of("chown", "-R", "mysql:", data)
    server = Server(config, data)
    return Rebuilt(server=server, replay=Replay(agent, server, backup, data.with_name("logs.tmp")))


def roll_forward(agent: Agent, replay: Replay, route: Route, target: Target) -> None:
    """Replay the logs of a restore. If they do not apply, record that as a failed restore test.

    The record is a `proof` snapshot. For the newest backup, the rows `unproven` and `due` in the agents'
    shared table also report the failure and request a new backup.
    """
    try:
        replay.roll(route.logs, target)
    except ReplayError as exc:
        (gtid, until), backup = replay.applied, route.backup
        tags = ["proof", f"of={backup.name}", f"until={until}", f"gtid={gtid}", failure_tag(str(exc))]
        with suppress(BackupError):  # the repository may be another cluster's, or read-only
            catalogue = agent.repository.owned()
            is_newest, previous = [backup] == catalogue.backups[-1:], catalogue.test_result_of(backup)
            tags += rank_tags(previous.started if previous else 0, now())
            for what in ("unproven", "due") if is_newest else ():
                agent.notebook.write(what, f"a restore from {backup.short}: {exc}")
            agent.repository.save_text("proof", "\n".join(tags), tags, seconds=60)
        raise


def alternative(catalogue: Catalogue, damaged: Backup) -> str:
    """Suggests another backup: the one before the damaged one, or else the one after it."""
    index = catalogue.backups.index(damaged)
    others = catalogue.backups[:index][-1:] or catalogue.backups[index + 1 :][:1]
    if not others:
        return "there is no other one in the repository"
    return f"restore another one (--backup {others[0].short}, of {utc_text(others[0].at)})"
