"""Schedules the comparisons, and keeps their cost to a small share of the members' time."""

import time
from collections.abc import Mapping
from contextlib import ExitStack, suppress

from pymysql import MySQLError

from . import checksums
from .barrier import BarrierError, Sessions, open_snapshots
from .report import Compared
from .rows import RowCheck
from .samples import Sample
from .schemas import SchemaCheck
from .sql import Connection, Login, load, rows, store

#: After each turn the agent rests this many times as long as the turn took.
REST_FACTOR = 30
#: Without DDL, schemas are compared this often, in seconds. Accounts can also change by plain writes.
_SCHEMA_SECONDS = 120
_READ_SECONDS = 2.0
_LEAST_REST_SECONDS = 5.0
#: For one answer: a table without a primary key is read in one statement.
_ANSWER_SECONDS = 6 * 3600


class Comparer:
    """failure: why the last turn did not complete."""

    def __init__(self, login: Login) -> None:
        self._login = login
        self._schemas = SchemaCheck()
        self._rows: RowCheck | None = None
        self._stored: str | None = None
        self._seen: object = None
        self._schemas_due = self._recheck_due = 0.0
        self._has_work = False
        self.schemas = self.rows = Compared()
        self.failure = ""

    def turn(self, samples: Mapping[str, Sample]) -> float:
        """Does what is due. Returns the seconds to rest."""
        seen = {name: (one.address, one.ddl) for name, one in samples.items()}
        compares_schemas = seen != self._seen or time.monotonic() >= self._schemas_due
        if not self._can_compare(samples) or not (compares_schemas or self._has_work):
            return 1.0
        begun = time.monotonic()
        try:
            with ExitStack() as sessions:
                self._compare(sessions, samples, compares_schemas)
            self._seen, self.failure = seen, ""
        except (MySQLError, BarrierError) as exc:
            self.failure = str(exc.args[-1])
            # It may have waited for a long ALTER, which cost the members nothing.
            return min(REST_FACTOR * (time.monotonic() - begun), _SCHEMA_SECONDS) + _LEAST_REST_SECONDS
        return max(REST_FACTOR * (time.monotonic() - begun - self._schemas.waited), _LEAST_REST_SECONDS)

    def _can_compare(self, samples: Mapping[str, Sample]) -> bool:
        """Not beside an SST or a backup, and not between releases, which describe an object differently."""
        members = samples.values()
        if len({one.version for one in members}) > 1:
            self.failure = "the members run different releases"
            return False
        return len(members) > 1 and all(one.is_synced and one.cluster_size == len(members) for one in members)

    def _compare(self, sessions: ExitStack, samples: Mapping[str, Sample], with_schemas: bool) -> None:
        def connect(name: str) -> Connection:
            connection = self._login.connect(samples[name].address, _ANSWER_SECONDS)
            sessions.callback(_close, connection)
            rows(connection, checksums.SESSION)
            return connection

        begun, first = time.monotonic(), connect(next(iter(samples)))
        if self._rows is None:
            self._stored = load(first, "rows")
            self._rows = RowCheck(self._stored)
        self._schemas.waited, touched = 0, set[str]()
        if with_schemas:
            touched = self._schemas.compare({name: connect(name) for name in samples})
            self.schemas, self._schemas_due = self._schemas.result, time.monotonic() + _SCHEMA_SECONDS
        if time.monotonic() >= self._recheck_due:
            self._rows.recheck_differences()
            self._recheck_due = time.monotonic() + _SCHEMA_SECONDS / 2
        self._has_work = self._rows.plan(self._schemas.tables, samples, touched)
        if self._has_work:
            # With thousands of tables the schemas take long, and must not crowd out the rows.
            seconds = max(_READ_SECONDS, time.monotonic() - begun - self._schemas.waited)
            members = {
                name: Sessions(reader=connect(name), holder=connect(name), control=connect(name))
                for name in samples
            }
            open_snapshots(members, first)
            self._rows.read(
                {name: one.reader for name, one in members.items()}, self._schemas.tables, seconds
            )
            self._has_work = self._rows.plan(self._schemas.tables, samples, ())
        self.rows = self._rows.result
        if (progress := self._rows.as_json()) != self._stored:
            store(first, "rows", progress)
            self._stored = progress


def _close(connection: Connection) -> None:
    with suppress(MySQLError):
        connection.close()
