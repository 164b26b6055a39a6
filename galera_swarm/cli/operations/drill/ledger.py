"""The client of `galera-swarm drill`, which keeps writing numbered rows to measure what a failure loses.

A row is acknowledged once its commit has returned, and must then be on every member. The longest time
between two acknowledged rows is the write pause.
"""

import itertools
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import pymysql
from pymysql.constants import ER

from galera_swarm.cli.operations.errors import OperationError
from providers.galera.errors import GaleraError
from providers.galera.sql import rows
from providers.ssh import SshError

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

#: Seconds for each answer to the client; then it connects again.
CLIENT_TIMEOUT_SECONDS = 3
#: Seconds for which a read is repeated while the view changes.
_VIEW_SECONDS = 30
_REFUSALS = (pymysql.err.MySQLError, OSError, EOFError, GaleraError, SshError)

#: Opens a connection with autocommit. It is given the number of refusals so far, to choose an address by.
Connect = Callable[[int], AbstractContextManager["SqlConnection"]]


@dataclass(kw_only=True)
class Ledger:
    """The rows of all `writing` blocks, and the refusals and the pause of the latest one.

    pings: before each write, as connection pools do. A connection that was closed between two transactions is
        then replaced, and that is no refusal.
    refusals: connections and writes that failed, each with the seconds since the block began.
    """

    pings: bool = False
    acknowledged: list[int] = field(default_factory=list)
    refusals: list[str] = field(default_factory=list)
    longest_pause_seconds: float = 0.0
    _numbers: Iterator[int] = field(default_factory=lambda: itertools.count(1))
    _last: float = 0.0

    @contextmanager
    def writing(self, table: str, connect: Connect) -> Iterator[None]:
        """Write into a table with one integer column while the block runs."""
        self.refusals, self.longest_pause_seconds, self._last = [], 0.0, time.monotonic()
        stop = threading.Event()
        thread = threading.Thread(target=self._write, args=(table, connect, stop), daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join(timeout=30)

    def await_writes(self, count: int = 20, seconds: float = 60.0) -> float:
        """Wait for that many more rows; returns the seconds that it took. Raises OperationError."""
        enough, begun = len(self.acknowledged) + count, time.monotonic()
        while len(self.acknowledged) < enough:
            if time.monotonic() - begun > seconds:
                last = f" (last failed {self.refusals[-1]})" if self.refusals else ""
                message = f"{count} rows were not acknowledged within {seconds:.0f} s{last}"
                raise OperationError(message)
            time.sleep(0.02)
        return time.monotonic() - begun

    def _write(self, table: str, connect: Connect, stop: threading.Event) -> None:
        begun = time.monotonic()
        while not stop.is_set():
            what = "connection"
            try:
                with connect(len(self.refusals)) as connection:
                    what = "write"
                    self._insert(connection, table, stop)
            except _REFUSALS as exc:
                self.refusals.append(f"{what} at {time.monotonic() - begun:.1f} s: {exc}")
                stop.wait(0.05)

    def _insert(self, connection: SqlConnection, table: str, stop: threading.Event) -> None:
        """Insert rows until the block ends or a ping fails."""
        while True:
            number = next(self._numbers)
            rows(connection, f"INSERT INTO {table} VALUES (%s)", number)
            now = time.monotonic()
            self.longest_pause_seconds, self._last = max(self.longest_pause_seconds, now - self._last), now
            self.acknowledged.append(number)
            # Each write costs every member a flush: densely only where a refusal could slip through.
            if stop.wait(0.01 if self.pings else 0.05) or (self.pings and not is_alive(connection)):
                return


def is_alive(connection: SqlConnection) -> bool:
    """Return whether the server still has the session."""
    try:
        connection.ping(reconnect=False)
    except pymysql.err.MySQLError, OSError:
        return False
    return True


def rows_on(member: SqlConnection, table: str) -> set[int]:
    """Return the rows that a member has once it has applied all earlier commits."""
    until = time.monotonic() + _VIEW_SECONDS
    while True:
        try:
            rows(member, "SET SESSION wsrep_sync_wait = 1")
            return {int(row[0]) for row in rows(member, f"SELECT n FROM {table}")}
        except pymysql.err.OperationalError as exc:
            # Galera also gives this answer to a causal read while the view changes.
            if exc.args[0] != ER.LOCK_WAIT_TIMEOUT or time.monotonic() > until:
                raise
            time.sleep(0.5)
