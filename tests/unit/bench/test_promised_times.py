"""The benchmarks measure every RTO that the manual promises, and fail when it is exceeded."""

from pathlib import Path

import pytest

from bench.database.failover import FAILURES
from bench.promised_times import PAGE, check_rto, promised_times
from bench.stage import Stage
from tests.e2e.stack import Stack


def test_each_promised_time_has_exactly_one_measurement() -> None:
    promised = promised_times(PAGE.read_text())
    measured = [[words for words in FAILURES if words in failure] for failure in promised]
    assert sorted(measured) == sorted([words] for words in FAILURES)


@pytest.mark.parametrize(
    ("seconds", "failures"),
    [(45.0, []), (45.1, ['the RTO of "All members crash" is 45 s, but it took 45.1 s'])],
)
def test_an_exceeded_time_fails_the_run(seconds: float, failures: list[str]) -> None:
    stage = Stage(Stack(name="none", config_file=Path()))
    check_rto(stage, "rto", "All members crash", seconds)
    assert stage.failures == failures
