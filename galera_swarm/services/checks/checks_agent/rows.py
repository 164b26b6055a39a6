"""Compares the members' rows a little at a time: ranges of a primary key, each in a short snapshot.

A pass covers every table. Tables that DDL has touched, or that differ, are read besides, from a second queue.
comparer.py calls `plan` and then `read`. A range differs only once several snapshots agree (`Verdict`).
"""

import json
import time
from bisect import bisect_right
from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import NamedTuple

from pymysql import MySQLError

from galera_swarm.services.agent_common.quoting import identifier

from . import checksums
from .checksums import Item, Reading, Table
from .report import REPORTED_FAILURES, Compared, from_known_keys
from .schemas import has, minority
from .sql import Connection, on_each, rows
from .verdict import Observation, Verdict

#: The next pass begins after this many times the reading time of the last, within these limits in seconds.
_SPACING, _SOONEST, _LATEST = 1000, 3600, 3 * 86400
_RANGE_SECONDS = 0.5
_ATTEMPTS = 10
#: Types whose order is that of their literals. A table with another key, or none, is read in one piece.
_ORDERED = ("int", "decimal", "char", "binary", "date", "datetime", "timestamp", "uuid")


@dataclass(slots=True)
class Job:
    """The unchecked rest of a table: the rows after `after`, the SQL literals of a primary key's value.

    absent: members that are known to differ in this table, and were away for some of its ranges.
    failures: the attempts at this range that decided nothing.
    """

    name: str
    after: str = ""
    range_rows: int = 1000
    failures: int = 0
    absent: frozenset[str] = frozenset()
    verdict: Verdict | None = None


