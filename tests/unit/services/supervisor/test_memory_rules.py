"""When a shortage is anticipated, and which sessions end. Sizes are in MB, and the reserve is 68 MB."""

import pytest

from galera_swarm.services.supervisor.memory_rules import MIB, Holder, Memory, expected_growth, to_end


def memory(spare: int) -> Memory:
    return Memory(0, spare * MIB, 68 * MIB)


def idle(*sizes: float) -> list[Holder]:
    return [Holder(size=int(size * MIB)) for size in sizes]


def growing(*sizes: float) -> list[Holder]:
    return [Holder(size=int(size * MIB), keeps_growing=True) for size in sizes]


#: The sessions, the growth rate, the spare memory, and what the guard takes for spare.
CROWDS = {
    "a crowd that would reach the reserve in time": (growing(5) * 60, 200, 150, -50),
    "a crowd with room left": (growing(5) * 60, 200, 250, 216),
    "a crowd on a busy machine": (growing(5) * 60, 50, 150, -30),
    "a crowd that has stopped growing": (growing(5) * 60, 0, 40, 40),
    "a few sessions, which are ended quickly": (growing(60) * 3, 200, 150, 116),
    "a slower one": (growing(60), 20, 150, 140),
    "a crowd whose budgets fit": (growing(2) * 60, 200, 150, 150),
    "a crowd whose budgets do not": (growing(2) * 60, 200, 100, -20),
    "a burst in which each session grows once": (idle(4.1) * 75, 200, 20, 20),
}


@pytest.mark.parametrize(("sessions", "rate", "spare", "expected"), CROWDS.values(), ids=CROWDS)
def test_only_a_fast_crowd_is_ended_early(
    sessions: list[Holder], rate: int, spare: int, expected: int
) -> None:
    assert spare - expected_growth(memory(spare), rate * MIB, sessions) // MIB == expected


ENDING = [Holder(size=300 * MIB, is_ending=True)]
#: The sessions, the spare memory, and the sizes of those that end.
ENDS = {
    "no shortage": (idle(300), 1, []),
    "the largest": (idle(90, 300, 80), -10, [300]),
    "until the reserve is free twice over": (idle(30) * 10, -10, [30] * 3),
    "also in a deep shortage": (idle(30) * 10, -50, [30] * 4),
    "all runaways": (growing(30) * 10 + idle(20), -10, [30] * 10),
    "not all that grow within their budget": (growing(4) * 50, -10, [4] * 20),
    "those too once a quarter of the reserve is gone": (growing(4) * 50, -20, [4] * 50),
    "another program has the memory": (idle(20, 10), -60, []),
    "none below 1 MB": (idle(0.9) * 500, -60, []),
    "none below a quarter of the largest": (growing(40, 9, 9), -30, [40]),
    "the largest is ending": (ENDING + idle(100), -10, []),
    "its retry, once half of the reserve is gone": (ENDING + growing(20, 10), -40, [20]),
}


@pytest.mark.parametrize(("sessions", "spare", "ended"), ENDS.values(), ids=ENDS)
def test_which_sessions_end(sessions: list[Holder], spare: int, ended: list[int]) -> None:
    assert [one.size // MIB for one in to_end(memory(spare), 0, sessions)] == ended
