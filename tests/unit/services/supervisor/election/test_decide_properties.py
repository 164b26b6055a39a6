"""Properties of the verdict that hold for every table."""

from collections.abc import Sequence

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.unit.services.supervisor.election.tables import UUID_A, UUID_B, Answer, verdict_of

NAMES = ("g1", "g2", "g3", "g4")
names = st.sampled_from(NAMES)
views = st.lists(names, max_size=4, unique=True).map(tuple)
aheads = st.sampled_from(["-", "-", "-", "g1", "g2,g3"])
lineages = st.sampled_from(["-", "-", "-", "3/a", "3/a,6/b", "6/c"])
# Built once, since hypothesis validates a strategy each time that it is built.
company = st.lists(names, min_size=1, max_size=4, unique=True)
contents = st.sampled_from(["position", "position", "position", "null", "none", "foreign", "unknown"])
positions, view_positions, bits = st.integers(0, 9), st.integers(-1, 5), st.integers(0, 1)
quiets, permits = st.sampled_from(["-", "-", "4"]), st.sampled_from([False, False, False, True])
ours = st.just(UUID_A)
seeded = settings(derandomize=True)


@st.composite
def answers(
    draw: st.DrawFn, *, phases: st.SearchStrategy[str], uuids: st.SearchStrategy[str] = ours
) -> list[Answer]:
    """Answers of some of the members, in any state that the protocol can express."""
    chosen = draw(company)
    return [
        Answer(
            member=member,
            phase=draw(phases),
            data=draw(contents),
            uuid=draw(uuids),
            seqno=draw(positions),
            view=draw(views),
            view_seqno=draw(view_positions),
            view_uuid=draw(uuids),
            lineage=draw(lineages),
            quiet=draw(quiets),
            ahead=draw(aheads),
            permit=draw(permits),
            safe=draw(bits),
        )
        for member in chosen
    ]


resting = answers(phases=st.just("parked"))
anything = answers(
    phases=st.sampled_from(
        ["parked"] * 8 + ["failed", "recovering", "joining", "bootstrapping", "primary", "nonprimary"]
    ),
    uuids=st.sampled_from([UUID_A, UUID_A, UUID_A, UUID_B]),
)
absents = st.lists(names, max_size=2, unique=True)


def left_behind(answer: Answer, table: Sequence[Answer]) -> bool:
    """Return whether a member of the Primary component that continued without it has answered, with data."""
    return any(
        other.data == "position" and other.uuid == answer.uuid
        for other in table
        if other.member in answer.ahead.split(",")
    )


def forked(answer: Answer, other: Answer) -> bool:
    """Return whether this member's data goes beyond a point that only the other's lineage has."""
    entries = {entry for entry in other.lineage.split(",") if entry != "-"} - set(answer.lineage.split(","))
    return any(int(entry.partition("/")[0]) < answer.seqno for entry in entries)


@seeded
@given(table=anything, absent=absents)
def test_one_table_has_at_most_one_winner(table: list[Answer], absent: list[str]) -> None:
    verdicts = {answer.member: verdict_of(answer.member, table, absent) for answer in table}
    starters = [name for name, verdict in verdicts.items() if verdict.action in {"bootstrap", "birth"}]
    assert len(starters) <= 1, verdicts
    for name in starters:
        for other, verdict in verdicts.items():
            assert verdict.action != "join", (name, other)


@seeded
@given(table=anything, absent=absents, data=st.data())
def test_the_order_of_the_answers_does_not_matter(
    table: list[Answer], absent: list[str], data: st.DataObject
) -> None:
    shuffled = data.draw(st.permutations(table))
    me = data.draw(st.sampled_from(table)).member
    assert verdict_of(me, table, absent) == verdict_of(me, shuffled, list(reversed(absent)))


@seeded
@given(table=anything, absent=absents)
def test_the_winner_has_reached_all_required_members_and_has_the_highest_position(
    table: list[Answer], absent: list[str]
) -> None:
    reachable = {answer.member: answer for answer in table}
    for answer in table:
        verdict = verdict_of(answer.member, table, absent)
        if verdict.action != "bootstrap":
            continue
        assert answer.phase == "parked"
        assert answer.data == "position"
        assert set(verdict.voters) == set(reachable) - {answer.member}
        assert {other.phase for other in table} <= {"parked", "failed"}
        assert not left_behind(answer, table)
        positioned = [other for other in table if other.data == "position"]
        assert {other.uuid for other in positioned} == {answer.uuid}
        views = [other for other in table if other.view]
        assert {other.view_uuid for other in views} == {answer.uuid}
        deciding = [other for other in views if not left_behind(other, table)]
        counting = [other for other in deciding if set(other.view) - set(absent)]
        newest = max(other.view_seqno for other in counting)
        for other in counting:
            if other.view_seqno in {newest, -1}:
                assert set(other.view) - set(absent) <= set(reachable), "somebody that counts was not heard"
        for other in positioned:
            if other in deciding and other.seqno > answer.seqno:
                assert any(forked(other, third) for third in positioned), "a higher position was passed over"


@seeded
@given(table=resting, data=st.data())
def test_a_missing_answer_never_allows_a_bootstrap(table: list[Answer], data: st.DataObject) -> None:
    """Without the answer of a member of its own newest view, nobody bootstraps."""
    answer = data.draw(st.sampled_from(table))
    top = answer.but(view=tuple({*answer.view, "g9"}), view_seqno=8, ahead="-")
    without = [top, *(other for other in table if other is not answer)]
    for other in without:
        assert verdict_of(other.member, without).action != "bootstrap"


@seeded
@given(table=resting)
def test_no_data_never_starts_a_cluster(table: list[Answer]) -> None:
    for answer in table:
        bare = answer.but(data="null" if answer.data == "null" else "none", permit=False)
        others = [other for other in table if other is not answer]
        assert verdict_of(bare.member, [bare, *others], NAMES).action not in {"bootstrap", "birth"}


@seeded
@given(table=anything, safe=st.lists(st.integers(0, 1), min_size=4, max_size=4))
def test_safe_to_bootstrap_changes_nothing(table: list[Answer], safe: list[int]) -> None:
    marked = [answer.but(safe=safe[index]) for index, answer in enumerate(table)]
    for answer in table:
        assert verdict_of(answer.member, table) == verdict_of(answer.member, marked)


@seeded
@given(table=answers(phases=st.sampled_from(["parked", "primary"]), uuids=st.sampled_from([UUID_A, UUID_B])))
def test_data_of_another_cluster_is_never_discarded_by_a_join(table: list[Answer]) -> None:
    primaries = {answer.uuid for answer in table if answer.phase == "primary"}
    for answer in table:
        if answer.phase == "parked" and verdict_of(answer.member, table).action == "join":
            assert len(primaries) == 1
            assert answer.data in {"none", "null"} or (answer.data == "position" and answer.uuid in primaries)
