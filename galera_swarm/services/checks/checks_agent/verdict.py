"""Decides from several rounds of checksums which objects or tables differ between the members. No I/O.

Rows of InnoDB tables are read at one position, but definitions have no snapshot, and concurrent DDL can make
one round look unequal. So an item is equal as soon as one round says so, and differs only when several
rounds in a row agree.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from .checksums import Item, Reading

CONFIRMATIONS = 3


@dataclass(frozen=True, kw_only=True)
class Observation:
    """One item in one round, by member.

    may_change: its values may change between rounds under load, without that explaining a difference.
    is_replicated: false for the rows of an engine that Galera does not replicate.
    """

    readings: Mapping[str, Reading]
    may_change: bool = False
    is_replicated: bool = True

    @property
    def failure(self) -> str:
        """Return why the observation is inconclusive; empty if it is not.

        Differing row counts are conclusive.
        """
        counts = {reading.rows for reading in self.readings.values()}
        if None not in counts and len(counts) > 1:
            return ""
        return next(
            (f"{name}: {reading.failure}" for name, reading in self.readings.items() if reading.failure), ""
        )

    @property
    def groups(self) -> list[list[str]]:
        """Return the members grouped by value: the largest group first, and in a tie the first member's."""
        found: dict[Reading, list[str]] = {}
        for name, reading in self.readings.items():
            found.setdefault(reading, []).append(name)
        return sorted(found.values(), key=len, reverse=True)

    def repeats(self, other: "Observation") -> bool:
        """Return whether it shows the same difference."""
        return self.groups == other.groups if self.may_change else self.readings == other.readings


@dataclass
class Verdict:
    """What is known so far. `undecided` holds the reason for each item that needs another round."""

    equal: set[Item] = field(default_factory=set)
    different: dict[Item, Observation] = field(default_factory=dict)
    undecided: dict[Item, str] = field(default_factory=dict)
    keys: dict[Item, list[str]] = field(default_factory=dict)
    """Some of the rows that differ."""
    _streaks: dict[Item, list[Observation]] = field(default_factory=dict)

    def add(self, item: Item, seen: Observation) -> None:
        """Take one round's observation into account."""
        if seen.failure:
            self.undecided[item] = seen.failure
            return
        self.undecided.pop(item, None)
        if len(seen.groups) == 1:
            self.equal.add(item)
            return
        before = self._streaks.get(item, [])
        streak = self._streaks[item] = [*before, seen] if before and seen.repeats(before[-1]) else [seen]
        if len(streak) < CONFIRMATIONS:
            self.undecided[item] = "it kept changing during the check"
        else:
            self.different[item] = seen
