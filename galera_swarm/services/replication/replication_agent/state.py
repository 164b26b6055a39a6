"""The replication agents' shared state, in a replicated table, and the table that makes a cluster read-only.

The phases are "" (nothing has been touched), copying, following, cutover (the source may be read-only),
opening (the cutover is decided) and detached. stored.py describes the other rows.
"""

import json
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Unpack

from .errors import ReplicationError, SqlError
from .position import Position
from .server import Server
from .stored import Stored, decode

STATE = "mysql.galera_swarm_replication"
#: While it exists, all members are read-only (services/supervisor/standby.py).
READ_ONLY = "mysql.galera_swarm_read_only"
#: Each write to it marks a position of a MySQL source in every member's binary log (mysql_position.py).
CHECKPOINT = "mysql.galera_swarm_checkpoint"
_PAIRS = "(name VARCHAR(64) PRIMARY KEY, value LONGTEXT NOT NULL) ENGINE = InnoDB CHARACTER SET utf8mb4"
_FORMER = "former "
_NO_SUCH_TABLE, _CONFLICT = 1146, 1213


def despite_conflicts(write: Callable[[], object]) -> None:
    """Repeat a write that conflicts.

    Any account statement in the cluster aborts the transactions on tables of `mysql` that overlap it.
    """
    for _ in range(100):
        try:
            write()
        except SqlError as exc:
            if exc.code != _CONFLICT:
                raise
            time.sleep(0.05)
        else:
            return
    write()


def read_pairs(server: Server, table: str) -> dict[str, str] | None:
    """Return the rows of STATE or READ_ONLY, with all that the cluster has committed.

    The result is None without the table.
    """
    try:
        return dict(server.rows(f"SET STATEMENT wsrep_sync_wait = 1 FOR SELECT name, value FROM {table}"))
    except SqlError as exc:
        if exc.code != _NO_SUCH_TABLE:
            raise
        return None


def former_gtids(state: Mapping[str, str]) -> list[str]:
    """Return each member's last GTID in a domain that the cluster has left, from the rows of STATE."""
    return [name.removeprefix(_FORMER) for name in state if name.startswith(_FORMER)]


def make_read_only(cluster: Server) -> None:
    """Makes the members of a galera-swarm cluster refuse writes."""
    if read_pairs(cluster, READ_ONLY) is None:
        cluster.rows(f"CREATE TABLE IF NOT EXISTS {READ_ONLY} {_PAIRS}")


def is_read_only(cluster: Server) -> bool:
    """Return whether every member in the view has confirmed, by a row in READ_ONLY, that it is read-only."""
    confirmed = read_pairs(cluster, READ_ONLY) or {}
    members = cluster.rows("SELECT node_name FROM mysql.wsrep_cluster_members")
    return bool(members) and all(f"member {name}" in confirmed for (name,) in members)


def is_writable(server: Server) -> bool:
    """Return whether this server has read_only off now."""
    return server.value("SELECT @@global.read_only") in (0, "OFF")


def make_writable(cluster: Server) -> None:
    """Makes the writer accept writes, or all members unless `Config.has_one_writer`."""
    cluster.rows(f"DROP TABLE IF EXISTS {READ_ONLY}")


class State:
    """The state as one member has it. Only the holder, the agent whose member replicates, changes it."""

    def __init__(self, member: Server) -> None:
        self._member = member
        self._identity = member.status("wsrep_gcomm_uuid")
        values = read_pairs(member, STATE)
        if not values:
            member.rows(f"CREATE TABLE IF NOT EXISTS {STATE} {_PAIRS}")
            member.rows(
                f"CREATE TABLE IF NOT EXISTS {CHECKPOINT} (id INT PRIMARY KEY, position TEXT NOT NULL)"
            )
            member.rows(f"INSERT IGNORE INTO {STATE} VALUES ('holder', ''), ('phase', '')")
        self._values = values or {"holder": "", "phase": ""}

    @property
    def phase(self) -> str:
        """Return the current phase; see the module's docstring."""
        return self._values["phase"]

    @property
    def is_copying(self) -> bool:
        """Return whether all data or some tables are being copied."""
        return self.phase == "copying" or (self.phase == "following" and bool(self.stored.get("repair")))

    @property
    def is_ours(self) -> bool:
        """Return whether this member is the holder."""
        return self._values["holder"] == self._identity

    @property
    def stored(self) -> Stored:
        """Return the values that `set` has stored."""
        return decode(self._values)

    @property
    def stopped(self) -> str | None:
        """Return why replication must not go on, if so."""
        return self.stored.get("stopped")

    @property
    def position(self) -> Position:
        """Return the source's position at the last checkpoint."""
        return Position(**self.stored["position"])

    @property
    def repaired_tables(self) -> list[str]:
        """Return the tables that are being copied again, as DATABASE.TABLE."""
        return (
            [".".join(table) for table in repair["tables"]] if (repair := self.stored.get("repair")) else []
        )

    @property
    def former_gtids(self) -> list[str]:
        """Return this cluster's last GTIDs in domains that it has left."""
        return former_gtids(self._values)

    def add_former_gtid(self, gtid: str) -> None:
        """Records such a GTID. Any agent may, not only the holder."""
        statement = f"INSERT IGNORE INTO {STATE} VALUES (%s, '')"
        despite_conflicts(lambda: self._member.rows(statement, _FORMER + gtid))

    def claim(self) -> bool:
        """Become the holder, if the last one has left the view. Of two that try, Galera lets one commit."""
        holder = self._values["holder"]
        if self._member.value("SELECT 1 FROM mysql.wsrep_cluster_members WHERE node_uuid = %s", holder):
            return False
        self._pass(holder, self._identity)
        self._values = read_pairs(self._member, STATE) or self._values
        return self.is_ours

    def release(self) -> None:
        """Let another agent take over."""
        self._pass(self._identity, "")

    def _pass(self, old: str, new: str) -> None:
        self._member.rows(f"UPDATE {STATE} SET value = %s WHERE name = 'holder' AND value = %s", new, old)

    def set(self, *, phase: str | None = None, **values: Unpack[Stored]) -> None:
        """Stores all or nothing. Raises ReplicationError if another member has become the holder."""
        given = {name: json.dumps(value) for name, value in values.items()}
        given |= {} if phase is None else {"phase": phase}
        changed = {name: value for name, value in given.items() if self._values.get(name) != value}
        if changed:
            despite_conflicts(lambda: self._store(changed))
            self._values |= changed

    def _store(self, changed: Mapping[str, str]) -> None:
        member = self._member
        member.rows("BEGIN")
        try:
            if member.value(f"SELECT value FROM {STATE} WHERE name = 'holder' FOR UPDATE") != self._identity:
                message = "another member has taken the replication over"
                raise ReplicationError(message)
            for name, value in changed.items():
                member.rows(f"REPLACE INTO {STATE} VALUES (%s, %s)", name, value)
            member.rows("COMMIT")
        except BaseException:
            with suppress(SqlError):
                member.rows("ROLLBACK")
            raise
