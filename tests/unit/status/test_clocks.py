"""Clocks are compared on every stack, with or without backups."""

import time
from dataclasses import replace
from unittest.mock import Mock

import pytest

from providers.ssh import Completed
from status.clocks import Clock, common_offset, read_clock
from status.report import Report
from tests.unit.status.test_faults import WELL
from tests.unit.status.test_whole_screen import outputs

DAY = 86400


def measured(ahead: int) -> Clock | None:
    answer = Completed(exit_status=0, stdout=f"{time.time() + ahead:.0f}\n", stderr="")
    return read_clock(Mock(run=Mock(return_value=answer)), "db", 1)


@pytest.mark.parametrize(
    ("offsets", "problems", "warns"),
    [
        ((0, 20, -20), [], False),
        ((0, 45, -45), ["clocks"], False),
        ((0, 0, DAY), ["clocks"], False),
        ((-365 * DAY, 0), ["clocks"], False),
        ((DAY, DAY, DAY), [], True),
        ((-DAY,), [], True),
    ],
)
def test_skew_among_servers_fails_and_skew_to_this_machine_warns(
    offsets: tuple[int, ...], problems: list[str], warns: bool
) -> None:
    clocks = tuple(filter(None, map(measured, offsets)))
    assert Report(stack="dev", outputs=outputs(), now=replace(WELL, clocks=clocks)).problems == problems
    assert any(common_offset(clocks)) == warns
