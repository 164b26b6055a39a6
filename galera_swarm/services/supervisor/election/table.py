"""The input and the output of the election's rules, and the tests that they share."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from galera_swarm.services.supervisor.election.lineage import Lineage, fork_of
from galera_swarm.services.supervisor.election.standing import Standing

#: `birth` is the initial bootstrap.
Action = Literal["join", "bootstrap", "birth", "wait", "park"]


@dataclass(frozen=True)
class Verdict:
    """code: the reason code for programs. until: what ends a wait or a park.

    winner: the member that bootstraps, if known. view: the last Primary view on which the verdict rests.
    voters: for a bootstrap, every other member that answered, which includes all required ones.
    primaries, lineage: those of the component to join.
    discard: joining deletes data. It is `yes` if the operator has allowed that, `views` if nothing is lost.
    ahead: the members of a Primary component that continued without this member's transactions.
    """

    action: Action
    code: str
    reason: str
    until: str = ""
    winner: str = ""
    view: str = ""
    voters: tuple[str, ...] = ()
    primaries: tuple[str, ...] = ()
    lineage: Lineage = ()
    discard: Literal["", "yes", "views"] = ""
    ahead: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Table:
    """What a member has learnt in one round. Its own standing is among the others.

    by_name: the members with exactly one valid answer, sorted. duplicates: those with two containers.
    absent: those that the operator has declared permanently gone.
    has_waited: a Primary component has had time to notice that this member was gone.
    """

    name: str
    by_name: Mapping[str, Standing]
    duplicates: Mapping[str, Sequence[Standing]] = field(default_factory=dict)
    absent: Collection[str] = ()
    has_waited: bool = False

    @property
    def own(self) -> Standing:
        return self.by_name[self.name]

    @property
    def all(self) -> Collection[Standing]:
        return self.by_name.values()

    @property
    def peers(self) -> list[Standing]:
        return [each for each in self.all if each.member != self.name]

    def has_cluster_data(self, standing: Standing) -> bool:
        """Return whether it has a position in the deciding member's cluster, which is not discarded."""
        data = standing.data
        return data.kind == "position" and data.uuid == self.own.data.uuid and not standing.is_discarded

    def is_superseded(self, standing: Standing) -> bool:
        """Return whether a component continued without it, and one of its members has answered with data.

        Then neither this member's data nor its view counts.
        """
        return any(self.has_cluster_data(each) for each in self.all if each.member in standing.ahead)

    def own_bootstrap(self, code: str, reason: str, view: str = "") -> Verdict:
        voters = tuple(peer.member for peer in self.peers)
        return Verdict("bootstrap", code, reason, winner=self.name, voters=voters, view=view)


def table_of(
    name: str, standings: Iterable[Standing], *, absent: Collection[str] = (), has_waited: bool = False
) -> Table:
    by_epoch: dict[str, dict[str, Standing]] = {}
    for standing in sorted(standings, key=lambda each: each.member):
        by_epoch.setdefault(standing.member, {})[standing.epoch] = standing
    found = {member: list(each.values()) for member, each in by_epoch.items()}
    unique = {member: each[0] for member, each in found.items() if len(each) == 1}
    duplicates = {member: each for member, each in found.items() if len(each) > 1}
    return Table(name=name, by_name=unique, duplicates=duplicates, absent=absent, has_waited=has_waited)


def in_disjoint_views(one: Standing, other: Standing) -> bool:
    """Return whether two Primary members of one cluster are in two components.

    That is no view change in progress: views are recorded before they take effect, so the views of one
    component's members always overlap.
    """
    show_own_views = all(
        each.view and each.member in each.view.members and each.view.uuid == each.data.uuid
        for each in (one, other)
    )
    is_disjoint = set(one.view_members).isdisjoint(other.view_members)
    return one.data.uuid == other.data.uuid and show_own_views and is_disjoint


def left_behind_at(lineage: Lineage, other: Lineage) -> int | None:
    """Return the seqno at which the other component was bootstrapped or promoted, unless this one was too."""
    return fork_of(lineage, other) if fork_of(other, lineage) is None else None
