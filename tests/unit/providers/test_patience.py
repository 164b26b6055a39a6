"""A wait counts from the last sign of progress."""

import itertools

import pytest

from providers import patience as patience_module
from providers.patience import LONGEST_PAUSE_SECONDS, NotYet, Patience, size_text
from tests.unit.providers.galera.fake_server import FakeClock


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    fake = FakeClock()
    monkeypatch.setattr(patience_module, "time", fake.module())
    return fake


def test_it_times_out_without_progress(clock: FakeClock) -> None:
    turns = sum(1 for _ in Patience(60.0).pauses())
    assert 60.0 < clock.now < 60.0 + 2 * LONGEST_PAUSE_SECONDS
    assert turns > 30


def test_it_polls_quickly_at_first(clock: FakeClock) -> None:
    pauses = Patience(60.0).pauses()
    for _ in range(4):
        next(pauses)
    assert clock.now < 1.2


def test_it_continues_while_there_is_progress(clock: FakeClock) -> None:
    patience = Patience(60.0)
    clock.on_sleep = lambda: patience.track("kilobytes", min(int(clock.now), 500)) and None
    for _ in patience.pauses():
        pass
    assert 560.0 < clock.now < 570.0


def test_the_first_value_is_no_progress(clock: FakeClock) -> None:
    patience = Patience(10.0)
    assert not patience.track("state", "Joiner")
    assert not patience.track("state", "Joiner")
    assert patience.track("state", "Synced")


def test_a_report_is_due_every_ten_seconds(clock: FakeClock, capsys: pytest.CaptureFixture[str]) -> None:
    patience = Patience(60.0)
    for _ in patience.pauses():
        if patience.is_time_to_report():
            patience.report("galera-2", "receives an SST")
    lines = capsys.readouterr().err.splitlines()
    assert len(lines) == 5
    assert lines[0].startswith("galera-2: receives an SST (1")


def test_it_retries_after_a_transient_error(clock: FakeClock) -> None:
    seen = iter([NotYet("starts"), OSError("broke off"), 7])
    let_go: list[float] = []

    def poll() -> int | NotYet:
        outcome = next(seen)
        if isinstance(outcome, OSError):
            raise outcome
        return outcome

    found = Patience(60.0).until(
        poll, who="galera-2", gives_up=int, passing=(OSError,), let_go=lambda: let_go.append(clock.now)
    )
    assert (found, len(let_go)) == (7, 1)


def test_any_other_error_ends_the_wait(clock: FakeClock) -> None:
    def poll() -> int | NotYet:
        raise ValueError

    with pytest.raises(ValueError):  # noqa: PT011
        Patience(60.0).until(poll, who="galera-2", gives_up=int, passing=(OSError,))
    assert clock.now < 1.0


@pytest.mark.parametrize(("by_reason", "ends", "last"), [(False, 60.0, "step 1"), (True, 160.0, "step 2")])
def test_a_new_reason_is_progress_only_with_by_reason(
    clock: FakeClock, by_reason: bool, ends: float, last: str
) -> None:
    def poll() -> str | NotYet:
        return NotYet(f"step {min(int(clock.now / 50), 2)}")

    assert Patience(60.0).until(poll, who="galera-2", gives_up=str, by_reason=by_reason) == last
    assert ends < clock.now < ends + 3 * LONGEST_PAUSE_SECONDS


def test_progress_lines_show_the_reason(clock: FakeClock, capsys: pytest.CaptureFixture[str]) -> None:
    Patience(15.0).until(lambda: NotYet("no leader"), who="etcd-2", gives_up=str, describe="waits: {}".format)
    assert capsys.readouterr().err.startswith("etcd-2: waits: no leader (1")


@pytest.mark.parametrize(
    ("kilobytes", "text"), [(0, "0 MiB"), (12 * 1024, "12 MiB"), (1536 * 1024, "1.5 GiB")]
)
def test_sizes(kilobytes: int, text: str) -> None:
    assert size_text(kilobytes) == text


def test_reasons_that_come_again_are_no_progress(clock: FakeClock) -> None:
    """A server that only answers intermittently is not making progress."""
    reasons = itertools.cycle(("no answer", "not yet whole"))
    patience = Patience(60.0)
    given_up = patience.until(
        lambda: NotYet(next(reasons)), who="it", describe=str, gives_up=str, passing=(), by_reason=True
    )
    assert given_up in ("no answer", "not yet whole")
    assert clock.now < 120


def test_a_report_that_fails_ends_no_wait(clock: FakeClock) -> None:
    def describe(_reason: str) -> str:
        raise TimeoutError

    patience = Patience(60.0)
    ended = patience.until(
        lambda: NotYet("not yet") if clock.now < 50 else "there",
        who="it",
        describe=describe,
        gives_up=str,
        passing=(TimeoutError,),
    )
    assert ended == "there"
