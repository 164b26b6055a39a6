"""Controls MariaDB's own replica threads on the member beside the replication agent.

The replica connects to the source through the agent's proxy, the `Relay`. A stack is a source that is itself
a galera-swarm cluster.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from galera_swarm.services.agent_common.masking import presentable

from .catalog import Name
from .ddl import parse
from .exactness import Scope
from .gtids import as_list, as_logged_by_member, by_domain, has_reached
from .position import Position
from .relay import SILENCE_SECONDS, Relay
from .server import SYSTEM_DATABASES, Server, is_stack
from .state import STATE, former_gtids, read_pairs
from .stream import Rewriter
from .zones import read_zones

DISCONNECTED = "the connection to the source is lost"
_FAILED_ROWS = re.compile(r"(?:event on table |of table ')([^.]+)\.(.+?)(?:;|' )")
_FAILED_QUERY = re.compile(r"Default database: '(.*?)'\. Query: '(.*)'", re.DOTALL)


def local_domains(source: Server) -> list[int]:
    """Return the source's GTID domains that are not replicated.

    A stack's members log changes to themselves alone, such as an upgrade, each in its own way.
    """
    return [int(source.variables["gtid_domain_id"])] if is_stack(source) else []


def own_domains(member: Server) -> list[int]:
    """Return the GTID domains of cluster writes, a member's local changes, and stream.py's statements.

    The last is the cluster's domain with its highest bit flipped.
    """
    cluster = int(member.variables["wsrep_gtid_domain_id"])
    return [cluster, int(member.variables["gtid_domain_id"]), cluster ^ 1 << 31]


def filters(databases: Sequence[str]) -> tuple[str, str]:
    """Return `replicate_wild_do_table` and `replicate_wild_ignore_table`, which also filter database DDL."""
    escaped = [re.sub(r"([\\_%])", r"\\\1", name) for name in databases]
    return ",".join(f"{name}.%" for name in escaped), ",".join(f"{name}.%" for name in SYSTEM_DATABASES)


class Replica:
    """A snapshot of SHOW SLAVE STATUS, and the statements that control the threads."""

    def __init__(self, member: Server) -> None:
        self._member = member
        self._status: dict[str, Any] = {}
        self.refresh()

    def refresh(self) -> "Replica":
        """Take a new snapshot."""
        self._status = next(iter(self._member.records("SHOW SLAVE STATUS")), {})
        return self

    @property
    def is_configured(self) -> bool:
        """Return whether the member knows a source."""
        return bool(self._status)

    @property
    def is_applying(self) -> bool:
        """Return whether the SQL thread runs."""
        return self._status.get("Slave_SQL_Running") == "Yes"

    @property
    def is_running(self) -> bool:
        """Return whether both threads run, and the source is connected."""
        return self.is_applying and self._status["Slave_IO_Running"] == "Yes"

    @property
    def has_backlog(self) -> bool:
        """Return whether it is applying transactions that it has received."""
        return self.is_applying and not self.is_idle

    @property
    def is_idle(self) -> bool:
        """Return whether the SQL thread has read the whole relay log."""
        return "has read all relay log" in (self._status.get("Slave_SQL_Running_State") or "")

    @property
    def error(self) -> str:
        """Return why it is not running; empty while it runs or starts."""
        if text := self._status.get("Last_SQL_Error"):
            return presentable(text)
        if self._status.get("Slave_IO_Running") == "No" and (text := self._status["Last_IO_Error"]):
            return presentable(text)
        if not self.is_applying:
            return "the replica has stopped; the member's log says why"
        return DISCONNECTED if self._status["Last_IO_Errno"] else ""

    @property
    def has_failed(self) -> bool:
        """Return whether an error has stopped a thread, rather than a command."""
        return bool(self._status.get("Last_SQL_Errno") or (self.is_applying and self.error))

    @property
    def cannot_read_log(self) -> bool:
        """Return whether the source has refused to send its binary log from this position."""
        return self._status.get("Last_IO_Errno") == 1236 and not self._status["Last_SQL_Errno"]

    @property
    def failed_tables(self) -> list[Name]:
        """Return the tables on which the SQL thread has stopped, as far as its error names them."""
        text = self._status.get("Last_SQL_Error") or ""
        if (query := _FAILED_QUERY.search(text)) and (ddl := parse(query[2], query[1])):
            return ddl.changed if ddl.is_on_tables else []
        return [Name(*rows.groups())] if (rows := _FAILED_ROWS.search(text)) else []

    @property
    def lag(self) -> int | None:
        """Return the seconds by which it is behind the source."""
        seconds = self._status.get("Seconds_Behind_Master")
        return None if seconds is None else int(seconds)

    @property
    def _uses_gtids(self) -> bool:
        return self._status.get("Using_Gtid") != "No"

    @property
    def applied(self) -> Position:
        """Return the position after the last transaction that the replica has committed or filtered out."""
        if self._uses_gtids:
            return Position(gtids=self._member.value("SELECT @@global.gtid_slave_pos"))
        return Position(
            file=self._status["Relay_Master_Log_File"], offset=self._status["Exec_Master_Log_Pos"]
        )

    def has_reached(self, target: Position) -> bool:
        """Return whether it has applied everything up to there."""
        applied = self.refresh().applied
        if self._uses_gtids:
            ignored = map(int, re.findall(r"\d+", self._status["Replicate_Ignore_Domain_Ids"]))
            return has_reached(applied.gtids, target.gtids, list(ignored))
        return applied.order >= target.order

    def start(
        self,
        source: Server,
        position: Position,
        databases: Sequence[str],
        until: Position | None = None,
        scope: Scope | None = None,
    ) -> Relay:
        """Start replicating after `position`, up to `until` if given. The relay takes over `source`.

        scope: what the relay lets through; by default all of `databases`. Its `skipped` tables are left out.
        """
        member = self._member
        scope = replace(
            scope or Scope(databases), folds_case=source.variables["lower_case_table_names"] != "0"
        )
        self.reset()
        member.rows(
            "SET GLOBAL replicate_wild_do_table = %s, GLOBAL replicate_wild_ignore_table = %s,"
            " GLOBAL replicate_ignore_table = %s,"
            # A retry could commit after a partition, when another member has applied the same transaction.
            " GLOBAL slave_transaction_retries = 0, GLOBAL slave_net_timeout = %s",
            *filters(databases),
            ",".join(map(".".join, scope.skipped)),
            2 * SILENCE_SECONDS,
        )
        start = (
            f"MASTER_USE_GTID = no, {self._place(position)}"
            if position.file
            else self._gtids(source, position)
        )
        address = member.value("SELECT SUBSTRING_INDEX(USER(), '@', -1)")
        zones = read_zones(source, member)
        rewriter = Rewriter(scope, own_domains(member)[-1], zones, keeps_lengths=source.is_mysql)
        relay = Relay(source, address, rewriter)
        member.rows("SET SESSION slow_query_log = OFF")  # it would show the password
        member.rows(
            f"CHANGE MASTER TO MASTER_HOST = {member.literal(address)}, MASTER_PORT = {relay.port},"
            f" MASTER_USER = 'relay', MASTER_PASSWORD = '{relay.password}', MASTER_SSL = 0,"
            f" MASTER_SSL_VERIFY_SERVER_CERT = 0, MASTER_HEARTBEAT_PERIOD = 2, {start}"
        )
        if until is None:
            member.rows("START SLAVE")
        else:
            end = self._place(until) if until.file else f"master_gtid_pos = {member.literal(until.gtids)}"
            member.rows(f"START SLAVE UNTIL {end}")
        self.refresh()
        return relay

    def _place(self, position: Position) -> str:
        return f"MASTER_LOG_FILE = {self._member.literal(position.file)}, MASTER_LOG_POS = {position.offset}"

    def _gtids(self, source: Server, position: Position) -> str:
        """Set gtid_slave_pos to the position, and return the options of CHANGE MASTER that use it."""
        ignored, now = local_domains(source), by_domain(source.value("SELECT @@gtid_binlog_pos"))
        start = _in_stack(source, position.gtids) if is_stack(source) else position.gtids
        gtids = {domain: gtid for domain, gtid in by_domain(start).items() if domain not in ignored}
        gtids |= {domain: now[domain] for domain in ignored if domain in now}
        self._member.rows("SET GLOBAL gtid_slave_pos = %s", as_list(gtids))
        return f"MASTER_USE_GTID = slave_pos, IGNORE_DOMAIN_IDS = ({','.join(map(str, ignored))})"

    def pause(self) -> None:
        """Stop applying, between two transactions."""
        self._member.rows("STOP SLAVE SQL_THREAD")
        self.refresh()

    def resume(self) -> None:
        """Undo `pause`."""
        self._member.rows("START SLAVE SQL_THREAD")
        self.refresh()

    def disconnect(self) -> None:
        """Receive nothing more."""
        self._member.rows("STOP SLAVE IO_THREAD")
        self.refresh()

    def reset(self) -> None:
        """Stop, and delete the relay logs."""
        self._member.rows("STOP SLAVE")
        self._member.rows("RESET SLAVE ALL")
        self._status = {}


def _in_stack(source: Server, gtids: str) -> str:
    """Translate a position for the member of a galera-swarm source that this session has reached."""
    theirs = read_pairs(source, STATE) or {}
    ((last, state),) = source.rows("SELECT @@gtid_binlog_pos, @@gtid_binlog_state")
    return as_logged_by_member(
        gtids,
        last=last,
        state=state,
        domain=int(source.variables["wsrep_gtid_domain_id"]),
        former=former_gtids(theirs),
        is_replicating=theirs.get("phase", "") not in ("", "detached"),
    )
