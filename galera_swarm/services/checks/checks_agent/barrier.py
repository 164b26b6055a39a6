"""Opens a snapshot at the same position on every member while clients write, so that rows can be compared.

Galera runs DDL in total order: on each member everything before it has committed, and nothing after it can.
So one session on each member locks a table name, and a DROP TABLE IF EXISTS of that name (no such table
exists) stops there. A second session sees it wait and opens its snapshot, and a third then ends the first.
The code calls that name the gate, and that statement the marker. Both sessions wait inside the server, so the
pause includes no round trip to this machine and has a limit there.
"""

import secrets
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from pymysql import MySQLError

from .sql import Connection, rows

#: The longest that a member waits for its snapshot while it holds up commits.
HOLD_SECONDS = 0.3
#: How long a lagging member may take to reach the position. Nothing is blocked meanwhile.
REACH_SECONDS = 20


class BarrierError(Exception):
    """The snapshots are not at one position. Another attempt may succeed."""


@dataclass(frozen=True, kw_only=True)
class Sessions:
    """Three sessions on one member, with wsrep_sync_wait off.

    reader gets the snapshot. holder holds the lock, idle, since Galera interrupts a statement whose lock is
    in the way of DDL; it is closed afterwards. control closes it, which the reader cannot do, since
    KILL ends the transaction of whoever runs it.
    """

    reader: Connection
    holder: Connection
    control: Connection


def open_snapshots(members: Mapping[str, Sessions], sender: Connection) -> int:
    """Start a transaction in each reader; returns their position. `sender` is one more session, anywhere."""
    gate = f"mysql.galera_swarm_check_{secrets.token_hex(8)}"
    marker = f"DROP TABLE IF EXISTS {gate}"
    is_held = _in_processlist(f"state = 'Waiting for table metadata lock' AND info = '{marker}'")
    for member in members.values():  # else a rollback to a savepoint keeps the metadata locks of tables
        rows(member.reader, "SET SESSION sql_log_bin = 0")
    with ThreadPoolExecutor(max_workers=3 * len(members)) as pool:
        snapshots = {name: pool.submit(_snapshot, member.reader, is_held) for name, member in members.items()}
        releases = [pool.submit(_release, member, is_held) for member in members.values()]
        try:
            if all(list(pool.map(lambda member: _lock(member, gate), members.values()))):
                rows(sender, marker)
            positions = {name: snapshot.result() for name, snapshot in snapshots.items()}
            for release in releases:
                release.result()
        except MySQLError as exc:
            message = f"the members could not be stopped at a common position: {exc.args[-1]}"
            raise BarrierError(message) from exc
    position, *others = set(positions.values())
    if position is None or others:
        late = ", ".join(name for name, seqno in positions.items() if seqno is None) or "a member"
        message = f"{late} did not open its snapshot in time"
        raise BarrierError(message)
    return position


def _in_processlist(condition: str) -> str:
    return f"EXISTS (SELECT 1 FROM information_schema.processlist WHERE {condition})"


def _is_busy(session: Connection) -> str:
    return _in_processlist(f"id = {_id(session)} AND command = 'Query'")


def _id(session: Connection) -> int:
    return int(session.thread_id())  # type: ignore[no-untyped-call]


def _wait_until(condition: str, seconds: float = REACH_SECONDS) -> str:
    return f"""BEGIN
        DECLARE deadline DATETIME(6) DEFAULT SYSDATE(6) + INTERVAL {seconds} SECOND;
        WHILE SYSDATE(6) < deadline AND NOT ({condition}) DO DO SLEEP(0.005); END WHILE;
    END"""


def _lock(member: Sessions, gate: str) -> bool:
    """Takes the lock. Returns whether its release is arranged; otherwise the marker must not be sent."""
    are_ready = f"{_is_busy(member.reader)} AND {_is_busy(member.control)}"
    rows(member.holder, f"BACKUP LOCK {gate}")
    return bool(
        rows(member.holder, f"BEGIN NOT ATOMIC {_wait_until(are_ready)}; SELECT {are_ready}; END")[0][0]
    )


def _snapshot(reader: Connection, is_held: str) -> int | None:
    """Opens a snapshot and returns its position; None unless the marker waited both before and after."""
    statement = f"""BEGIN NOT ATOMIC
        DECLARE seqno BIGINT;
        {_wait_until(is_held)};
        IF {is_held} THEN
            START TRANSACTION WITH CONSISTENT SNAPSHOT;
            SELECT variable_value INTO seqno FROM information_schema.global_status
                WHERE variable_name = 'wsrep_last_committed';
        END IF;
        SELECT IF({is_held}, seqno, NULL);
    END"""
    position = rows(reader, statement)[0][0]
    return None if position is None else int(position)


def _release(member: Sessions, is_held: str) -> None:
    statement = f"""BEGIN NOT ATOMIC
        {_wait_until(is_held)};
        {_wait_until(f"NOT {_is_busy(member.reader)}", HOLD_SECONDS)};
        KILL CONNECTION {_id(member.holder)};
    END"""
    try:
        rows(member.control, statement)
    except MySQLError:
        member.holder.close()  # the releasing statement was killed before it could
        raise
