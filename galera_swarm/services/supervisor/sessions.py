"""Finds and closes clients' sessions. A condition is SQL on `information_schema.processlist`."""

import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Protocol

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.memory_rules import Census, Listed
from galera_swarm.services.supervisor.sql import Session, SqlError, is_mariadb, is_refusal

#: Only our own programs use the socket and the loopback address.
CLIENTS = "host LIKE '%:%' AND host NOT LIKE '127.0.0.1:%'"
#: The session of a replica never pauses, reads no table, and is resumed by the replica.
REPLICAS = "command LIKE 'Binlog Dump%'"
APPLICATIONS = f"{CLIENTS} AND user <> '{AGENT_USER}' AND NOT {REPLICAS}"
#: DDL that waits for its turn is already replicated: KILL would cancel it on this member alone. The
#: second state is Percona's.
_MAY_BE_KILLED = "IFNULL(state, '') NOT LIKE '%isolation' AND IFNULL(state, '') NOT LIKE '%initiating TOI%'"
_OWN_ACCOUNTS = (
    "'system user', 'event_scheduler', 'unauthenticated user', 'mysql', 'swarm_monitoring',"
    f" '{AGENT_USER}', 'galera_swarm_monitor', 'galera_swarm_upgrade'"
)
_CENSUS = (
    "SET STATEMENT max_statement_time = 0 FOR SELECT id, tid, user, memory_used DIV 1024, command = 'Killed',"
    f" user NOT IN ({_OWN_ACCOUNTS}) AND id <> CONNECTION_ID() AND NOT {REPLICAS} AND {_MAY_BE_KILLED},"
    " id = CONNECTION_ID() AND @@thread_handling = 'one-thread-per-connection',"
    " (SELECT SUM(free_buffers) * @@innodb_page_size DIV 1024"
    " FROM information_schema.innodb_buffer_pool_stats) FROM information_schema.processlist"
)
_CLOSE_IDLE = Path(__file__).with_name("close_idle.sql").read_text("utf-8")


def from_hosts(patterns: Iterable[str]) -> str:
    """Return the condition for these LIKE patterns, which hold only addresses and numbers."""
    return "(" + (" OR ".join(f"host LIKE '{pattern}'" for pattern in patterns) or "FALSE") + ")"


def in_transaction(*, begun_by: str = "SYSDATE()") -> str:
    """Return the condition for a transaction that began in that second or earlier."""
    transactions = f"information_schema.innodb_trx WHERE trx_started <= {begun_by}"
    return f"id IN (SELECT trx_mysql_thread_id FROM {transactions})"


def find(session: Session, condition: str) -> dict[int, str]:
    """Return the sessions that may be killed, each id with its client's HOST:PORT."""
    query = f"SELECT id, host FROM information_schema.processlist WHERE {condition} AND {_MAY_BE_KILLED}"
    return {row[0]: row[1] for row in session.rows(query)}


def kill(session: Session, ids: Iterable[int]) -> set[int]:
    """Return the ids that the server has refused."""
    refused = set()
    for id_ in ids:
        try:
            session.rows(f"KILL CONNECTION {id_}")
        except SqlError as exc:
            if not is_refusal(exc):  # It has ended by itself, or runs DDL.
                raise
            refused.add(id_)
    return refused


def last_id(session: Session) -> int:
    """Return the id of the newest connection, even if that is not in the process list yet."""
    return int(session.rows("SHOW GLOBAL STATUS LIKE 'Connections'")[0][1])


class Flavor(Protocol):
    def close_idle(self, session: Session, condition: str, *, is_urgent: bool) -> int:
        """Close sessions between their transactions for up to 15 s, and return how many remain.

        is_urgent: they are a former writer's, which are cut after 5 s.
        """

    def census(self, session: Session) -> Census | None:
        """Return the memory of each session, or None if this kind of server does not list it."""

    def kill_all(self, session: Session, ids: Sequence[int]) -> set[int]:
        """Kill sessions as fast as possible, and return the ids that the server has refused."""


class MariaDb:
    """Closes sessions from within the server, so that no delay separates the last check from the KILL."""

    def close_idle(self, session: Session, condition: str, *, is_urgent: bool) -> int:
        session.rows(
            "CREATE OR REPLACE TEMPORARY TABLE mysql.galera_swarm_seen"
            " (session BIGINT PRIMARY KEY, last_query_id BIGINT, idle_samples INT, total DOUBLE)"
        )
        statement = _CLOSE_IDLE.format(condition=condition, careful_seconds=3 if is_urgent else 12)
        return int(session.rows(statement)[0][0])

    def census(self, session: Session) -> Census | None:
        rows = session.rows(_CENSUS)
        listed = [
            Listed(id=id_, thread=thread, account=user, counted=size, may_end=may_end, is_killed=is_killed)
            for id_, thread, user, size, is_killed, may_end, *_ in rows
        ]
        return Census(listed, int(rows[0][7]), next((row[1] for row in rows if row[6]), 0))

    def kill_all(self, session: Session, ids: Sequence[int]) -> set[int]:
        kills = "".join(f"SET id = {id_}; KILL CONNECTION id; " for id_ in ids)
        ((refused,),) = session.rows(
            "BEGIN NOT ATOMIC DECLARE id BIGINT; DECLARE refused TEXT DEFAULT '';"
            " DECLARE CONTINUE HANDLER FOR SQLEXCEPTION SET refused = CONCAT(refused, ' ', id);"
            f" {kills}SELECT refused; END"
        )
        return set(map(int, refused.split()))


class Percona:
    """MySQL has no compound statements outside procedures, and a procedure would be replicated."""

    def close_idle(self, session: Session, condition: str, *, is_urgent: bool) -> int:
        """Close the sessions that have been idle for a while first, then busy ones in ever shorter pauses."""
        for seconds, idle_ms in ((1, 100), (14, 5)) if is_urgent else ((3, 100), (6, 20), (6, 5)):
            deadline = time.monotonic() + seconds
            while time.monotonic() < deadline:
                idle = f"command = 'Sleep' AND time_ms >= {idle_ms}"
                kill(session, find(session, f"{condition} AND {idle} AND NOT {in_transaction()}"))
                session.rows("DO SLEEP(0.12)")  # InnoDB repeats its list of transactions within 0.1 s.
                if not find(session, condition):
                    return 0
        return len(find(session, condition))

    def census(self, session: Session) -> Census | None:  # noqa: ARG002 -- its process list has no sizes
        return None

    def kill_all(self, session: Session, ids: Sequence[int]) -> set[int]:
        return kill(session, ids)


def flavor_of(session: Session) -> Flavor:
    return MariaDb() if is_mariadb(session) else Percona()


def close_between_transactions(session: Session, condition: str, *, is_urgent: bool) -> None:
    """Close clients' sessions without failing a write, and log it if some remain."""
    remaining: int | str = "unknown"
    with suppress(SqlError):
        remaining = flavor_of(session).close_idle(
            session, f"({condition}) AND {CLIENTS}", is_urgent=is_urgent
        )
    if remaining:
        say(f"Sessions that were never idle between transactions and remain open: {remaining}")
