"""Rolls restored data forward by feeding archived transactions to the replication thread as relay logs.

That thread applies events as they were logged, one at a time. Piping mariadb-binlog into the client would
turn them into text, which the client alters, and hold all rows of a statement in memory three times.

A `Log` is a restic snapshot of binary log files. Foreign transactions came by asynchronous replication, and
have other GTID domains than the cluster's own. A log's `last` is the sequence number of the cluster's last
transaction in it, and `local` is the domain of its member's unreplicated writes, which are not replayed.

The `Selection` picks the transactions to replay. Its `reached` is the last one in the cluster's own domain,
and its `last` is the last one in any domain.
"""

import shutil
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from galera_swarm.services.agent_common.gtid import Gtid, Position, parse_position
from galera_swarm.services.agent_common.masking import without_secrets

from . import binlog, plugins
from .agent import Agent
from .catalogue import Backup, Log
from .errors import BackupError, BrokenError, NoSpaceError, ReplayError, UnreadableError
from .plan import Target, utc_text, walk
from .selection import Selection
from .server import Server
from .sql import Client
from .system import log_line, remove

#: Space to leave free: the volume belongs to a live member, which a full disk would stop.
_FREE_BYTES = 256 << 20
#: Columns of SHOW SLAVE STATUS.
_RELAY_FILE, _SQL_RUNNING, _ERROR = 7, 11, 19
_OPTIONS = {
    # The thread writes this table itself, so rows of it in the log would collide.
    "replicate_ignore_table": "mysql.gtid_slave_pos",
    # The cluster accepted these statements, under whatever settings their sessions had.
    "log_bin_trust_function_creators": "ON",
    "system_versioning_alter_history": "KEEP",
    "innodb_strict_mode": "OFF",
    "automatic_sp_privileges": "OFF",
    "strict_password_validation": "OFF",
    # After a crash the data is thrown away.
    "innodb_flush_log_at_trx_commit": 0,
    "innodb_doublewrite": "OFF",
    "sync_relay_log_info": 0,
}


