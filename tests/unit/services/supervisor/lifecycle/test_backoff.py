"""When a member waits before it joins again: after a stall, or on a full disk."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.standing import Data, Kind
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.lifecycle.obstacles import Obstacles
from tests.unit.services.supervisor.lifecycle.members import FakeClock, parts_in, recovery_of, set_free_space


@pytest.mark.parametrize(
    ("kib", "kind", "discard", "code"),
    [
        (0, "position", "", "disk-full"),
        (70000, "position", "", None),
        (0, "null", "", None),
        (0, "position", "yes", None),
    ],
)
def test_a_member_joins_on_a_full_disk_only_to_replace_its_data(
    tmp_path: Path, kib: int, kind: Kind, discard: str, code: str | None
) -> None:
    parts = parts_in(tmp_path)
    parts.own.recovered = (parts.state.epoch, Data(kind=kind))
    set_free_space(parts.state, kib)
    held = Round(Verdict("join", "", "", discard=discard), [])
    found = Obstacles(parts.own, recovery_of(parts), FakeClock()).find(held)
    assert (found and found.code) == code


def test_a_member_that_stalls_again_and_again_waits_longer_each_time(tmp_path: Path) -> None:
    """The count begins again once it has run for ten minutes."""
    parts, clock, waits = parts_in(tmp_path), FakeClock(), []
    obstacles = Obstacles(parts.own, recovery_of(parts), clock)
    for seconds_until_stall in (0, 9, 9, 9, 9, 9, 599, 600):
        clock.now += seconds_until_stall
        stalled_at = clock.now
        obstacles.count_stall()
        while found := obstacles.find(Round(Verdict("join", "", ""), [])):
            assert found.code == "stall-backoff"
            clock.now += 5
        waits.append(clock.now - stalled_at)
    assert waits == [0, 30, 60, 120, 240, 480, 480, 0]
