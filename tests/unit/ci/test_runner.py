"""Jobs against the clock, and the counts of their tests."""

import sys
import threading

import pytest

from tests.ci.modules import Module
from tests.ci.plan import Job
from tests.ci.runner import Result, Schedule, execute, parse_counts


def job(name: str, minutes: int = 10, *, due: bool = False, alone: bool = False) -> Job:
    return Job((Module(name, minutes, 0, "", alone=alone),), due=due)


@pytest.mark.parametrize(
    ("line", "counts"),
    [
        ("12 passed in 3.45s\n", Result(12)),
        ("rest: 1000 passed, 2 skipped in 80.11s (0:01:20)\n", Result(1000, 0, 2)),
        ("story: === 7 passed, 3 deselected, 1 warning in 600.00s (0:10:00) ===\n", Result(7)),
        ("1 failed, 2 passed, 2 errors in 3.00s", Result(2, 3)),
        ("=== 4 deselected in 0.10s ===", Result()),
        ("test_x.py::test_y[1 failed in 3.00s] PASSED [ 50%]", Result()),
        ("3 failed connections", Result()),
    ],
)
def test_only_the_closing_line_of_pytest_counts(line: str, counts: Result) -> None:
    assert parse_counts(line) == counts


@pytest.mark.parametrize(
    ("program", "seconds", "counts"),
    [
        ("print('2 passed in 1.00s')", 60, "2 passed, 0 failed, 0 skipped"),
        ("print('2 passed in 1.00s'); exit(3)", 60, "2 passed, 1 failed, 0 skipped"),
        ("exit(5)", 60, "0 passed, 1 failed, 0 skipped"),
        ("import signal; signal.pause()", 0.2, "0 passed, 1 failed, 0 skipped"),
    ],
)
def test_a_bad_end_is_a_failure(program: str, seconds: float, counts: str) -> None:
    assert str(execute([sys.executable, "-c", program], seconds=seconds)) == counts


@pytest.mark.parametrize(
    ("candidate", "elapsed", "slowdown", "starts"),
    [
        (job("a"), 15, 1, True),
        (job("a"), 59, 1, False),
        (job("a", due=True), 59, 1, True),
        (job("a", 30, due=True), 15, 1, True),
        (job("a", 30, due=True), 30, 2, False),
        (job("a", 2), 35, 3, True),
        (job("a", due=True), 35, 3, False),
        # A fast `make test` is no promise.
        (job("a", due=True), 70, 0.1, False),
    ],
)
def test_a_job_starts_only_if_it_can_finish(
    candidate: Job, elapsed: float, slowdown: float, starts: bool
) -> None:
    schedule = Schedule(lambda _: Result(passed=1), lambda: elapsed, slowdown)
    schedule.run_all([candidate])
    assert isinstance(schedule.outcomes[candidate], Result) == starts


def test_quiet_jobs_run_alone_and_then_the_rotation_starts_beside_the_changed_code() -> None:
    jobs = [job("changed"), job("quiet", alone=True), job("second"), job("due", due=True), job("spare")]
    events: list[str] = []
    side_by_side = threading.Barrier(2, timeout=60)

    def run(started: Job) -> Result:
        events.append(started.name)
        if not started.alone:
            side_by_side.wait()
        events.append(f"{started.name} ended")
        return Result(passed=1)

    schedule = Schedule(run, lambda: 0)
    schedule.run_all(jobs)
    assert events[:2] == ["quiet", "quiet ended"]
    assert set(events[2:4]) == {"changed", "due"}
    assert schedule.outcomes == dict.fromkeys(jobs, Result(passed=1))
