"""Every combination of states of three members, with none Primary: which one bootstraps, if any.

The members' order does not matter; other tests check that.
"""

import itertools

from tests.unit.services.supervisor.election.tables import UUID_A, UUID_B, Answer, verdict_of

NAMES = ("g1", "g2", "g3")
#: A member's possible states. `stale`: its last Primary view is older than the others'.
STATES = ("silent", "none", "null", "A3", "A5", "A5 stale", "B4")
EVERY = tuple(itertools.combinations_with_replacement(STATES, len(NAMES)))


def answer(member: str, state: str) -> Answer | None:
    if state == "silent":
        return None
    if state == "none":
        return Answer(member=member, data="none")
    view = Answer(member=member, view=NAMES, view_seqno=7)
    if state == "null":
        return view.but(data="null")
    uuid = UUID_B if state.startswith("B") else UUID_A
    return view.but(
        uuid=uuid, view_uuid=uuid, seqno=int(state[1]), view_seqno=5 if state.endswith("stale") else 7
    )


def bootstrapping(states: tuple[str, ...], absent: tuple[str, ...] = ()) -> set[str]:
    """Return the members that would bootstrap, each by its own verdict."""
    answers = [answer for answer in map(answer, NAMES, states, strict=False) if answer is not None]
    verdicts = {answer.member: verdict_of(answer.member, answers, absent).action for answer in answers}
    assert "birth" not in verdicts.values(), "nobody has a permit"
    assert "join" not in verdicts.values(), "nobody is Primary"
    return {member for member, verdict in verdicts.items() if verdict == "bootstrap"}


def test_the_winner_has_reached_every_member_and_has_the_highest_position() -> None:
    started = 0
    for states in EVERY:
        winners = bootstrapping(states)
        assert len(winners) <= 1, states
        if not winners:
            continue
        (winner,) = winners
        own = states[NAMES.index(winner)]
        assert own[0] in "AB", "without a position nobody begins"
        assert "silent" not in states, "all three are in the view of whoever has one"
        assert {state[0] for state in states if state[0] in "AB"} == {own[0]}, "two histories"
        assert own[1] == max(state[1] for state in states if state[0] in "AB"), "a higher position"
        started += 1
    assert started > 15, "the rules let a cluster come back"


def test_three_reachable_members_with_one_uuid_always_recover() -> None:
    for states in itertools.product(("A3", "A5", "A5 stale"), repeat=len(NAMES)):
        assert len(bootstrapping(states)) == 1, states


def test_two_uuids_never_recover_by_themselves() -> None:
    for states in EVERY:
        if {state[0] for state in states if state[0] in "AB"} == {"A", "B"}:
            assert bootstrapping(states) == set(), states


def test_an_unreachable_member_blocks_the_bootstrap_until_it_is_declared_absent() -> None:
    for states in itertools.product(("A3", "A5", "A5 stale"), repeat=2):
        assert bootstrapping((*states, "silent")) == set(), states
        assert len(bootstrapping((*states, "silent"), absent=("g3",))) == 1, states
