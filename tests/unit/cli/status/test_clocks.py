"""Clocks are compared on every stack, with or without backups."""

import time
from dataclasses import replace

import pytest

from galera_swarm.cli.client.server_clocks import Clock, common_offset
from galera_swarm.cli.client.server_survey import parse_survey
from galera_swarm.cli.status.report import Report
from tests.unit.cli.status.fake_stack import WELL, outputs

DAY = 86400


def measured(ahead: int) -> Clock:
    return Clock("db", parse_survey(f"time={time.time() + ahead:.0f}\n").ahead)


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
    clocks = tuple(map(measured, offsets))
    assert Report(stack="dev", outputs=outputs(), now=replace(WELL, clocks=clocks)).problems == problems
    assert any(common_offset(clocks)) == warns
