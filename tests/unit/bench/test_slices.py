"""Groups of processes in slices, with a clock that advances only in sleep."""

import signal
import time
from collections.abc import Sequence

import pytest

from bench.database import slices
from bench.database.slices import SLICE_SECONDS, Side, in_slices

SIDES = {"ours": Side(1, beside=[11, 12]), "theirs": Side(2)}


class FakeMachine:
    """Tracks which processes run, and records that for each slice."""

    def __init__(self) -> None:
        self.running, self.now = {11, 12}, 0.0
        self.slices: list[set[int]] = []

    def send(self, pids: Sequence[int], which: signal.Signals) -> None:
        self.running = self.running | {*pids} if which == signal.SIGCONT else self.running - {*pids}

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        if seconds == SLICE_SECONDS:
            self.slices.append(self.running)


@pytest.fixture
def machine(monkeypatch: pytest.MonkeyPatch) -> FakeMachine:
    made = FakeMachine()
    monkeypatch.setattr(slices, "send", made.send)
    monkeypatch.setattr(time, "sleep", made.sleep)
    monkeypatch.setattr(time, "monotonic", lambda: made.now)
    return made


def test_each_side_runs_alone_with_its_helper_processes(machine: FakeMachine) -> None:
    ran = in_slices(SIDES, 3)
    assert machine.slices == [{1, 11, 12}, {2}] * 3
    assert ran == pytest.approx({"ours": 3 * SLICE_SECONDS, "theirs": 3 * SLICE_SECONDS})
    assert machine.running == {11, 12}


def test_members_resume_when_the_measurement_is_interrupted(
    machine: FakeMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    def sleep(_: float) -> None:
        if 2 in machine.running:
            raise KeyboardInterrupt

    monkeypatch.setattr(time, "sleep", sleep)
    with pytest.raises(KeyboardInterrupt):
        in_slices(SIDES, 3)
    assert {11, 12} <= machine.running
