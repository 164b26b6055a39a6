"""Repairs the members that DDL has left different from the writer, as repairs.py decides.

Each step is stored before it begins, so that an agent that keeps dying does not repeat it forever. The
members' supervisors read the orders (services/supervisor/repair.py).
"""

import time
from collections.abc import Callable, Collection, Mapping
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from pymysql import MySQLError

from galera_swarm.services.agent_common.orders import CHECKS_TABLE, ORDERS_ROW, Orders

from .origin import only_writer
from .repairs import Copy, Finding, Groups, Resync, is_attributable, parse_repairs, tables_among
from .report import ROWS_OF, Repaired
from .samples import Sample
from .sql import Connection, load, rows, store
from .table_copy import can_copy, copy_table

#: Once clients have used a wrong member for this long, no version is the right one.
_GONE_SECONDS = 300
#: A member that still runs this long after the order has declined its resync.
_LEAVE_SECONDS = 120
#: Repairs are reported, and old rows kept, for this long.
_KEPT_SECONDS = 7 * 86400
_BACKUP_TABLE = "galera_swarm_backup"
#: The rows are those of backup_agent/notebook.py. A backup that ends later than `due` satisfies it.
_IS_BACKING_UP = f"SELECT 1 FROM mysql.{_BACKUP_TABLE} WHERE what = 'job' AND at > UNIX_TIMESTAMP() - 180"
_BACKUP_DUE = f"""REPLACE INTO mysql.{_BACKUP_TABLE} VALUES ('due', 'cluster-checks', UNIX_TIMESTAMP() + 1,
    'DDL gave the members different results, so a replay of the log would too')"""

#: Opens a session on the member of that name, which ends with the stack.
Connect = Callable[[str, ExitStack], Connection]


