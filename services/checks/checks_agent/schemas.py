"""Compares the members' schema objects and accounts, and notices which tables DDL has touched."""

import random
import time
from collections.abc import Mapping

from services.agent_common.quoting import identifier

from . import checksums
from .checksums import ABSENT, Item, Reading, Table
from .report import Compared
from .sql import Connection, on_each, rows
from .verdict import Observation

#: DDL between two readings looks like a difference, so a difference must be seen this many times.
_CONFIRMATIONS = 6
#: InnoDB gives a table a new id when it is emptied or rebuilt, and moves the id when it is renamed.
#: The name of a partition goes on after a hash sign, CHAR(35).
_DECODED = "CONVERT(CONVERT(CAST({} AS BINARY) USING filename) USING utf8mb4)"
_IDS = f"""SELECT {_DECODED.format("SUBSTRING_INDEX(name, '/', 1)")},
    {_DECODED.format("SUBSTRING_INDEX(SUBSTRING_INDEX(name, '/', -1), CHAR(35), 1)")}, table_id
    FROM information_schema.innodb_sys_tables"""


class SchemaCheck:
    """The schema comparison. tables: those with replicated rows and the same definition on all members.
    waited: seconds spent pausing between readings."""

    def __init__(self) -> None:
        self.result = Compared()
        self.waited = 0.0
        self.tables: dict[str, Table] = {}
        self._different: dict[Item, Observation] = {}
        self._versions: dict[tuple[str, str], object] = {}

    def compare(self, members: Mapping[str, Connection]) -> set[str]:
        """Returns the tables that DDL has created or changed, on any member, since the last comparison."""
        begun = time.time()
        for session in members.values():
            rows(session, "SET SESSION wsrep_sync_wait = 1")
        catalogs = _catalogs(members)
        self._different = self._confirmed(members, _differences(catalogs))
        self.tables = {
            name: table
            for name, table in checksums.tables(next(iter(members.values()))).items()
            if table.is_replicated and Item("table", name) not in self._different
        }
        versions: dict[tuple[str, str], object] = {}
        for member, ids in on_each(members, lambda _, session: _ids(session)).items():
            for name in self.tables:
                versions[member, name] = (catalogs[member].get(Item("table", name)), ids.get(name))
        # A member that has not been compared before gives no hint of what has changed.
        earlier = {key for key in versions if key[0] in self.result.members}
        touched = {key[1] for key in earlier if self._versions.get(key) != versions[key]}
        differences = {" ".join(item): minority(seen) for item, seen in sorted(self._different.items())}
        self.result = Compared(time=begun, members=list(members), differences=differences)
        self._versions = versions
        return touched

    def _confirmed(
        self, members: Mapping[str, Connection], suspects: dict[Item, Observation]
    ) -> dict[Item, Observation]:
        for _ in range(_CONFIRMATIONS - 1):
            if all(self._different.get(item) == seen for item, seen in suspects.items()):
                break
            pause = random.uniform(0.1, 0.9)  # noqa: S311 - out of step with DDL that repeats
            time.sleep(pause)
            self.waited += pause
            again = _differences(_catalogs(members))
            suspects = {item: seen for item, seen in suspects.items() if again.get(item) == seen}
        return suspects


def minority(seen: Observation) -> list[str]:
    """The members that differ from the majority; in a tie, from the first."""
    return sorted(name for group in seen.groups[1:] for name in group)


def _catalogs(members: Mapping[str, Connection]) -> dict[str, dict[Item, Reading]]:
    return on_each(members, lambda _, session: checksums.definitions(session))


def _differences(catalogs: Mapping[str, Mapping[Item, Reading]]) -> dict[Item, Observation]:
    seen = {
        item: Observation(readings={name: catalog.get(item, ABSENT) for name, catalog in catalogs.items()})
        for item in {item for catalog in catalogs.values() for item in catalog}
    }
    return {item: one for item, one in seen.items() if len(one.groups) > 1}


def _ids(session: Connection) -> dict[str, set[int]]:
    found: dict[str, set[int]] = {}
    for database, table, number in rows(session, _IDS):
        found.setdefault(f"{identifier(database)}.{identifier(table)}", set()).add(number)
    return found
