"""Schedules the comparisons of the service `cluster-checks`, and limits their share of the members' time.

The members' schemas and rows are compared with each other. A turn does what is due of both. The stored count
`starts` shows how many agents in a row have died in their first turn, as for lack of memory.
"""

import math
import os
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from functools import partial

from pymysql import MySQLError

from . import checksums
from .barrier import BarrierError, Sessions, open_snapshots
from .origin import Origins, has_lost_rows, only_writer
from .repairer import Repairer
from .repairs import tables_among
from .report import REPORTED_FAILURES, ROWS_OF, BrokenDefiner, Compared, Repaired
from .rows import RowCheck
from .samples import Sample
from .schemas import SchemaCheck, has
from .sql import Connection, Login, load, store
from .verdict import CONFIRMATIONS

#: After comparing schemas, or rows, the agent rests from that for this many times as long as it took.
#: Tests set a lower factor.
REST_FACTOR = int(os.environ.get("CHECKS_REST_FACTOR", "40"))
#: After DDL, the agent may owe this many seconds of that rest, so that it finds a difference at once.
_CREDIT_SECONDS = 240
#: Without DDL, schemas are compared this often, in seconds. Accounts can also change by plain writes.
_SCHEMA_SECONDS = 120
_READ_SECONDS = 2.0
#: A member that is desynced or locked for longer, as for a dump, is left out like one that is down.
_UNSYNCED_SECONDS = 5
_MIXED = "the members run different releases"
_DIED = "cluster-checks restarted before it had finished; see `galera-swarm logs cluster-checks`"
_TURN_SECONDS, _LEAST_REST_SECONDS = 0.5, 5.0
#: The timeout for one query. A table without a primary key is read in one statement.
_ANSWER_SECONDS = 6 * 3600


