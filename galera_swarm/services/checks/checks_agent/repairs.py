"""Decides which members are wrong about an object, and what to repair next. No I/O.

An object is named as in the report, such as "view `shop`.`sales`". Its groups are the members by its value.
"""

import json
from collections.abc import Collection, Iterable, Sequence
from dataclasses import asdict, dataclass, field

from .report import ROWS_OF, Repaired, from_known_keys

Groups = Sequence[Sequence[str]]
#: Further DDL can end a copy or undo it. After this many, the member takes an SST, and only one.
_COPIES = 3


@dataclass
class Finding:
    """An object that differs, and whose right version is known.

    right: the members that have it, beginning with the one that answered the client. wrong: the others.
    copies: by member, how many were begun. treated: the members on which a copy or an SST has ended.
    """

    right: list[str]
    wrong: list[str] = field(default_factory=list)
    copies: dict[str, int] = field(default_factory=dict)
    resynced: list[str] = field(default_factory=list)
    treated: list[str] = field(default_factory=list)

    def observe(self, groups: Groups, writer: str, *, is_whole: bool) -> None:
        """Take a comparison into account. A member that was absent stays what it was.

        is_whole: False if it ended at a table's first differing range, so that others may differ too.
        """
        present = [member for group in groups for member in group]
        references = [
            member for member in (writer, *self.right) if member in self.right and member in present
        ]
        if not references:
            return
        same = next(group for group in groups if references[0] in group)
        cleared = {
            member for member in same if is_whole or member in self.treated or member not in self.wrong
        }
        self.wrong = sorted({*self.wrong, *present} - cleared)
        self.right = [member for member in dict.fromkeys([*self.right, *same]) if member not in self.wrong]
        self.treated = []


@dataclass(frozen=True)
class Copy:
    """Copy the rows of this object from the writer to these members, one after the other."""

    name: str
    members: list[str]


@dataclass(frozen=True)
class Resync:
    """An SST. id: the member's Galera UUID before it. time: when it was ordered."""

    member: str
    donor: str
    id: str = ""
    time: float = 0


@dataclass
class Repairs:
    """Stored in the cluster. cluster: its state UUID. needs_backup: members have differed since."""

    cluster: str
    findings: dict[str, Finding] = field(default_factory=dict)
    resync: Resync | None = None
    history: list[Repaired] = field(default_factory=list)
    needs_backup: bool = False

    @property
    def wrong(self) -> list[str]:
        return sorted({member for finding in self.findings.values() for member in finding.wrong})

    def as_json(self) -> str:
        return json.dumps(asdict(self))

    def next_step(
        self, present: Sequence[str], writer: str, copyable: Collection[str]
    ) -> Copy | Resync | None:
        """Return what to do after all findings have been compared again.

        An SST repairs all of a member's objects, so it comes first. Its donor is the writer only if no other
        member is right. One that has not ended, or that its member declines, holds up only other SSTs.
        """
        wrong = self.wrong
        if not writer or writer in wrong:
            return None
        copies = []
        for name, finding in self.findings.items():
            open_ = [
                member for member in finding.wrong if member in present and member not in finding.resynced
            ]
            if writer not in finding.right or not open_:
                continue
            hard = [m for m in open_ if name not in copyable or finding.copies.get(m, 0) >= _COPIES]
            if hard and not self.resync:
                donors = [other for other in present if other != writer and self._is_right(other)]
                return Resync(hard[0], next(iter(donors), writer))
            if easy := [member for member in open_ if member not in hard]:
                copies.append(Copy(name, easy))
        return next(iter(copies), None)

    def _is_right(self, member: str) -> bool:
        return all(member in finding.right for finding in self.findings.values())


def tables_among(objects: Iterable[str]) -> list[str]:
    """Return the tables whose rows are among these objects."""
    return [name.removeprefix(ROWS_OF) for name in objects if name.startswith(ROWS_OF)]


def is_attributable(name: str, groups: Groups, writer: str) -> bool:
    """Return whether the writer's DDL explains a difference that has just appeared.

    A refused statement leaves the member that refused it alone against all others. Of two members, either
    may be that one. `up` changes our own accounts member by member.
    """
    if name.startswith(ROWS_OF):
        return True
    is_own_account = name.startswith(("account `root`@", "account `mysql`@", "account `galera_swarm_"))
    is_own_account |= name.startswith("account `swarm_monitoring`@")
    return [writer] in map(list, groups) and sum(map(len, groups)) > 2 and not is_own_account


def parse_repairs(text: str | None, cluster: str) -> Repairs:
    """Return the stored state. One that came with a restore, or from a standby's source, is dropped."""
    found = json.loads(text or "{}")
    history = [from_known_keys(Repaired, entry) for entry in found.get("history", ())]
    if found.get("cluster") != cluster:
        return Repairs(cluster, history=[entry for entry in history if entry.kept])
    return Repairs(
        cluster,
        {name: from_known_keys(Finding, finding) for name, finding in found["findings"].items()},
        found["resync"] and from_known_keys(Resync, found["resync"]),
        history,
        found["needs_backup"],
    )
