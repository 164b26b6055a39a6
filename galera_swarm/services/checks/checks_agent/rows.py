"""Compares the members' rows a little at a time: ranges of a primary key, each in a short snapshot.

A pass covers every table. Tables that DDL has touched, or that differ, are read besides, from a second queue.
comparer.py calls `plan` and then `read`. A range differs only once several snapshots agree (`Verdict`).
"""

import json
import math
import time
from bisect import bisect_right
from collections import deque
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace

from pymysql import MySQLError

from . import checksums
from .checksums import Item, Reading, Table
from .ranges import next_range
from .report import REPORTED_FAILURES, ROWS_OF, Compared, from_known_keys
from .schemas import has, minority
from .sql import Connection, on_each, rows
from .verdict import Observation, Verdict

#: The next pass begins after this many times the reading time of the last, within these limits in seconds.
_SPACING, _SOONEST, _LATEST = 1000, 3600, 3 * 86400
_RANGE_SECONDS = 0.5
_ATTEMPTS = 10
#: A table that DDL has touched is urgent until it has been read for this many seconds.
_URGENT_SECONDS = 1.0


@dataclass(slots=True)
class Job:
    """The unchecked rest of a table: the rows after `after`, the SQL literals of a primary key's value.

    absent: members that are known to differ in this table, and were away for some of its ranges.
    failures: the attempts at this range that decided nothing. urgency: for how many more seconds of reading
    it goes before other jobs. equal: the members in all its ranges so far; None before the first.
    """

    name: str
    after: str = ""
    range_rows: int = 1000
    failures: int = 0
    absent: frozenset[str] = frozenset()
    verdict: Verdict | None = None
    is_touched: bool = False
    urgency: float = 0
    equal: frozenset[str] | None = None


@dataclass
class Progress:
    """Stored in the cluster, so that an agent on another server continues.

    begun: the start of the pass under way, or 0. table, after: how far it has come. due: the next pass.
    members: those present throughout. skipped: why each table was unreadable. seconds: the reading time.
    differences: for each table, the members that differ from the majority, and the start of that range.
    digests: those of `SchemaCheck`, unless touched tables wait. If they change while no agent runs, DDL has
    touched unknown tables. The result then `is_outdated`, and a pass under way `is_overtaken`.
    """

    begun: float = 0
    due: float = 0
    table: str = ""
    after: str = ""
    seconds: float = 0
    members: list[str] = field(default_factory=list)
    skipped: dict[str, str] = field(default_factory=dict)
    differences: dict[str, tuple[list[str], str]] = field(default_factory=dict)
    last: Compared = field(default_factory=Compared)
    digests: dict[str, int] = field(default_factory=dict)
    is_outdated: bool = False
    is_overtaken: bool = False