class Replay:
    """Replays archived logs onto one backup's data, in one or more steps."""

    def __init__(self, agent: Agent, server: Server, backup: Backup, work: Path) -> None:
        """Prepare the replay. `work` is a directory for the logs, beside the data."""
        self._agent, self._server, self._backup, self._work = agent, server, backup, work
        self._domain = backup.gtid.domain
        self._selection = Selection(backup.gtid, backup.foreign)
        self.applied = (backup.gtid, backup.at)
        """The cluster's last transaction that is known to be in the data, and its time; also on error."""

    @property
    def ending(self) -> str:
        """Return the last transaction in the data and its time, for messages."""
        if at := self._selection.time:
            return f"{self.reached} of {utc_text(at)}"
        return f"{self.reached}, the end of the backup of {utc_text(self._backup.at)}"

    @property
    def reached(self) -> Gtid:
        """Return the last transaction in the data, which may be a foreign one, unlike `Selection.reached`."""
        return self._selection.last

    @property
    def position(self) -> Position:
        """Return the data's position, in the cluster's domain and in foreign ones."""
        return self._selection.position

    def roll(self, logs: Sequence[Log], target: Target) -> None:
        """Replays to the target, or else to the end of the logs. Raises BackupError if it falls short."""
        selection, pending = self._selection, list(logs)
        selection.aim(target)
        try:
            while pending and not selection.is_done:
                log = pending.pop(0)
                # Skip a log that is in the data already. Foreign transactions may follow its last number, so
                # a log that has some is skipped only once the data is past that number.
                if log.last + bool(log.foreign) <= selection.reached.number:
                    continue
                if self._fetched(log):
                    self._apply(log)
                else:
                    pending = list(
                        walk(self._agent.repository.catalogue(self._backup.id), self._backup, target).logs
                    )
        finally:
            remove(self._work)
        promised = selection.reached._replace(number=logs[-1].last if logs else 0)
        if not selection.is_done and (target.gtid or selection.reached.number < promised.number):
            wanted = target.gtid or promised
            message = (
                f"the transaction {wanted} was not reached: the archived binary log was replayed up to"
                f" {self.position.get(wanted.domain, self.reached)} and does not have it"
            )
            raise BrokenError(message)
        # [::2] is a GTID's domain and sequence number, so only the server id differs.
        if (gtid := target.gtid) and (found := self.reached) != gtid and found[::2] == gtid[::2]:
            message = f"there is no transaction {gtid}: the one with that number is {found}"
            raise BackupError(message)

    def _fetched(self, log: Log) -> bool:
        """Downloads a log. False if a later snapshot has superseded it, as happens every few minutes."""
        remove(self._work)
        try:
            self._agent.repository.read("restore", log.id, f"--target={self._work}/logs")
        except BackupError as exc:
            if log not in self._agent.repository.catalogue(self._backup.id).logs:
                return False
            message = f"the archived binary log {log.short} cannot be read: {exc}"
            raise UnreadableError(message) from exc
        return True

    def _apply(self, log: Log) -> None:
        """Turn the selected transactions of a downloaded log into relay logs, and apply them."""
        start, relays = self._selection.reached, list[Path]()
        times: dict[int, int] = {}
        for path in binlog.files_in(self._work / "logs"):
            with binlog.opened(path) as data:
                if spans := self._selection.select(data, log.local, int(path.stat().st_mtime)):
                    times[self._selection.reached.number] = self._selection.time
                    relays.append(self._work / f"relay.{len(relays) + 1:06}")
                    binlog.write_relay_log(data, spans, relays[-1])
            path.unlink()
        if not relays:
            return
        log_line(f"replays the binary log from {start} to {self.reached}")
        index = self._work / "relay.index"
        index.write_text("".join(f"{path}\n" for path in relays))
        for path in (self._work, index, *relays):
            shutil.chown(path, "mysql")
        places = {"relay_log": "relay", "relay_log_index": index.name, "relay_log_info_file": "relay.info"}
        files_at = {
            name: self._work / file for name, file in {**places, "master_info_file": "master.info"}.items()
        }
        with self._server.running({**_OPTIONS, **files_at}) as client, plugins.authentication(client):
            self._replicate(client, [path.name for path in relays], start, times)
        self.applied = (self._selection.reached, max(self.applied[1], self._selection.time))

    def _replicate(
        self, client: Client, relays: Sequence[str], start: Gtid, times: Mapping[int, int]
    ) -> None:
        """Runs the thread until it reaches the empty relay log that the server appends.

        start: the cluster's last transaction before these relay logs. times: the time of each file's last
        transaction, by its sequence number. `own` is the entry for the cluster's domain in gtid_slave_pos
        before the replay, if any. It changes with the first such transaction, and is put back at the end.
        """
        own = parse_position(client.value("SELECT @@gtid_slave_pos")).get(self._domain)
        client.query(
            "CHANGE MASTER TO master_host = 'none.invalid', master_use_gtid = no, relay_log_file ="
            f" '{relays[0]}',"
            " relay_log_pos = 4; START SLAVE SQL_THREAD",
            60,
        )
        pause, reported_at = 0.05, time.monotonic()
        while True:
            status, (gtids,) = client.query("SHOW SLAVE STATUS; SELECT @@gtid_slave_pos", None)
            position = parse_position(gtids)
            applied = position[self._domain] if position.get(self._domain) != own else start
            if status[_SQL_RUNNING] != "Yes" and (library := plugins.install_missing(client, status[_ERROR])):
                log_line(f"installs the plugin {library}, which the cluster used")
                client.query("START SLAVE SQL_THREAD", 60)
            elif status[_SQL_RUNNING] != "Yes":
                passed = [at for number, at in times.items() if number <= applied.number]
                self.applied = (applied, max([self.applied[1], *passed]))
                reason = without_secrets(status[_ERROR])[:300] or "the replication thread has stopped"
                message = (
                    f"the archived binary log cannot be replayed past {applied}, the last GTID to"
                    f" restore to: {reason}"
                )
                raise ReplayError(message)
            if status[_RELAY_FILE] not in relays:
                break
            if shutil.disk_usage(self._work).free < _FREE_BYTES:
                message = (
                    f"the volume of {self._agent.config.member} is nearly full, at {applied} of the replay"
                )
                raise NoSpaceError(message)
            if time.monotonic() - reported_at > 15:
                log_line(f"has replayed up to {applied}")
                reported_at = time.monotonic()
            time.sleep(pause)
            pause = min(pause * 1.3, 1)
        # The cluster does not replicate from itself.
        kept = [
            gtid
            for gtid in (*(gtid for gtid in position.values() if gtid.domain != self._domain), own)
            if gtid
        ]
        client.query(f"STOP SLAVE; SET GLOBAL gtid_slave_pos = '{','.join(map(str, kept))}'", None)
