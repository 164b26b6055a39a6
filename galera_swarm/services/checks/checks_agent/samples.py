"""Finds the members and samples their status, which the checks of writes and the comparisons work from."""

import re
import socket
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass

from pymysql import MySQLError

from galera_swarm.services.agent_common.locks import IS_LOCKED

from . import limits
from .report import UsedUp
from .sql import Connection, Login, on_each, rows

_ANSWER_SECONDS = 4
#: Sessions are listed only for a member that has committed no more than this since its last sample.
FEW_COMMITS = 5
_DDL = re.compile("com_(alter|create|drop|grant|optimize|rename|repair|revoke|truncate)(?!_temporary)")
_DML = re.compile("com_(delete|insert|load|replace|update)")
_STATUS = f"""SHOW GLOBAL STATUS
    WHERE Variable_name REGEXP '^(wsrep_|Com_[acdgilortu]|Handler_rollback|{limits.COUNTERS})'"""
_VARIABLES = f"""SELECT @@wsrep_node_name, VERSION(), {IS_LOCKED}, CASE
    WHEN @@wsrep_reject_queries <> 'NONE' THEN 'wsrep_reject_queries'
    WHEN @@read_only NOT IN ('0', 'OFF') THEN 'read_only' ELSE '' END, {limits.VARIABLES}"""
_SESSIONS = """SELECT id, user = 'system user', COALESCE(db, ''), time, COALESCE(state, ''),
    CAST(LEFT(info, 4000) AS BINARY) FROM information_schema.processlist
    WHERE info IS NOT NULL AND time >= 3 ORDER BY time DESC LIMIT 200"""
_ROW_LOCKS = "SELECT trx_mysql_thread_id FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'"
_READ_ONLY = "SHOW TABLES FROM mysql LIKE 'galera_swarm_read_only'"


@dataclass(frozen=True, kw_only=True)
class Session:
    """A statement that has run for some seconds. is_applier: it came from another member."""

    is_applier: bool = False
    database: str = ""
    seconds: int
    state: str = ""
    statement: str
    waits_for_lock: bool = False


@dataclass(frozen=True, kw_only=True)
class Sample:
    """A member of the Primary component at one moment.

    id: its Galera UUID, which changes with a restart. cluster: the cluster's state UUID.
    refuses: the variable by which it refuses writes, unless the whole cluster is meant to be read-only. With
        one writer, that is read_only on all other members.
    is_paused: flow control holds its commits back. pauses_others: it asks for flow control.
    ddl, writes, rollbacks: counters since its start. position: its last committed seqno.
    queued: the length of its receive queue. at: the sample's time on the monotonic clock.
    """

    name: str
    id: str = ""
    cluster: str = ""
    address: str = ""
    at: float = 0
    version: str = ""
    is_synced: bool = True
    cluster_size: int = 0
    position: int = 0
    queued: int = 0
    is_paused: bool = False
    pauses_others: bool = False
    refuses: str = ""
    is_writable: bool = False
    ddl: int = 0
    writes: int = 0
    rollbacks: int = 0
    sessions: tuple[Session, ...] = ()
    used_up: tuple[UsedUp, ...] = ()


class Sampler:
    """Keeps a session on each member, so that it still gets in when all connections are taken."""

    def __init__(self, login: Login) -> None:
        self._login = login
        self._sessions: dict[str, Connection] = {}
        self._positions: dict[str, int] = {}
        self._peers: set[str] = set()
        self.failure = ""
        """Why the last failed sample failed."""

    def sample(self) -> dict[str, Sample]:
        """Samples every member. Docker's DNS can lose names, so the addresses that members list count too."""
        addresses, self._peers = {*self._sessions, *self._peers}, set()
        self.failure = "no member is in a Primary component"
        try:
            addresses.update(socket.gethostbyname_ex(self._login.name)[2])
        except OSError:
            self.failure = f"the name {self._login.name} does not resolve"
        found = on_each(dict.fromkeys(addresses), lambda address, _: self._try(address))
        return {
            sample.name: sample
            for sample in sorted(filter(None, found.values()), key=lambda sample: sample.name)
        }

    def _try(self, address: str) -> Sample | None:
        try:
            if address not in self._sessions:
                self._sessions[address] = self._login.connect(address, _ANSWER_SECONDS)
            return self._read(address, self._sessions[address])
        except MySQLError as exc:
            self.failure = str(exc.args[-1])
            with suppress(KeyError, MySQLError):
                self._sessions.pop(address).close()
            return None

    def _read(self, address: str, session: Connection) -> Sample | None:
        status = {str(name).lower(): str(value) for name, value in rows(session, _STATUS)}
        if status.get("wsrep_cluster_status") != "Primary" or status.get("wsrep_ready") != "ON":
            return None
        self._peers.update(re.findall(r"\d+\.\d+\.\d+\.\d+", status["wsrep_incoming_addresses"]))
        ((name, version, is_locked, refuses, *allowed),) = rows(session, _VARIABLES)
        position = int(status["wsrep_last_committed"])
        is_slow = position - self._positions.get(name, position) <= FEW_COMMITS
        self._positions[name] = position
        return Sample(
            name=name,
            id=status["wsrep_gcomm_uuid"],
            cluster=status["wsrep_local_state_uuid"],
            address=address,
            at=time.monotonic(),
            version=version.partition("-")[0],
            is_synced=status["wsrep_local_state"] == "4" and not is_locked,
            cluster_size=int(status["wsrep_cluster_size"]),
            position=position,
            queued=int(status["wsrep_local_recv_queue"]),
            is_paused=status.get("wsrep_flow_control_active") == "true",
            pauses_others=status.get("wsrep_flow_control_requested") == "true",
            refuses="" if refuses == "read_only" and rows(session, _READ_ONLY) else refuses,
            is_writable=not refuses,
            ddl=_total(status, _DDL),
            writes=_total(status, _DML),
            rollbacks=int(status["handler_rollback"]),
            sessions=_sessions(session) if is_slow else (),
            used_up=tuple(limits.used_up(session, name, status, allowed)),
        )


def _total(status: Mapping[str, str], names: re.Pattern[str]) -> int:
    return sum(int(value) for name, value in status.items() if names.match(name))


def _sessions(connection: Connection) -> tuple[Session, ...]:
    listed = rows(connection, _SESSIONS)
    behind_rows = {number for (number,) in rows(connection, _ROW_LOCKS)} if listed else set()
    return tuple(
        Session(
            is_applier=bool(is_applier),
            database=database,
            seconds=seconds,
            state=state,
            statement=statement.decode(errors="replace"),  # it may hold a blob
            waits_for_lock=number in behind_rows or bool(re.fullmatch("Waiting for .*(lock|flush)", state)),
        )
        for number, is_applier, database, seconds, state, statement in listed
    )
