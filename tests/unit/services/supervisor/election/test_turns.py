"""Members that may join do so one after another."""

import pytest

from galera_swarm.services.supervisor.election.standing import Data, Standing
from galera_swarm.services.supervisor.election.turns import wait_for_turn


@pytest.mark.parametrize(
    ("peer", "phase", "waited", "waits"),
    [
        ("g2", "parked", 0, True),
        ("g2", "parked", 0.7, False),
        ("g4", "parked", 0, False),
        ("g4", "joining", 2.9, True),
        ("g4", "joining", 3, False),
        ("in-view", "joining", 0, False),
        ("g2", "recovering", 0, False),
    ],
)
def test_a_member_waits_briefly_for_one_that_goes_first(peer, phase, waited, waits):
    other = Standing(member=peer, epoch="0" * 8, phase=phase, data=Data())
    verdict = wait_for_turn("g3", [other], ("g1", "in-view"), waited)
    assert (verdict and verdict.reason) == (f"{peer} joins first" if waits else None)
