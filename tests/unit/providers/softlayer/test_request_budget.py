"""The rate limiter: even after a burst, shared by all processes, and slower after the cloud names a limit."""

from collections import Counter
from pathlib import Path

import pytest

from providers.softlayer.request_budget import RequestBudget
from tests.unit.providers.softlayer.fakes import FakeClock

FIVE = "Rate limit of 5 requests for every 1 second(s) exceeded."


class FakeSharedClock(FakeClock):
    """A clock for several processes: sleeping blocks nobody, and `gone` records when each sleeper would
    wake."""

    def __init__(self) -> None:
        super().__init__()
        self.now = 1000.0
        self.gone: list[float] = []

    def sleep(self, seconds: float) -> None:
        self.gone.append(self.now + seconds)


def busiest_second(moments: list[float]) -> int:
    """Return the most requests that went out within any one second."""
    return max(sum(begin <= each < begin + 1 for each in moments) for begin in moments)


def test_requests_are_spaced_after_a_burst() -> None:
    clock = FakeClock()
    budget = RequestBudget(20, clock)
    clock.now = 100
    for _ in range(60):
        budget.take()
    assert clock.now - 100 == pytest.approx(2, abs=0.1)


def test_processes_that_share_a_file_share_the_pace(tmp_path: Path) -> None:
    clock = FakeSharedClock()
    processes = [RequestBudget(clock=clock, path=tmp_path / "pace") for _ in range(4)]
    for _ in range(100):
        for process in processes:
            process.take()
    at_once = 400 - len(clock.gone)
    assert busiest_second([clock.now] * at_once + clock.gone) <= 41, "the cloud takes 50"
    assert max(clock.gone) - clock.now == pytest.approx(19, abs=0.1)
    assert (tmp_path / "pace").stat().st_mode & 0o777 == 0o600


def test_the_limit_that_a_refusal_names_is_kept_by_all(tmp_path: Path) -> None:
    clock = FakeSharedClock()
    budget, other = (RequestBudget(clock=clock, path=tmp_path / "pace") for _ in range(2))
    assert budget.refused(FIVE)
    assert not other.refused(FIVE), "it was reported already"
    for _ in range(10):
        other.take()
    assert len(clock.gone) == 10, "after a refusal nobody goes at once"
    assert min(clock.gone) >= clock.now + 1
    assert busiest_second(clock.gone) <= 2

    clock.now += 700
    assert budget.refused(FIVE), "it is news again"
    clock.now += 4000
    clock.gone.clear()
    for _ in range(20):
        other.take()
    assert max(clock.gone, default=0) <= clock.now + 0.001, "an hour later the usual pace is tried again"


@pytest.mark.parametrize("text", ["", "429 Client Error: Too Many Requests", "Rate limit of 0 requests"])
def test_a_refusal_without_a_number_holds_everybody_back(text: str) -> None:
    clock = FakeSharedClock()
    budget = RequestBudget(clock=clock)
    budget.refused(text)
    budget.take()
    assert clock.gone == [pytest.approx(clock.now + 1.05)]


@pytest.mark.parametrize("left", [b"", b"torn", b"\xff" * 24, b"\x00" * 24])
def test_what_another_boot_or_a_torn_write_left_is_no_reason_to_wait(tmp_path: Path, left: bytes) -> None:
    (tmp_path / "pace").write_bytes(left)
    clock = FakeSharedClock()
    RequestBudget(clock=clock, path=tmp_path / "pace").take()
    assert clock.gone == []

    late = FakeSharedClock()
    late.now = 10**6
    RequestBudget(clock=late, path=tmp_path / "pace").refused(FIVE)
    RequestBudget(clock=clock, path=tmp_path / "pace").take()
    assert clock.gone == []


def test_without_a_file_the_process_keeps_its_own_pace(tmp_path: Path) -> None:
    clock = FakeSharedClock()
    budget = RequestBudget(clock=clock, path=tmp_path / "missing" / "pace")
    for _ in range(40):
        budget.take()
    assert Counter(moment > clock.now for moment in clock.gone) == {True: 20}
