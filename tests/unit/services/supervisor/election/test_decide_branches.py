"""Random histories in which the operator declares members absent, rightly or not, so that a cluster may fork.
Whatever happens, a member that joins holds nothing that the Primary component lacks.

The model: data is a list of events, in order. A member's data is always a prefix of a branch. A view is a
negative number.
"""

import itertools
from dataclasses import dataclass, field

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.unit.services.supervisor.election.tables import UUID_A, Answer, verdict_of

NAMES = ("g1", "g2", "g3")


@dataclass
class Member:
    data: list[int] = field(default_factory=lambda: [0])
    lineage: tuple[str, ...] = ()
    view: tuple[str, ...] = NAMES
    view_seqno: int = 0


def quiet(data: list[int]) -> str:
    """Return the position of the first view in the run of views that ends the data."""
    views = list(itertools.takewhile(lambda event: event < 0, reversed(data)))
    return str(len(data) - len(views) + 1) if views else "-"


def in_common(data: list[int], other: list[int]) -> list[int]:
    pairs = zip(data, other, strict=False)
    return [step for step, _ in itertools.takewhile(lambda pair: pair[0] == pair[1], pairs)]


@dataclass
class Cluster:
    members: dict[str, Member] = field(default_factory=lambda: {name: Member() for name in NAMES})
    running: list[str] = field(default_factory=list)
    branch: list[int] = field(default_factory=list)
    serial: itertools.count[int] = field(default_factory=lambda: itertools.count(1))

    def answer(self, name: str) -> Answer:
        member, running = self.members[name], name in self.running
        return Answer(
            member=name,
            phase="primary" if running else "parked",
            data="unknown" if running else "position",
            seqno=len(member.data),
            view=member.view,
            view_seqno=member.view_seqno,
            lineage=",".join(member.lineage) or "-",
            quiet="-" if running else quiet(member.data),
        )

    def new_view(self) -> None:
        self.branch.append(-next(self.serial))
        for name in self.running:
            member = self.members[name]
            member.data = list(self.branch)
            member.view, member.view_seqno = tuple(sorted(self.running)), len(self.branch)

    def bootstrap(self, name: str, reachable: frozenset[str], absent: frozenset[str]) -> None:
        table = [self.answer(member) for member in sorted(reachable | {name})]
        if self.running or verdict_of(name, table, absent).action != "bootstrap":
            return
        member = self.members[name]
        reached = tuple(point for point in member.lineage if int(point.partition("/")[0]) <= len(member.data))
        member.lineage = (*reached, f"{len(member.data)}/{next(self.serial):x}a")
        self.running, self.branch = [name], list(member.data)
        self.new_view()

    def join(self, name: str, killed: bool) -> None:
        if name in self.running or not self.running:
            return
        table = [self.answer(member) for member in (name, *self.running)]
        verdict = verdict_of(name, table, has_waited=True)
        if verdict.action != "join":
            return
        member = self.members[name]
        if verdict.discard:
            own = member.data[len(in_common(member.data, self.branch)) :]
            assert all(event < 0 for event in own), f"{name} would throw a transaction away: {own}"
            member.data = [0]  # until its SST has come
        else:
            assert member.data == self.branch[: len(member.data)], (
                f"{name} would join with what nobody else holds"
            )
        member.lineage = self.members[self.running[0]].lineage
        if not killed:
            self.running.append(name)
            self.new_view()

    def write(self, name: str, appliers: frozenset[str]) -> None:
        if name in self.running:
            self.branch.append(next(self.serial))
            for member in (appliers | {name}) & frozenset(self.running):
                self.members[member].data = list(self.branch)

    def crash(self, names: frozenset[str]) -> None:
        rest = [name for name in self.running if name not in names]
        if len(rest) == len(self.running):
            return
        goes_on = len(rest) * 2 > len(self.running)
        self.running = rest if goes_on else []
        if goes_on:
            self.new_view()


any_name, some = st.sampled_from(NAMES), st.frozensets(st.sampled_from(NAMES))
events: st.SearchStrategy[tuple[object, ...]] = st.one_of(
    st.tuples(st.just("bootstrap"), any_name, some, some),
    st.tuples(st.just("bootstrap"), any_name, st.just(frozenset(NAMES)), st.just(frozenset())),
    st.tuples(st.just("join"), any_name, st.booleans()),
    st.tuples(st.just("write"), any_name, some),
    st.tuples(st.just("crash"), some),
)


@settings(max_examples=80, derandomize=True)
@given(steps=st.lists(events, max_size=40))
def test_a_joiner_holds_no_transaction_that_the_primary_lacks(steps: list[tuple[object, ...]]) -> None:
    cluster = Cluster()
    for kind, *rest in steps:
        getattr(cluster, str(kind))(*rest)
    assert all(member.data[0] == 0 for member in cluster.members.values())


def test_a_promotion_is_not_undone_while_the_promoted_side_is_down() -> None:
    """A member that parked beside that side has recorded its members in `ahead`."""
    promoted = Answer(
        member="g1", phase="primary", data="unknown", view=("g1", "g-4"), view_seqno=13, lineage="12/aa"
    )
    left = Answer(member="g3", seqno=17, view=("g3",), view_seqno=17)
    parked = verdict_of("g3", [promoted, left])
    assert parked.action == "park"
    assert parked.ahead == ("g1", "g-4")
    left = left.but(view=("g3", *parked.ahead), ahead=",".join(parked.ahead))
    gone = verdict_of("g3", [left])
    assert gone.action == "park"
    assert "g-4, g1 did not answer" in gone.reason
    back = promoted.but(phase="parked", data="position", seqno=20)
    mate = back.but(member="g-4")
    for both in ([left, back, mate], [left, back, mate, left.but(member="g2", seqno=99, view_seqno=99)]):
        assert verdict_of("g-4", both).action == "bootstrap"
        verdict = verdict_of("g3", both)
        assert (verdict.action, verdict.winner) == ("park", "g-4")
        assert verdict.code == "diverged"
    alone = verdict_of("g1", [left, back])
    assert alone.action == "park"
    assert "g-4 did not answer" in alone.reason
    for wiped in ({"data": "none"}, {"discard": UUID_A}):
        given_up = [left, back.but(**wiped), mate.but(**wiped)]
        assert verdict_of("g3", given_up).action == "bootstrap", "nothing of that branch is left, or wanted"
    blind = verdict_of("g3", [promoted.but(view=()), left.but(view=("g3",))])
    assert blind.ahead == ("g1",)
    discarding = left.but(discard=UUID_A)
    assert verdict_of("g1", [discarding, back, mate]).winner == "g-4"
    assert verdict_of("g3", [left], absent=["g1", "g-4"]).action == "bootstrap"
