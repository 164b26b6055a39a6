"""Schedules the comparisons of the service `cluster-checks`, and limits their share of the members' time.

The members' schemas and rows are compared with each other. A turn does what is due of both. The stored count
`starts` shows how many agents in a row have died in their first turn, as for lack of memory.
"""

import os
import time
from collections.abc import Mapping
from contextlib import ExitStack, closing, suppress

from pymysql import MySQLError

from . import checksums
from .barrier import BarrierError, Sessions, open_snapshots
from .report import REPORTED_FAILURES, BrokenDefiner, Compared
from .rows import RowCheck
from .samples import Sample
from .schemas import SchemaCheck
from .sql import Connection, Login, load, rows, store

#: After comparing schemas, or rows, the agent rests from that for this many times as long as it took.
#: Tests set a lower factor.
REST_FACTOR = int(os.environ.get("CHECKS_REST_FACTOR", "40"))
#: Without DDL, schemas are compared this often, in seconds. Accounts can also change by plain writes.
_SCHEMA_SECONDS = 120
_READ_SECONDS = 2.0
_MIXED = "the members run different releases"
_DIED = "cluster-checks restarted before it had finished; see `galera-swarm logs cluster-checks`"
_LEAST_REST_SECONDS = 5.0
#: The timeout for one query. A table without a primary key is read in one statement.
_ANSWER_SECONDS = 6 * 3600


class Comparer:
    """Runs the comparisons in turns. failures: how many turns in a row did not complete.

    has_died: several agents in a row ended before completing a turn, and this agent has completed none.
    """

    def __init__(self, login: Login) -> None:
        self._login = login
        self._schemas = SchemaCheck()
        self._rows: RowCheck | None = None
        self._stored: str | None = None
        self._seen: dict[str, tuple[str, int]] = {}
        """Each member's address and count of DDL statements at the last turn."""
        self._schemas_due = self._schemas_rested = self._rows_rested = self._recheck_due = 0.0
        self._has_work = self._is_mixed = False
        self._starts: int | None = None
        self.has_died = False
        self.schemas = self.rows = Compared()
        self._error, self.failures = "", 0

    @property
    def failure(self) -> str:
        """Return why the members are not being compared."""
        return _MIXED if self._is_mixed else self._error

    @property
    def roles(self) -> list[str]:
        """Return the SQL roles that the last comparison of schemas found."""
        return self._schemas.roles

    @property
    def broken_definers(self) -> list[BrokenDefiner]:
        """Return the broken definers that the last comparison of schemas found."""
        return self._schemas.broken_definers

    def resume(self, samples: Mapping[str, Sample]) -> None:
        """Load, before the first turn, how many agents in a row have died, and back off accordingly."""
        if self._starts is not None or len(samples) < 2:
            return
        address = next(iter(samples.values())).address
        with suppress(MySQLError), closing(self._login.connect(address, 2)) as session:
            self._starts = starts = int(load(session, "starts") or 0)
            if starts >= REPORTED_FAILURES:
                self._error, self.failures, self.has_died = _DIED, starts, True
                self._schemas_rested = time.monotonic() + min(10 * (2**starts - 2), 1200)

    def fail(self, error: str, *, is_expected: bool = False) -> float:
        """Counts a failed turn, and returns the seconds until the next."""
        self.failures += 1
        self._error = self._error if is_expected and self.failures < REPORTED_FAILURES else error
        return (_LEAST_REST_SECONDS if is_expected else _SCHEMA_SECONDS) * min(self.failures, 12)

    def turn(self, samples: Mapping[str, Sample]) -> float:
        """Does what is due. Returns the seconds until the next turn."""
        seen, now = {name: (sample.address, sample.ddl) for name, sample in samples.items()}, time.monotonic()
        # Rows are read by the list of tables that the comparison of schemas makes.
        with_schemas = seen != self._seen or now >= self._schemas_due
        is_due = now >= self._schemas_rested if with_schemas else self._has_work and now >= self._rows_rested
        if not self._can_compare(samples) or not is_due:
            return 1.0
        try:
            with ExitStack() as sessions:
                markers = self._compare(sessions, samples, with_schemas)
        except (MySQLError, BarrierError) as exc:
            # On a busy cluster, one of several attempts to open the snapshots is too slow.
            return self.fail(str(exc.args[-1]), is_expected=True)
        self._seen = {name: (address, ddl + markers) for name, (address, ddl) in seen.items()}
        self._error, self.failures, self.has_died = "", 0, False
        return _LEAST_REST_SECONDS

    def _can_compare(self, samples: Mapping[str, Sample]) -> bool:
        """Return False during an SST or a backup, and with mixed releases, whose definitions differ."""
        members = samples.values()
        self._is_mixed = len({sample.version for sample in members}) > 1
        are_synced = all(sample.is_synced and sample.cluster_size == len(members) for sample in members)
        return len(members) > 1 and are_synced and not self._is_mixed

    def _compare(self, sessions: ExitStack, samples: Mapping[str, Sample], with_schemas: bool) -> int:
        """Runs one comparison, and returns the number of DDL statements that it sent itself."""

        def connect(name: str) -> Connection:
            connection = self._login.connect(samples[name].address, _ANSWER_SECONDS)
            sessions.callback(_close, connection)
            rows(connection, checksums.SESSION)
            return connection

        first = connect(next(iter(samples)))
        if self._rows is None:
            self._stored = load(first, "rows")
            self._rows, self._starts = RowCheck(self._stored), (self._starts or 0) + 1
            store(first, "starts", str(self._starts))
        touched = self._compare_schemas({name: connect(name) for name in samples}) if with_schemas else []
        if time.monotonic() >= self._recheck_due:
            self._rows.recheck_differences()
            self._recheck_due = time.monotonic() + _SCHEMA_SECONDS / 2
        self._has_work = self._rows.plan(self._schemas.tables, samples, touched)
        self.rows = self._rows.result
        if reads := self._has_work and time.monotonic() >= self._rows_rested:
            members = {
                name: Sessions(reader=connect(name), holder=connect(name), control=connect(name))
                for name in samples
            }
            open_snapshots(members, first)
            begun, readers = time.monotonic(), {name: member.reader for name, member in members.items()}
            self._rows.read(readers, _READ_SECONDS)
            back_off = _LEAST_REST_SECONDS * (self._rows.failures - 1)
            self._rows_rested = time.monotonic() + max(REST_FACTOR * (time.monotonic() - begun), back_off)
            self._has_work, self.rows = self._rows.plan(self._schemas.tables, samples, ()), self._rows.result
        if (progress := self._rows.as_json()) != self._stored:
            store(first, "rows", progress)
            self._stored = progress
        if self._starts:
            store(first, "starts", "0")
            self._starts = 0
        return int(reads)

    def _compare_schemas(self, members: Mapping[str, Connection]) -> list[str]:
        begun, self._schemas.waited = time.monotonic(), 0
        try:
            touched = self._schemas.compare(members)
        finally:
            work = min(time.monotonic() - begun - self._schemas.waited, _most_work(self._schemas.objects))
            self._schemas_rested = time.monotonic() + REST_FACTOR * work
        self.schemas = self._schemas.result
        self._schemas_due = max(time.monotonic() + _SCHEMA_SECONDS, self._schemas_rested)
        return touched


def _most_work(objects: int) -> float:
    """Return the most seconds that a comparison of schemas works.

    A longer one has waited, as for an ALTER, which costs nothing.
    """
    return min(2 + objects / 500, 30)


def _close(connection: Connection) -> None:
    with suppress(MySQLError):
        connection.close()
