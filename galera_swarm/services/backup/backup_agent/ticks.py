"""Writes each new second into the binary log while a write is under way, for restores to a time.

The log dates a transaction by the start of its last statement. From MariaDB 11.6 on the writer adds the time
of the commit, but the other members, whose logs are archived, do not. A restore stops at the first
transaction with a later date. So a tick, which commits at once, keeps out all that commits after it.
"""

import time
from contextlib import suppress

from .agent import Agent
from .notebook import TABLE, replacing
from .schedule import Note
from .sql import SqlError
from .system import now

#: Seconds between looks at a member that takes no writes, or does not answer.
_IDLE_SECONDS = 3
#: Galera knows a transaction from its first changed row; until then, its statement shows it. innodb_trx has
#: both, but a read of it would make the supervisor's next one stale (services/supervisor/close_idle.sql).
#: A tick that is still blocked, as by DDL, must not be joined by more.
_STATE = f"""SELECT CONCAT(@@read_only) IN ('0', 'OFF'),
    (EXISTS (SELECT 1 FROM information_schema.global_status
            WHERE variable_name = 'WSREP_OPEN_TRANSACTIONS' AND variable_value > 0)
        OR EXISTS (SELECT 1 FROM information_schema.processlist WHERE user <> 'system user'
            AND id <> CONNECTION_ID()
            AND LEFT(info, 2000) REGEXP '(INSERT|UPDATE|DELETE|REPLACE|LOAD)[[:space:]]'))
    AND NOT EXISTS (SELECT 1 FROM information_schema.processlist
        WHERE info LIKE 'REPLACE INTO {TABLE} VALUES (_tick%')"""


def tick(agent: Agent) -> float:
    """Writes a tick if this member has an unfinished write. Returns the seconds until the next look."""
    member, pause = agent.cluster.own, _IDLE_SECONDS
    with suppress(SqlError):  # other loops report a failed member, and of two writers' ticks one suffices
        is_writable, is_writing = member.query(_STATE)[0]
        pause = 1 if is_writable == "1" else pause
        if is_writable == is_writing == "1":
            member.query(replacing("tick", Note(agent.config.member, now(), "")))
    return pause - time.time() % 1