@dataclass
class Progress:
    """Stored in the cluster, so that an agent on another server continues.

    begun: the start of the pass under way, or 0. table, after: how far it has come. due: the next pass.
    members: those present throughout. skipped: why each table was unreadable. seconds: the reading time.
    differences: for each table, the members that differ from the majority, and the start of that range.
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


class RowCheck:
    """The row comparison. stored: what `as_json` returned earlier."""

    def __init__(self, stored: str | None) -> None:
        found = json.loads(stored or "{}")
        self._progress = from_known_keys(
            Progress, {**found, "last": from_known_keys(Compared, found.get("last", {}))}
        )
        self._tables: Sequence[str] = ()
        self._pass: deque[Job] = deque()  # holds only the table that the pass has reached
        self._extra: deque[Job] = deque()
        self._members: set[str] = set()

    def as_json(self) -> str:
        """Return the progress, as JSON."""
        return json.dumps(asdict(self._progress))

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
        found = {
            f"rows of table {name}": difference[0] for name, difference in sorted(self._differences.items())
        }
        skipped = self._progress.last.skipped | self._progress.skipped
        for job in (queue[0] for queue in (self._pass, self._extra) if queue):
            if job.verdict and job.failures >= REPORTED_FAILURES:
                skipped[job.name] = job.verdict.undecided[Item("rows", job.name)]
        skipped = {name: why for name, why in skipped.items() if has(self._tables, name)}
        return replace(self._progress.last, differences=found, skipped=skipped)

    @property
    def failures(self) -> int:
        """Return how often in a row the next range has failed."""
        return max((queue[0].failures for queue in (self._pass, self._extra) if queue), default=0)

    def plan(self, tables: Sequence[str], members: Collection[str], touched: Sequence[str]) -> bool:
        """Update the queues, and return whether there is work.

        `tables` are all tables, and `touched` are those that DDL has changed. Both lists are sorted.
        """
        progress, self._tables, self._members = self._progress, tables, set(members)
        # A pass that is due even later was planned by a wrong clock.
        if not progress.begun and not 0 < progress.due - time.time() <= _LATEST:
            progress = self._progress = Progress(
                begun=time.time(), members=list(members), differences=progress.differences, last=progress.last
            )
        progress.differences = {
            name: difference for name, difference in progress.differences.items() if has(tables, name)
        }
        progress.last = replace(progress.last, first=progress.last.first or progress.begun)
        if progress.begun and not self._pass:
            self._pass.append(Job(progress.table, progress.after))
        if self._pass and not has(tables, self._pass[0].name):
            self._pass.clear()
        self._extra = deque(j for j in self._extra if has(tables, j.name) and not has(touched, j.name))
        self._extra.extend(map(Job, touched))
        self._advance()
        return bool(self._pass or self._extra)

    def recheck_differences(self) -> None:
        """Queues the differing tables again, so that a repair is noticed."""
        queued = {job.name for job in self._extra if job.name in self._progress.differences}
        differences = self._differences
        self._extra.extend(Job(name, after) for name, (_, after) in differences.items() if name not in queued)

    def read(self, readers: Mapping[str, Connection], seconds: float) -> None:
        """Works for about that long. The readers have snapshots at one position."""
        progress, begun = self._progress, time.monotonic()
        progress.members = [name for name in progress.members if name in readers]
        needs_snapshot, earlier = False, progress.seconds
        while not needs_snapshot and time.monotonic() - begun < seconds and (self._pass or self._extra):
            for queue in filter(None, (self._extra, self._pass)):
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
        if item in job.verdict.different:
            differences[job.name] = (sorted({*minority(seen), *absent}), "" if absent else job.after)
        elif last:
            size = (
                job.range_rows * 2 if time.monotonic() - begun < _RANGE_SECONDS else job.range_rows // 2 + 1
            )
            queue.appendleft(Job(job.name, last, size, absent=absent))
        elif queue is self._extra and not absent:
            differences.pop(job.name, None)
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
                rest = int(min(max(_SPACING * progress.seconds, _SOONEST), _LATEST))
            progress.due, progress.begun = progress.begun + (_SOONEST if progress.skipped else rest), 0


def _read(reader: Connection, table: Table) -> Reading:
    return next(checksums.read_rows(reader, [table]), Reading(failure="DDL aborted the snapshot"))


def _next_range(reader: Connection, job: Job) -> tuple[Table, str]:
    """Return the job's next rows, and the key that ends them; empty at the end of the table."""
    rows(reader, "SAVEPOINT ranged")
    table = checksums.tables(reader, job.name).get(job.name)
    if not table or not table.columns:
        raise MySQLError(0, "its definition cannot be read")
    condition, last = "TRUE", ""
    if table.has_snapshot and (key := list(_key(reader, table))):
        condition = _bound(key, job.after, is_end=False) if job.after else condition
        order = ", ".join(part.name + " DESC" * part.is_reversed for part in key)
        literals = ", ".join(f"CAST({part.literal} AS CHAR)" for part in key)
        ordered = f"SELECT {literals} FROM {table.name} WHERE {condition} ORDER BY {order}"
        last = "".join(", ".join(row) for row in rows(reader, f"{ordered} LIMIT 1 OFFSET {job.range_rows}"))
        last = "" if last == job.after else last
        condition += f" AND {_bound(key, last, is_end=True)}" if last else ""
    rows(reader, "ROLLBACK TO SAVEPOINT ranged")  # releases the table for DDL; fails if the snapshot is lost
    return replace(table, query=f"{table.query} WHERE {condition}"), last


class _KeyPart(NamedTuple):
    name: str
    literal: str
    is_reversed: bool


def _key(reader: Connection, table: Table) -> Iterator[_KeyPart]:
    """Yield the primary key's columns, up to the first that cannot bound a range. No literal has a comma."""
    types = {column.name: column.type for column in table.columns}
    index = rows(reader, f"SHOW INDEX FROM {table.name} WHERE Key_name = 'PRIMARY'")
    for column, direction, _, prefix in (row[4:8] for row in index):
        name, kind = identifier(column), types.get(column, "")
        if prefix or not kind.endswith(_ORDERED):
            return
        as_hex = f"CONCAT('_', CHARSET({name}), ' x', QUOTE(HEX({name})))"
        literal = as_hex if kind.endswith(("char", "binary")) else f"QUOTE({name})"
        yield _KeyPart(name, literal, is_reversed=direction != index[0][5])


def _bound(key: Sequence[_KeyPart], literals: str, *, is_end: bool) -> str:
    """Return the rows after a key, or up to and including it. MariaDB uses no index for (a, b) > (1, 2)."""
    pairs, condition = list(zip(key, literals.split(", "), strict=False)), ""
    for part, value in reversed(pairs):
        compared = f"{part.name} {'>' if part.is_reversed == is_end else '<'}"
        if condition:
            condition = f"({compared} {value} OR {part.name} = {value} AND {condition})"
        else:
            condition = f"{compared}{'=' * is_end} {value}"
    return condition
