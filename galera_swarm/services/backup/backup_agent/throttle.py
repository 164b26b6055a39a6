"""Slows a restore test down while the member beside it serves clients.

The test's processes are stopped for a part of each second. Unlike a limit on processor time, that also spares
the disk, and it needs no privilege. On an idle cluster the test runs at full speed.
"""

import os
import time
from contextlib import suppress

from .sql import Client, SqlError

#: Rates per second at which the member counts as fully loaded. Below a quarter of them it is idle.
_COMMITS, _STATEMENTS = 100, 400
_LOAD = """SELECT SUM(IF(variable_name = 'WSREP_LAST_COMMITTED', variable_value, 0)),
    SUM(IF(variable_name = 'QUESTIONS', variable_value, 0)),
    (SELECT COUNT(*) FROM information_schema.processlist
        WHERE command IN ('Query', 'Execute') AND time_ms > 100
        AND user NOT IN ('root', 'galera_swarm_agent', 'system user'))
    FROM information_schema.global_status WHERE variable_name IN ('WSREP_LAST_COMMITTED', 'QUESTIONS')"""
_SAMPLE_SECONDS = 3


def share_of_time(load: float, cores: int) -> float:
    """Return the share of time that a test may run.

    load: 1 for a busy member. A test uses about two cores.
    """
    least = min(cores / 20, 0.5)
    return min(1, max(least, 1 - (load - 0.25) / 0.75))


class Throttle:
    """Watches a member's load."""

    def __init__(self, member: Client) -> None:
        self._member, self._share = member, 1.0
        self._next, self._last = 0.0, list[float]()

    def share(self) -> float:
        """Return the share of time that the test may run now."""
        if (now := time.monotonic()) >= self._next:
            self._next = now + (_SAMPLE_SECONDS if self._last else 0.5)
            with suppress(SqlError):
                commits, statements, slow = map(float, self._member.query(_LOAD, 3)[0])
                if self._last:
                    then, old_commits, old_statements = self._last
                    work = max(
                        (commits - old_commits) / _COMMITS, (statements - old_statements) / _STATEMENTS
                    )
                    self._share = share_of_time(max(work / (now - then), slow), len(os.sched_getaffinity(0)))
                self._last = [now, commits, statements]
        return self._share