class Repairer:
    """The repairs. stale: the findings that must be compared again before the next step."""

    def __init__(self, session: Connection, cluster: str) -> None:
        self.cluster = cluster
        self._state = parse_repairs(stored := load(session, "repairs"), cluster)
        self._stored = stored or self._state.as_json()
        self.stale = set(self._state.findings)
        self._ids: set[str] = set()
        self._writer = ""
        self._right_seen = time.monotonic()
        self._may_step = True

    @property
    def findings(self) -> Mapping[str, Finding]:
        return self._state.findings

    @property
    def history(self) -> list[Repaired]:
        return [entry for entry in self._state.history if entry.is_verified]

    @property
    def has_work(self) -> bool:
        return bool(self._state.findings) and self._may_step and not self.stale

    @property
    def is_changed(self) -> bool:
        return self._state.as_json() != self._stored

    @property
    def known(self) -> dict[str, tuple[list[str], str]]:
        """Return the wrong members of each finding, and how its repair stands."""
        return {name: (finding.wrong, self._progress(finding)) for name, finding in self.findings.items()}

    def _progress(self, finding: Finding) -> str:
        source, resync = finding.right[0], self._state.resync
        if resync and self._is_declined():
            return f"{source} is right, but {resync.member} has not begun its resync; see its log"
        if self._has_failed(finding):
            return f"{source} is right, but the repair has failed"
        return f"being repaired from {source}"

    def _has_failed(self, finding: Finding) -> bool:
        return not self._state.resync and not self.stale and set(finding.wrong) <= set(finding.resynced)

    def _is_declined(self) -> bool:
        resync = self._state.resync
        return bool(resync and resync.id in self._ids and time.time() - resync.time > _LEAVE_SECONDS)

    def watch(self, samples: Mapping[str, Sample]) -> None:
        """Notice members that have returned, and right ones that are gone."""
        state, ids, writer = self._state, {sample.id for sample in samples.values()}, only_writer(samples)
        if (ids, writer) != (self._ids, self._writer):
            self._ids, self._writer, self.stale = ids, writer, set(state.findings)
        if (resync := state.resync) and resync.member in samples and resync.id not in ids:
            state.resync = None
            for finding in state.findings.values():
                finding.treated.append(resync.member)
        if resync and self._is_declined():  # It is ordered again after the member's next restart.
            for finding in state.findings.values():
                finding.resynced = [member for member in finding.resynced if member != resync.member]
        gone = [name for name, finding in state.findings.items() if not samples.keys() & {*finding.right}]
        if not gone or not writer:
            self._right_seen = time.monotonic()
        elif time.monotonic() - self._right_seen > _GONE_SECONDS:
            self.forget(gone)

    def forget(self, names: Collection[str]) -> None:
        for name in names:
            del self._state.findings[name]
        self.stale.difference_update(names)

    def observe(self, name: str, groups: Groups, origin: str) -> None:
        """Take an object's comparison into account. origin: who answered the DDL that made it differ."""
        state = self._state
        is_new = len(groups) > 1 and name not in state.findings and origin not in ("", *state.wrong)
        if is_new and is_attributable(name, groups, origin):
            state.findings[name], state.needs_backup = Finding([origin]), True
        if not (finding := state.findings.get(name)):
            return
        wrong = finding.wrong
        finding.observe(groups, self._writer, is_whole=len(groups) == 1 or not name.startswith(ROWS_OF))
        state.needs_backup |= any(member not in finding.wrong for member in wrong)
        state.history = [
            replace(entry, is_verified=True)
            if name in entry.objects and entry.member in finding.right
            else entry
            for entry in state.history
        ]
        self.stale.discard(name)
        self._may_step = True
        if not finding.wrong:
            self.forget([name])

    def work(self, samples: Mapping[str, Sample], session: Connection, connect: Connect) -> list[str]:
        """Take the next step, if any. Returns the member of each DDL statement that ran on it alone."""
        members = self._step(samples, session, connect) if self.has_work else []
        self._tidy(samples, session)
        self.save(session)
        return members

    def _step(self, samples: Mapping[str, Sample], session: Connection, connect: Connect) -> list[str]:
        state, writer = self._state, self._writer
        copyable = [ROWS_OF + table for table in tables_among(state.findings) if can_copy(session, table)]
        match state.next_step(list(samples), writer, copyable):
            case Copy(name, members):
                self.stale.add(name)
                for member in members:
                    self._copy(name, writer, member, session, connect)
                return members
            case Resync(member, donor):
                names = [name for name, finding in state.findings.items() if member in finding.wrong]
                for name in names:
                    state.findings[name].resynced.append(member)
                state.resync = Resync(member, donor, samples[member].id, time.time())
                self._record(Repaired(time=time.time(), member=member, source=donor, objects=names))
        self._may_step = False
        return []

    def _copy(self, name: str, writer: str, member: str, session: Connection, connect: Connect) -> None:
        finding, kept = self._state.findings[name], f"mysql.galera_swarm_old_{time.time_ns() // 10**6}"
        finding.copies[member] = finding.copies.get(member, 0) + 1
        self._record(Repaired(time=time.time(), member=member, source=writer, objects=[name], kept=kept))
        self.save(session)
        try:
            copy_table(name.removeprefix(ROWS_OF), partial(connect, writer), partial(connect, member), kept)
        except MySQLError as exc:
            print(f"Cannot copy the {name!r} to {member}: error {exc.args[0]}", flush=True)  # no row's values
        else:
            finding.treated.append(member)

    def _record(self, entry: Repaired) -> None:
        print(f"Repairing {entry.member} from {entry.source}: {entry.objects[0]!r}", flush=True)
        self._state.history.append(entry)

    def is_untidy(self, samples: Mapping[str, Sample]) -> bool:
        return self._needs_backup(samples) or self._has_expired()

    def _needs_backup(self, samples: Mapping[str, Sample]) -> bool:
        """A backup waits until all members are right, so that it need not use the writer, or none will be."""
        is_stuck = self._is_declined() or any(map(self._has_failed, self.findings.values()))
        return self._state.needs_backup and (is_stuck or not samples.keys() & {*self._state.wrong})

    def _has_expired(self) -> bool:
        return any(time.time() - entry.time > _KEPT_SECONDS for entry in self._state.history[:1])

    def _tidy(self, samples: Mapping[str, Sample], session: Connection) -> None:
        if self._needs_backup(samples):
            self._state.needs_backup = not _request_backup(session)
        while self._has_expired():
            if kept := self._state.history[0].kept:
                rows(session, f"DROP TABLE IF EXISTS {kept}")
            del self._state.history[0]

    def save(self, session: Connection) -> None:
        """Store the state and its orders. An order to resync ends once its member is not wrong."""
        state = self._state
        if state.resync and state.resync.member not in state.wrong:
            state.resync = None
        if not self.is_changed:
            return
        resync = state.resync or Resync("", "")
        orders = Orders(cluster=state.cluster, different=state.wrong, resync=resync.id, donor=resync.donor)
        if orders.different:
            store(session, ORDERS_ROW, orders.as_json())
        else:
            rows(session, f"DELETE FROM {CHECKS_TABLE} WHERE name = '{ORDERS_ROW}'")
        store(session, "repairs", text := state.as_json())
        self._stored = text


def _request_backup(session: Connection) -> bool:
    """Return False while a backup is under way, since it may have read a member before its repair."""
    if rows(session, f"SHOW TABLES FROM mysql LIKE '{_BACKUP_TABLE}'"):
        if rows(session, _IS_BACKING_UP):
            return False
        rows(session, _BACKUP_DUE)
    return True
