"""Rotates the slow log, which the server cannot do.

`galera-swarm logs --slow` reads two files in the volume: `slow-log` has the path of the current log, and
`slow-log.1` is the previous log.
"""

import os
import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State

LIMIT_BYTES, TURN_SECONDS = 100_000_000, 5
_TURNS_PER_LOOKUP = 12
_OVERFULL = "SHOW GLOBAL STATUS WHERE Variable_name = 'Threads_connected' AND Value > @@max_connections"


class SlowLog:
    """Has its own thread, since the volume's disk may hang. On Percona, only root may reopen the log."""

    def __init__(self, state: State, session: Session, limit_bytes: int) -> None:
        self._state, self._session, self._limit = state, session, limit_bytes
        self._previous = state.volume.keep / "slow-log.1"
        self._log: Path | None = None
        self._turns_to_lookup = 0
        self._must_reopen = False

    def turn(self) -> None:
        self._turns_to_lookup -= 1
        if self._turns_to_lookup <= 0 and self._state.was_primary:
            # A full volume, which cannot take the path, needs the rotation most.
            with suppress(SqlError, OSError):
                self._look_up()
                self._turns_to_lookup = _TURNS_PER_LOOKUP
        if self._log and self._log.is_file() and self._log.stat().st_size > self._limit:
            shutil.move(self._log, self._previous)  # The user's file may be outside the volume.
            if not self._reopen():
                say(f"Cannot reopen the slow log yet; the server writes to {self._previous}")
        elif self._must_reopen:
            self._reopen()

    def _look_up(self) -> None:
        """Ask the server, since several options and SET GLOBAL can name the file."""
        ((is_on, name),) = self._rows("SELECT @@global.slow_query_log, @@global.slow_query_log_file")
        if not is_on:
            return
        self._log = Path(os.path.realpath(self._state.volume.data / name))
        if self._state.volume.read("slow-log") != str(self._log):
            self._state.volume.write("slow-log", str(self._log))

    def _reopen(self) -> bool:
        """Until this succeeds, the server writes to the rotated file."""
        self._must_reopen = True
        with suppress(SqlError):
            self._rows("FLUSH LOCAL SLOW LOGS")
            self._must_reopen = False
        return not self._must_reopen

    def _rows(self, statement: str) -> Sequence[tuple[Any, ...]]:
        """A full server has one spare connection, which drains and commands need. So it is not kept."""
        is_overfull = self._session.rows(_OVERFULL)
        try:
            return self._session.rows(statement)
        finally:
            if is_overfull:
                self._session.close()