class Comparer:
    """Runs the comparisons in turns. failures: how many turns in a row did not complete.

    has_died: several agents in a row ended before completing a turn, and this agent has completed none.
    """

    def __init__(self, login: Login) -> None:
        self._login = login
        self._schemas, self._origins = SchemaCheck(), Origins()
        self._rows: RowCheck | None = None
        self._repairer: Repairer | None = None
        self._stored: str | None = None
        self._seen: Mapping[str, Sample] = {}
        """The samples at the last comparison of schemas, with the agent's own DDL since."""
        self._marked = -math.inf
        """When the agent last sent DDL, which earlier samples lack."""
        self._schemas_due = self._schemas_rested = self._rows_rested = self._recheck_due = 0.0
        self._backed_off = self._rows_backed_off = 0.0
        self._has_work = self._is_mixed = False
        self._starts: int | None = None
        self._unsynced_since: dict[str, float] = {}
        self.has_died = False
        self.schemas = self.rows = Compared()
        self.repairs: dict[str, str] = {}
        self.repaired: list[Repaired] = []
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

    def has_unseen_ddl(self, samples: Mapping[str, Sample]) -> bool:
        """Return whether DDL has run since the last comparison of schemas."""
        seen = self._seen
        pairs = ((seen.get(name, sample), sample) for name, sample in samples.items())
        return not seen or any(new.at > self._marked and new.ddl != old.ddl for old, new in pairs)

    def watch(self, samples: Mapping[str, Sample]) -> None:
        """Take every sample. Before the first turn, back off by how many agents in a row have died."""
        self._origins.watch(samples)
        if self._starts is not None or len(samples) < 2:
            return
        address = next(iter(samples.values())).address
        with suppress(MySQLError), closing(self._login.connect(address, 2)) as session:
            self._starts = starts = int(load(session, "starts") or 0)
            if starts >= REPORTED_FAILURES:
                self._error, self.failures, self.has_died = _DIED, starts, True
                self._backed_off = time.monotonic() + min(10 * (2**starts - 2), 1200)

    def fail(self, error: str, *, is_expected: bool = False) -> float:
        """Counts a failed turn, and returns the seconds until the next."""
        self.failures += 1
        self._error = self._error if is_expected and self.failures < REPORTED_FAILURES else error
        return (_LEAST_REST_SECONDS if is_expected else _SCHEMA_SECONDS) * min(self.failures, 12)

    def turn(self, samples: Mapping[str, Sample]) -> float:
        """Does what is due. Returns the seconds until the next turn."""
        size, samples = len(samples), self._available(samples)
        if self._repairer and samples:
            self._repairer.watch(samples)
        try:
            with ExitStack() as sessions:
                if not self._can_compare(samples, size) or not self._work(sessions, samples):
                    if self._repairer and self._repairer.is_changed and samples:
                        self._repairer.save(self._connect(samples, _first(samples), sessions))
                    return _TURN_SECONDS
        except (MySQLError, BarrierError) as exc:
            # On a busy cluster, one of several attempts to open the snapshots is too slow.
            return self.fail(str(exc.args[-1]), is_expected=True)
        finally:
            self._publish()
        self._error, self.failures, self.has_died = "", 0, False
        return _TURN_SECONDS

    def _available(self, samples: Mapping[str, Sample]) -> Mapping[str, Sample]:
        """Leave out the readers that stay unsynced. The others may be serving wrong rows meanwhile."""
        self._unsynced_since = since = {
            name: self._unsynced_since.get(name, sample.at)
            for name, sample in samples.items()
            if not sample.is_synced
        }
        rest = {
            name: sample
            for name, sample in samples.items()
            if sample.at - since.get(name, sample.at) < _UNSYNCED_SECONDS
        }
        return rest if only_writer(rest) and only_writer(samples) else samples

    def _can_compare(self, samples: Mapping[str, Sample], size: int) -> bool:
        """Return False during an SST or a backup, and with mixed releases, whose definitions differ.

        size: how many members have answered.
        """
        members = samples.values()
        self._is_mixed = len({sample.version for sample in members}) > 1
        are_synced = all(sample.is_synced and sample.cluster_size == size for sample in members)
        return len(members) > 1 and are_synced and not self._is_mixed

    def _work(self, sessions: ExitStack, samples: Mapping[str, Sample]) -> bool:
        """Compare, and repair. Returns False if nothing is due."""
        now, stale = time.monotonic(), self._repairer.stale if self._repairer else set()
        is_urgent = self.has_unseen_ddl(samples) or _layout(samples) != _layout(self._seen)
        is_urgent |= any(not name.startswith(ROWS_OF) for name in stale)
        # Rows are read by the list of tables that the comparison of schemas makes.
        if with_schemas := is_urgent or now >= self._schemas_due:
            is_due = now >= self._schemas_rested - _CREDIT_SECONDS * is_urgent
        else:
            if stale:
                self._plan(samples, ())
            is_due = self._may_read() or bool(self._repairer and self._repairer.has_work)
        if not is_due or now < self._backed_off:
            return False
        connect = partial(self._connect, samples, sessions=sessions)
        first = connect(_first(samples))
        rows, repairer = self._load(first, samples)
        if with_schemas:
            self._compare_schemas({name: connect(name) for name in samples}, samples, rows, repairer)
        if self._may_read():
            members = {
                name: Sessions(reader=connect(name), holder=connect(name), control=connect(name))
                for name in samples
            }
            self._compare_rows(members, first, rows, repairer)
            self._plan(samples, ())
        if (progress := rows.as_json()) != self._stored:
            store(first, "rows", progress)
            self._stored = progress
        if self._starts:
            store(first, "starts", "0")
            self._starts = 0
        sessions.close()  # A snapshot that stays open would make InnoDB keep the old rows of a long copy.
        self._repair(samples, repairer)
        return True

    def _connect(self, samples: Mapping[str, Sample], name: str, sessions: ExitStack) -> Connection:
        connection = self._login.connect(samples[name].address, _ANSWER_SECONDS)
        sessions.callback(_close, connection)
        connection.cursor().execute(checksums.SESSION)
        return connection

    def _load(self, session: Connection, samples: Mapping[str, Sample]) -> tuple[RowCheck, Repairer]:
        if self._rows is None:
            self._stored = load(session, "rows")
            self._rows, self._starts = RowCheck(self._stored), (self._starts or 0) + 1
            store(session, "starts", str(self._starts))
        cluster = samples[_first(samples)].cluster
        if self._repairer is None or self._repairer.cluster != cluster:
            self._repairer = Repairer(session, cluster)
            self._repairer.watch(samples)
        return self._rows, self._repairer

    def _compare_schemas(
        self,
        members: Mapping[str, Connection],
        samples: Mapping[str, Sample],
        rows: RowCheck,
        repairer: Repairer,
    ) -> None:
        schemas, known, count = self._schemas, self._schemas.different, self._origins.count(samples, members)
        begun, schemas.waited = time.monotonic(), 0
        try:
            touched = schemas.compare(members)
        finally:
            now = time.monotonic()
            rest = REST_FACTOR * min(now - begun - schemas.waited, _most_work(schemas.objects))
            self._schemas_rested = max(now, self._schemas_rested) + rest
        self._schemas_due = max(now + _SCHEMA_SECONDS, self._schemas_rested)
        origin = self._origins.since_last(count, samples, members)
        # A member that returns has run the DDL that it missed. The writer has served its result meanwhile.
        served = writer if (writer := only_writer(samples)) in self._seen else ""
        origins = dict.fromkeys(touched, origin.writer) | dict.fromkeys(schemas.missed, served)
        differing, different = rows.result.differences, schemas.different
        self._origins.tables |= {
            name: who for name, who in origins.items() if ROWS_OF + name not in differing
        }
        for name in [name for name in repairer.findings if not name.startswith(ROWS_OF)]:
            if name not in different:
                repairer.observe(name, [list(members)], "")
        for name, seen in different.items():
            lacking = [member for member, reading in seen.readings.items() if reading == checksums.ABSENT]
            repairer.observe(name, seen.groups, "" if name in known else origin.of_definition(name, lacking))
        repairer.forget(
            [ROWS_OF + name for name in tables_among(repairer.findings) if not has(schemas.tables, name)]
        )
        rows.follow(schemas.digests)
        if now >= self._recheck_due:
            rows.recheck_differences()
            self._recheck_due = now + _SCHEMA_SECONDS / 2
        self._plan(samples, touched)
        self._publish()
        self._seen = samples

    def _plan(self, samples: Mapping[str, Sample], touched: Sequence[str]) -> None:
        if self._rows and self._repairer:
            self._has_work = self._rows.plan(
                self._schemas.tables, samples, touched, tables_among(self._repairer.stale)
            )

    def _may_read(self) -> bool:
        """Members that wait for a comparison to take readers again have unlimited credit."""
        now, urgency = time.monotonic(), self._rows.urgency if self._rows else 0
        credit = max(urgency, _CREDIT_SECONDS) if urgency else 0
        return self._has_work and now >= max(self._rows_rested - credit, self._rows_backed_off)

    def _compare_rows(
        self, members: Mapping[str, Sessions], sender: Connection, rows: RowCheck, repairer: Repairer
    ) -> None:
        self._marked = math.inf
        try:
            open_snapshots(members, sender)
            self._seen = {name: replace(sample, ddl=sample.ddl + 1) for name, sample in self._seen.items()}
        finally:
            self._marked = begun = time.monotonic()
        is_free = rows.urgency == math.inf
        readers = {name: member.reader for name, member in members.items()}
        rows.read(readers, _READ_SECONDS, only_urgent=is_free or begun < self._rows_rested)
        now = time.monotonic()
        self._rows_rested = max(now, self._rows_rested) + (0 if is_free else REST_FACTOR * (now - begun))
        self._rows_backed_off = now + _LEAST_REST_SECONDS * (rows.failures - CONFIRMATIONS + 1)
        for name, seen in rows.outcomes.items():
            origin = self._origins.tables.pop(name, "")
            repairer.observe(ROWS_OF + name, seen.groups, "" if has_lost_rows(origin, seen) else origin)
        rows.outcomes.clear()

    def _repair(self, samples: Mapping[str, Sample], repairer: Repairer) -> None:
        if repairer.has_work or repairer.is_changed or repairer.is_untidy(samples):
            self._publish()
            with ExitStack() as sessions:
                session = self._connect(samples, _first(samples), sessions)
                for member in repairer.work(samples, session, partial(self._connect, samples)):
                    self._origins.allow_local_ddl(samples[member].id)

    def _publish(self) -> None:
        """Replace what the other thread reports. Where the right member is known, the others differ."""
        if not self._rows or not self._repairer:
            return
        known, schemas, rows = self._repairer.known, self._schemas.result, self._rows.result
        of_rows = {name: wrong for name, (wrong, _) in known.items() if name.startswith(ROWS_OF)}
        defined = {name: wrong for name, (wrong, _) in known.items() if name not in of_rows}
        self.schemas = replace(schemas, differences=schemas.differences | defined)
        self.rows = replace(rows, differences=rows.differences | of_rows)
        self.repairs = {name: progress for name, (_, progress) in known.items()}
        self.repaired = self._repairer.history


def _first(samples: Mapping[str, Sample]) -> str:
    """Return the member on which the agent writes."""
    return only_writer(samples) or next(iter(samples))


def _layout(samples: Mapping[str, Sample]) -> dict[str, tuple[str, str, bool]]:
    return {name: (sample.id, sample.address, sample.is_writable) for name, sample in samples.items()}


def _most_work(objects: int) -> float:
    """Return the most seconds that a comparison of schemas works.

    A longer one has waited, as for an ALTER, which costs nothing.
    """
    return min(2 + objects / 500, 30)


def _close(connection: Connection) -> None:
    with suppress(MySQLError):
        connection.close()