class RowCheck:
    """The row comparison. stored: what `as_json` returned earlier.

    outcomes: the last observation of each table that differs or was read besides the pass.
    The caller takes them out. Reading ends at the first range that differs.
    """

    def __init__(self, stored: str | None) -> None:
        found = json.loads(stored or "{}")
        self._progress = from_known_keys(
            Progress, {**found, "last": from_known_keys(Compared, found.get("last", {}))}
        )
        self._tables: Sequence[str] = ()
        self._pass: deque[Job] = deque()  # holds only the table that the pass has reached
        self._extra: deque[Job] = deque()
        self._members: set[str] = set()
        self._digests: Mapping[str, int] = {}
        self.outcomes: dict[str, Observation] = {}

    def as_json(self) -> str:
        """Return the progress, as JSON."""
        digests = {} if self._has_touched else dict(self._digests)
        return json.dumps(asdict(replace(self._progress, digests=digests)))

    @property
    def _has_touched(self) -> bool:
        return any(job.is_touched for job in self._extra)

    @property
    def urgency(self) -> float:
        """Return that of the next job: infinite if members wait for it to take readers again."""
        return self._extra[0].urgency if self._extra else 0

    def follow(self, digests: Mapping[str, int]) -> None:
        """Take the digests of a comparison of schemas. The first show whether DDL has gone unnoticed."""
        progress = self._progress
        if not self._digests and not progress.digests.items() & digests.items():
            progress.is_outdated, progress.is_overtaken, progress.due = True, bool(progress.begun), 0
        self._digests = digests

    @property
    def _differences(self) -> dict[str, tuple[list[str], str]]:
        """Return the differences of present members. An absent member's are kept for its return."""
        return {
            name: difference
            for name, difference in self._progress.differences.items()
            if self._members & {*difference[0]}
        }

    @property
    def result(self) -> Compared:
        """Return the last pass without a difference, with the current differences and unreadable tables."""
        found = {ROWS_OF + name: difference[0] for name, difference in sorted(self._differences.items())}
        skipped = self._progress.last.skipped | self._progress.skipped
        for job in (queue[0] for queue in (self._pass, self._extra) if queue):
            if job.verdict and job.failures >= REPORTED_FAILURES:
                skipped[job.name] = job.verdict.undecided[Item("rows", job.name)]
        skipped = {name: why for name, why in skipped.items() if has(self._tables, name)}
        is_outdated = self._progress.is_outdated or self._has_touched
        return replace(self._progress.last, differences=found, skipped=skipped, is_outdated=is_outdated)

    @property
    def failures(self) -> int:
        """Return how often in a row the next range has failed."""
        return max((queue[0].failures for queue in (self._pass, self._extra) if queue), default=0)

    def plan(
        self,
        tables: Sequence[str],
        members: Collection[str],
        touched: Sequence[str],
        repaired: Collection[str] = (),
    ) -> bool:
        """Update the queues, and return whether there is work.

        `tables` are all tables, and `touched` are those that DDL has changed. Both lists are sorted.
        Members wait for the comparison of those in `repaired`.
        """
        progress, self._tables, self._members = self._progress, tables, set(members)
        # A pass that is due even later was planned by a wrong clock.
        if not progress.begun and not 0 < progress.due - time.time() <= _LATEST:
            progress = self._progress = Progress(
                begun=time.time(),
                members=list(members),
                differences=progress.differences,
                last=progress.last,
                is_outdated=progress.is_outdated,
            )
        progress.differences = {
            name: difference for name, difference in progress.differences.items() if has(tables, name)
        }
        progress.last = replace(progress.last, first=progress.last.first or progress.begun)
        if progress.begun and not self._pass:
            self._pass.append(Job(progress.table, progress.after))
        if self._pass and not has(tables, self._pass[0].name):
            self._pass.clear()
        waiting = {job.name: job for job in self._extra if has(tables, job.name)}
        waiting |= {name: Job(name, is_touched=True, urgency=_URGENT_SECONDS) for name in touched}
        for name in repaired:
            if name not in waiting or waiting[name].urgency < math.inf:
                waiting[name] = Job(name, is_touched=True, urgency=math.inf)
        self._extra = deque(sorted(waiting.values(), key=lambda job: -job.urgency))
        self._advance()
        return bool(self._pass or self._extra)

    def recheck_differences(self) -> None:
        """Queues the differing tables again, so that a repair is noticed."""
        queued = {job.name for job in self._extra if job.name in self._progress.differences}
        differences = self._differences
        self._extra.extend(
            Job(name, after, equal=frozenset())
            for name, (_, after) in differences.items()
            if name not in queued
        )

    def read(self, readers: Mapping[str, Connection], seconds: float, *, only_urgent: bool = False) -> None:
        """Works for about that long. The readers have snapshots at one position."""
        progress, begun = self._progress, time.monotonic()
        progress.members = [name for name in progress.members if name in readers]
        needs_snapshot, earlier = False, progress.seconds
        while not needs_snapshot and time.monotonic() - begun < seconds and (self._pass or self._extra):
            if only_urgent and self.urgency <= 0:
                return
            for queue in filter(None, (self._extra,) if only_urgent else (self._extra, self._pass)):
                needs_snapshot = needs_snapshot or not self._step(queue, readers)
            progress.seconds = earlier + time.monotonic() - begun
            self._advance()

    def _step(self, queue: deque[Job], readers: Mapping[str, Connection]) -> bool:
        """Compares the next range of the first job. False if that has to be repeated in a new snapshot."""
        job, item, begun = queue[0], Item("rows", queue[0].name), time.monotonic()
        try:
            part, last = _next_range(next(iter(readers.values())), job)
            readings = on_each(readers, lambda _, reader: _read(reader, part))
            seen = Observation(readings=readings, may_change=part.has_snapshot)
        except MySQLError as exc:
            last, seen = "", Observation(readings=dict.fromkeys(readers, Reading(failure=str(exc.args[-1]))))
        job.verdict = job.verdict or Verdict()
        job.verdict.add(item, seen)
        if item in job.verdict.undecided:
            job.failures += 1
            if job.failures >= _ATTEMPTS:
                self._progress.skipped[queue.popleft().name] = job.verdict.undecided[item]
            return False
        queue.popleft()
        differences = self._progress.differences
        absent = job.absent | (set(differences.get(job.name, [()])[0]) - set(readers))
        equal, took = (
            frozenset(readers).intersection(readers if job.equal is None else job.equal),
            time.monotonic() - begun,
        )
        if item in job.verdict.different:
            differences[job.name] = (sorted({*minority(seen), *absent}), "" if absent else job.after)
            self.outcomes[job.name] = seen
        elif last:
            size = job.range_rows * 2 if took < _RANGE_SECONDS else job.range_rows // 2 + 1
            rest = Job(job.name, last, size, absent=absent, is_touched=job.is_touched, equal=equal)
            queue.appendleft(replace(rest, urgency=max(job.urgency - took, 0)))
        elif queue is self._extra:
            if not absent:
                differences.pop(job.name, None)
            if equal:
                self.outcomes[job.name] = Observation(readings=dict.fromkeys(sorted(equal), Reading()))
        return True

    def _advance(self) -> None:
        """Records how far the pass has come, and moves it on to the next table or ends it."""
        progress = self._progress
        if progress.begun and not self._pass:
            at = bisect_right(self._tables, progress.table)
            self._pass.extend(map(Job, self._tables[at : at + 1]))
        if self._pass:
            progress.table, progress.after = self._pass[0].name, self._pass[0].after
        elif progress.begun:
            rest = _SOONEST
            if not self._differences and len(progress.members) > 1:
                progress.last = replace(
                    progress.last,
                    time=progress.begun,
                    whole=progress.last.whole if progress.skipped else progress.begun,
                    members=progress.members,
                    skipped=dict(progress.skipped),
                )
                progress.is_outdated &= progress.is_overtaken
                rest = int(min(max(_SPACING * progress.seconds, _SOONEST), _LATEST))
            due = progress.begun + (_SOONEST if progress.skipped else rest)
            progress.due, progress.begun = 0 if progress.is_overtaken else due, 0


def _read(reader: Connection, table: Table) -> Reading:
    return next(checksums.read_rows(reader, [table]), Reading(failure="DDL aborted the snapshot"))


def _next_range(reader: Connection, job: Job) -> tuple[Table, str]:
    """Return the job's next rows, and the key that ends them; empty at the end of the table."""
    rows(reader, "SAVEPOINT ranged")
    table = checksums.tables(reader, job.name).get(job.name)
    if not table or not table.columns:
        raise MySQLError(0, "its definition cannot be read")
    condition, last = next_range(reader, table, job.after, job.range_rows)
    rows(reader, "ROLLBACK TO SAVEPOINT ranged")  # releases the table for DDL; fails if the snapshot is lost
    return replace(table, query=f"{table.query} WHERE {condition}"), last
