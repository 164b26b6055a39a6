"""Compares the members' schema objects and accounts, and notices which tables DDL has touched.

A catalog has one row of kind, name and checksum for each object of a member, and is sorted. An Observation
holds all members' checksums of one object.
"""

import hashlib
import heapq
import random
import time
from array import array
from bisect import bisect_left
from collections.abc import Collection, Mapping, Sequence
from itertools import chain, groupby, repeat
from typing import Any

from galera_swarm.services.agent_common.quoting import identifier

from . import checksums
from .checksums import ABSENT, Item, Reading
from .definers import broken_definers
from .report import BrokenDefiner, Compared
from .sql import Connection, PackedRows, on_each, rows
from .verdict import Observation

#: DDL between two readings looks like a difference, so a difference must be seen this many times.
_CONFIRMATIONS = 6
_DECODED = "CONVERT(CONVERT(CAST({} AS BINARY) USING filename) USING utf8mb4)"
#: InnoDB gives a table a new id when it is emptied or rebuilt, and moves the id when it is renamed.
#: The name of a partition goes on after a hash sign, CHAR(35).
_IDS = f"""SELECT {_DECODED.format("SUBSTRING_INDEX(name, '/', 1)")},
    {_DECODED.format("SUBSTRING_INDEX(SUBSTRING_INDEX(name, '/', -1), CHAR(35), 1)")}, table_id
    FROM information_schema.innodb_sys_tables"""
_ROLES = """SELECT User FROM mysql.global_priv
    WHERE JSON_CONTAINS(Priv, 'true', '$.is_role') AND User <> 'PUBLIC' ORDER BY User LIMIT 10"""


class SchemaCheck:
    """The schema comparison. tables: those with replicated rows and one definition on all members, sorted.
    waited: seconds spent pausing between readings. objects: the size of the latest catalog.
    missed: the tables that DDL touched while a member was away that has just returned.
    digests: for each member, a number that changes when DDL touches any table.
    """

    def __init__(self) -> None:
        self.result = Compared()
        self.waited, self.objects = 0.0, 0
        self.tables: list[str] = []
        self.roles: list[str] = []
        self.broken_definers: list[BrokenDefiner] = []
        self.missed: set[str] = set()
        self.digests: dict[str, int] = {}
        self._away: dict[str, set[str]] = {}
        self._different: dict[Item, Observation] = {}
        self._versions: dict[str, Sequence[int]] = {}

    @property
    def different(self) -> dict[str, Observation]:
        """Return the objects that differ, by their names in the report."""
        return {" ".join(item): seen for item, seen in sorted(self._different.items())}

    def compare(self, members: Mapping[str, Connection]) -> list[str]:
        """Returns the tables that DDL has created or changed, on any member, since the last comparison."""
        begun = time.time()
        for session in members.values():
            rows(session, "SET SESSION wsrep_sync_wait = 1")
        catalogs = _catalogs(members)
        self.objects = sum(1 for _ in next(iter(catalogs.values())))
        self._different = self._confirmed(members, _differences(catalogs))
        self.roles = [name for (name,) in rows(next(iter(members.values())), _ROLES)]
        self.broken_definers = broken_definers(next(iter(members.values())))
        listed = checksums.replicated_tables(next(iter(members.values())))
        self.tables = tables = [name for name in listed if Item("table", name) not in self._different]
        versions = on_each(members, lambda name, session: _versions(session, catalogs[name], tables))
        # A member that has not been compared before gives no hint of what has changed.
        pairs = [(old, versions[name]) for name, old in self._versions.items() if name in members]
        touched = [name for at, name in enumerate(tables) if not all(has(old, new[at]) for old, new in pairs)]
        differences = {name: minority(seen) for name, seen in self.different.items()}
        self.result = Compared(time=begun, members=list(members), differences=differences)
        self._remember_absences(members.keys(), touched)
        self._versions = {name: array("q", sorted(values)) for name, values in versions.items()}
        self.digests = {name: sum(values) for name, values in versions.items()}
        return sorted({*touched, *self.missed})

    def _remember_absences(self, present: Collection[str], touched: Sequence[str]) -> None:
        """A member runs the DDL that it has missed when it returns, and gets its own results."""
        changed = {
            member: {name for name in (*self._away.get(member, ()), *touched) if has(self.tables, name)}
            for member in (*self._away, *(member for member in self._versions if member not in present))
        }
        self.missed = {name for member in present for name in changed.pop(member, ())}
        self._away = changed

    def _confirmed(
        self, members: Mapping[str, Connection], suspects: dict[Item, Observation]
    ) -> dict[Item, Observation]:
        """Return the suspected differences that stay the same in repeated readings."""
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
    """Return the members that differ from the majority; in a tie, from the first."""
    return sorted(name for group in seen.groups[1:] for name in group)


def has(ordered: Sequence[Any], value: Any) -> bool:
    """Return whether a sorted sequence has the value. It needs a fraction of a set's memory."""
    at = bisect_left(ordered, value)
    return at < len(ordered) and ordered[at] == value


def _catalogs(members: Mapping[str, Connection]) -> dict[str, PackedRows]:
    return on_each(members, lambda _, session: checksums.catalog(session))


def _differences(catalogs: Mapping[str, PackedRows]) -> dict[Item, Observation]:
    found = {}
    merged = heapq.merge(*(zip(catalog, repeat(member)) for member, catalog in catalogs.items()))
    for (kind, name), group in groupby(merged, key=lambda entry: entry[0][:2]):
        present = {member: Reading(checksum=str(checksum)) for (*_, checksum), member in group}
        seen = Observation(readings=dict.fromkeys(catalogs, ABSENT) | present)
        if len(seen.groups) > 1:
            found[Item(kind, name.decode(errors="replace"))] = seen
    return found


def _versions(session: Connection, catalog: PackedRows, tables: Sequence[str]) -> Sequence[int]:
    """Return for each table a hash of its name, its definition and its InnoDB ids."""
    defined = ((name.decode(errors="replace"), value) for kind, name, value in catalog if kind == "table")
    ids = (
        (f"{identifier(db)}.{identifier(table)}", table_id)
        for db, table, table_id in PackedRows(session, _IDS)
    )
    found = array("q", [0]) * len(tables)
    for name, value in chain(defined, ids):
        if has(tables, name):
            found[bisect_left(tables, name)] ^= _hash(f"{name} {value}")
    return found


def _hash(text: str) -> int:
    """Unlike `hash`, this is the same in the next agent."""
    return int.from_bytes(hashlib.blake2b(text.encode(), digest_size=8).digest(), signed=True)
