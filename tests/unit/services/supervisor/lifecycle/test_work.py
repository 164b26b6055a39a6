"""What waits for work that answers no SQL."""

from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.lifecycle.obstacles import Obstacles
from galera_swarm.services.supervisor.lifecycle.server_process import kill_when_idle
from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms
from tests.unit.services.supervisor.lifecycle.members import FakeClock, park, parts_in, recovery_of


@pytest.mark.parametrize(("works", "killed_at"), [(0, [60]), (300, [360]), (990, [])])
def test_a_shutdown_is_killed_only_without_progress(tmp_path: Path, works: int, killed_at: list[int]) -> None:
    """The fake server works for that many seconds, and exits after 1000."""
    state, clock, kills = parts_in(tmp_path).state, FakeClock(), []

    def has_ended(seconds: float) -> bool:
        clock.sleep(seconds)
        state.worked = min(clock.now, works) // 10
        return clock.now >= 1000

    kill_when_idle(state, has_ended, lambda: kills.append(clock.now))
    assert kills == killed_at


@pytest.mark.parametrize(
    ("rows", "data", "discard", "runs"),
    [
        (100000, {}, "", 1),
        (99999, {}, "", 0),
        (100000, {"flaw": "ddl"}, "", 0),
        (100000, {"kind": "lost"}, "", 0),
        (100000, {}, "yes", 0),
    ],
)
def test_a_large_rollback_is_tried_once_unless_an_sst_follows(
    tmp_path: Path, programs: FakePrograms, rows: int, data: dict[str, str], discard: str, runs: int
) -> None:
    parts, calls = park(parts_in(tmp_path)), tmp_path / "calls"
    parts.own.recovered = (parts.state.epoch, replace(parts.own.data, **data))
    calls.touch()
    programs.add("mariadbd", f'echo "$*" >>{calls}; exit 1')
    obstacles = Obstacles(parts.own, recovery_of(parts), FakeClock())
    obstacles.recovery.log = f"cleaned up in total {rows} row operations to undo"
    held = Round(Verdict("join", "", "", discard=discard), [])
    assert bool(obstacles.find(held)) == bool(runs), "the peers are asked again after it"
    assert obstacles.find(held) is None
    assert calls.read_text().count("--innodb-fast-shutdown=0") == runs
