"""Compares the members' definitions and rows for `check-consistency`, in rounds.

Each round opens snapshots on all members at the same position (seqno), so writes may continue. An `Item` is a
definition or a table's rows, a `Reading` is its checksum on one member, and the `Verdict` sorts items into
equal, different and undecided (as when DDL changed it). Later rounds read only the undecided items.
"""

import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from galera_swarm.cli.operations.consistency.sample_keys import sample_keys
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.checks.checks_agent import checksums
from galera_swarm.services.checks.checks_agent.barrier import BarrierError, Sessions, open_snapshots
from galera_swarm.services.checks.checks_agent.checksums import ABSENT, Item, Reading, Table
from galera_swarm.services.checks.checks_agent.sql import on_each
from galera_swarm.services.checks.checks_agent.verdict import Observation, Verdict
from providers.galera.sql import SqlBusyError, rows

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

#: Opens a session as root on one member, for scripts; see `providers.galera.sql.sql`.
Connect = Callable[[], AbstractContextManager["SqlConnection"]]
ROUNDS = 12
#: Attempts in a row that may fail to open the snapshots.
ATTEMPTS = 5
_PROGRESS_SECONDS = 5.0
_ALTERED = Reading(failure="DDL changed it during the check")
_NOT_REACHED = Reading(failure="DDL aborted the snapshot before it was read")


@dataclass
class Comparison:
    """One run of the check. `position` is that of the first round, which covers everything."""

    members: Mapping[str, Connect]
    progress: Callable[[str], None] = lambda _: None
    verdict: Verdict = field(default_factory=Verdict)
    position: int | None = None
    _failures: Counter[str] = field(default_factory=Counter)

    def run(self) -> Verdict:
        """Run the rounds. Raises OperationError without a common position, GaleraError for a lost member."""
        for _ in range(ROUNDS):
            self._round_with_retries()
            if not self.verdict.undecided:
                break
        return self.verdict

    def _round_with_retries(self) -> None:
        for _ in range(ATTEMPTS):
            try:
                with ExitStack() as stack:
                    return self._round(stack)
            except (BarrierError, SqlBusyError) as exc:
                reason = str(exc)
                self.progress(f"retrying: {reason}")
        message = (
            f"the members could not be compared at one position ({reason}); wait for a running ALTER TABLE,"
            " backup or SST to finish, then run `galera-swarm check-consistency` again"
        )
        raise OperationError(message)

    def _round(self, stack: ExitStack) -> None:
        def session(name: str) -> SqlConnection:
            connection = stack.enter_context(self.members[name]())
            rows(connection, checksums.SESSION)
            return connection

        # `reader` gets the snapshot, `holder` holds the lock that pauses the member, and `control` ends it.
        sessions = {
            name: Sessions(reader=session(name), holder=session(name), control=session(name))
            for name in self.members
        }
        first = next(iter(sessions))
        sender = session(first)
        # A definition that is the same before and after the position is the one at the position. Only
        # confirming a difference needs that, so the first round saves one reading of the catalogs.
        before = None if self.position is None else self._definitions(sessions)
        position = open_snapshots(sessions, sender)
        tables = checksums.tables(sessions[first].control)
        after = self._definitions(sessions)
        before = before or after
        if self.position is None:
            known = {item for found in after.values() for item in found}
            wanted = known | {Item("rows", item.name) for item in known if item.kind == "table"}
            self.position = position
        else:
            wanted = set(self.verdict.undecided)

        def definition(item: Item) -> Observation:
            pairs = {
                name: (before[name].get(item, ABSENT), after[name].get(item, ABSENT)) for name in sessions
            }
            return Observation(readings={name: a if a == b else _ALTERED for name, (a, b) in pairs.items()})

        for item in wanted:
            if item.kind != "rows":
                self.verdict.add(item, definition(item))
        names = sorted(item.name for item in wanted if item.kind == "rows")
        readable = [
            name for name in names if self._is_readable(name, definition(Item("table", name)), tables)
        ]
        self._compare_rows(sessions, [tables[name] for name in readable])

    def _definitions(self, sessions: Mapping[str, Sessions]) -> dict[str, dict[Item, Reading]]:
        return on_each(sessions, lambda _, session: checksums.definitions(session.control))

    def _is_readable(self, name: str, defined: Observation, tables: Mapping[str, Table]) -> bool:
        """Return whether a table's rows can be compared, which needs one definition on all members.

        For any other table, record the verdict.
        """
        item, readings = Item("rows", name), set(defined.readings.values())
        if readings == {ABSENT} or Item("table", name) in self.verdict.different:
            self.verdict.undecided.pop(item, None)
            return False
        if defined.failure or len(readings) > 1 or name not in tables:
            self.verdict.undecided[item] = _ALTERED.failure
            return False
        return True

    def _compare_rows(self, sessions: Mapping[str, Sessions], tables: Sequence[Table]) -> None:
        # A table whose DDL aborted the snapshot goes last, so that it cannot starve the others.
        ordered = sorted(tables, key=lambda table: self._failures[table.name])

        def read(name: str, member: Sessions) -> list[Reading]:
            found, shown = [], time.monotonic()
            for reading in checksums.read_rows(member.reader, ordered):
                found.append(reading)
                if time.monotonic() - shown > _PROGRESS_SECONDS:
                    self.progress(f"{name}: {len(found)} of {len(ordered)} tables read")
                    shown = time.monotonic()
            return found

        read_by = on_each(sessions, read)
        for index, table in enumerate(ordered):
            readings = {
                name: checksums[index] if index < len(checksums) else _NOT_REACHED
                for name, checksums in read_by.items()
            }
            self._failures[table.name] += any(
                reading.failure and reading != _NOT_REACHED for reading in readings.values()
            )
            seen = Observation(
                readings=readings,
                may_change=table.has_snapshot or not table.is_replicated,
                is_replicated=table.is_replicated,
            )
            self.verdict.add(item := Item("rows", table.name), seen)
            if item in self.verdict.different and table.has_snapshot:
                self.progress(f"looking for the rows that differ in {printable(table.name)}")
                self.verdict.keys[item] = sample_keys(
                    {name: session.reader for name, session in sessions.items()}, table
                )
