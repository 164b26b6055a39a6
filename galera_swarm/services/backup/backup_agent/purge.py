"""Purges the member's archived binary log before it expires, if it is about to fill the disk.

Every backup agent calls `watch` in a loop. It purges nothing while the agents' shared table shows a gap in
the archive (`gap`, `missing`), members whose GTIDs differ (`apart`), a running backup (`job`), or a failed
restore test (`unproven`).
"""

import shutil

from galera_swarm.services.agent_common.login import AGENT_USER

from . import timeline
from .agent import Agent
from .gaps import gaps
from .member_log import MemberLog
from .notebook import is_claimed
from .plan import walk
from .sql import Client, SqlError
from .system import log_line, note, now

#: A file in the spool: the warning for `status`, or nothing.
WARNING = "binlog.warning"
#: Shares of the disk. It is under pressure if less than the first is free, and the log takes the second.
_FREE, _LOG = 0.15, 0.05
_KEPT_SECONDS = 3600
#: A disconnected replica's position is unknown, so any account that a replica could use keeps the log.
_MAY_BE_FOLLOWED = f"""SELECT {timeline.IS_FOLLOWED} OR EXISTS (SELECT 1 FROM mysql.global_priv
    WHERE JSON_VALUE(Priv, '$.access') & 1 << 19 /* REPLICATION SLAVE */
    AND User NOT IN ('root', '{AGENT_USER}') AND (User, Host) <> ('mysql', 'localhost'))"""
#: The replication agents' phase, which is `detached` after a cutover.
_PHASE = "SELECT value FROM mysql.galera_swarm_replication WHERE name = 'phase'"


def watch(agent: Agent) -> float:
    """Warns and purges under pressure. Returns the seconds until the next check."""
    config, own, disk = agent.config, agent.cluster.own, shutil.disk_usage(agent.config.data_dir)
    is_short = disk.free < (disk.used + disk.free) * _FREE
    size = sum(int(row[1]) for row in own.query("SHOW BINARY LOGS", 60)) if is_short else 0
    is_pressed = size > (disk.used + disk.free) * _LOG
    advice = "enlarge it, or lower binlog_expire_logs_seconds (accounts for replicas prevent early purges)"
    warning = f"{size >> 20} MiB on the nearly full disk of {config.member}: {advice}"
    note(config.spool / WARNING, warning if is_pressed else "")
    if is_pressed and (name := _first_needed(agent)):
        log_line(f"the disk is nearly full: purges the archived binary log before {name}")
        own.query("PURGE BINARY LOGS TO '{}'".format(name.replace("'", "''")), None)
    return 120


def _first_needed(agent: Agent) -> str:
    """Return the oldest file that has to stay. Empty in any doubt, since this log may have to fill a gap."""
    notes = agent.notebook.read()
    if notes.has_gap or notes.keys() & {"missing", "apart"} or is_claimed(notes, "job"):
        return ""
    if notes["unproven"].at > min(notes["full"].at, notes["untested"].at):  # else tests wait for this space
        return ""
    if not agent.cluster.own.serves() or _is_replica(agent.cluster.own):
        return ""
    # A parked or joining member needs no binary log: it catches up by IST or SST.
    if any(member.value(_MAY_BE_FOLLOWED) != "0" for member in agent.cluster.everybody() if member.serves()):
        return ""
    line, stored = timeline.present(agent, notes), agent.repository.catalogue()
    backups = [backup for backup in stored.backups if backup.line == line.name]
    logs = [entry for entry in stored.logs if entry.line == line.name]
    marker = stored.last_marker(line.name)
    if not (backups and marker) or gaps(stored, line.name, now()) or walk(stored, backups[-1]).unknown():
        return ""
    # From a snapshot's start, since the archiver reads its files again until it is full.
    number = max((entry.first for entry in logs if entry.at < now() - _KEPT_SECONDS), default=0) - 1
    oldest = (log := MemberLog(agent, line)).after(number)[0]
    is_needed = oldest.name == log.names[0] or oldest.is_after(number) or log.contradicts(marker)
    return "" if is_needed else oldest.name


def _is_replica(member: Client) -> bool:
    """Return whether the cluster follows a source. A migrated stack keeps its relay log after the cutover."""
    try:
        return member.value(f"SELECT {timeline.HAS_RELAY}") != "0" and member.value(_PHASE) != "detached"
    except SqlError as exc:
        if "ERROR 1146" not in str(exc):
            raise
        return False
