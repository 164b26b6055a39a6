"""Tests where a member resumes, and when a lag counts as growing."""

import pytest

from galera_swarm.services.replication.replication_agent.gtids import (
    as_logged_by_member,
    has_reached,
    resume_gtids,
)
from galera_swarm.services.replication.replication_agent.replica import filters
from galera_swarm.services.replication.replication_agent.report import LagTrend

NOTHING = {"checkpoint": "0-1-10", "logged": "", "recorded": "", "stale": "", "own": [8, 9]}


@pytest.mark.parametrize(
    ("known", "expected"),
    [
        pytest.param({}, "0-1-10", id="right after the copy"),
        pytest.param({"logged": "0-1-12,8-8-99", "recorded": "0-1-11"}, "0-1-12", id="DDL came last"),
        pytest.param({"logged": "8-8-99", "recorded": "0-1-12"}, "0-1-12", id="after an SST"),
        pytest.param({"logged": "0-1-7"}, "0-1-10", id="later transactions were filtered out"),
        pytest.param({"logged": "0-2-11,5-2-1"}, "0-2-11,5-2-1", id="another server and a new domain"),
        pytest.param({"logged": "0-1-500,3-1-4", "stale": "0-1-500,3-1-4"}, "0-1-10", id="an earlier source"),
        pytest.param({"logged": "0-1-11", "stale": "0-1-500"}, "0-1-11", id="written since that source"),
        pytest.param(
            {"checkpoint": "1-1-3,8-8-40", "logged": "8-8-99"}, "1-1-3,8-8-40", id="after a handover"
        ),
        pytest.param({"recorded": "0-1-500", "stale": "0-1-500"}, "0-1-10", id="brought back by a restore"),
        pytest.param(
            {"logged": "0-1-41", "stale": "0-1-41,0-1-40"}, "0-1-10", id="the cluster's former domain"
        ),
        pytest.param({"checkpoint": ""}, "", id="a source without transactions"),
    ],
)
def test_the_position_to_resume_from(known: dict[str, str], expected: str) -> None:
    assert resume_gtids(**NOTHING | known) == expected


@pytest.mark.parametrize(
    ("applied", "target", "expected"),
    [
        ("0-1-10", "0-1-9", True),
        ("0-1-9", "0-1-10", False),
        ("0-1-9", "0-1-9,5-1-1", False),
        ("", "2-1-7", True),
    ],
)
def test_a_target_is_reached_in_every_domain_that_counts(applied: str, target: str, expected: bool) -> None:
    assert has_reached(applied, target, ignored=[2]) is expected


@pytest.mark.parametrize(
    ("position", "state", "is_replicating", "expected"),
    [
        pytest.param("7-1-5", "7-1-9", False, "7-1-5", id="alike"),
        pytest.param("7-7-5", "7-1-9,7-7-20", False, "7-1-5", id="it took the new id later"),
        pytest.param("7-1-12", "7-1-9,7-7-20", False, "7-7-12", id="it took the new id earlier"),
        pytest.param("7-1-30", "7-7-20", False, "7-1-30", id="it is behind"),
        pytest.param("", "7-1-9", False, "", id="nothing of its own domain yet"),
        pytest.param("7-1-5", "0-1-99,7-1-9", False, "0-1-99,7-1-5", id="a domain that an SST forgot"),
        pytest.param("7-1-5", "0-1-99,7-1-9", True, "7-1-5", id="a domain that may be new"),
        pytest.param("0-1-3,7-1-5", "0-1-2,7-1-9", True, "0-1-2,7-1-5", id="it left a domain earlier"),
        pytest.param("0-1-1", "0-1-3,7-1-9", False, "0-1-1", id="the former domain is still to be applied"),
        pytest.param("0-1-3,7-1-5", "0-1-99,7-1-9", False, "0-1-3,7-1-5", id="its source uses that domain"),
    ],
)
def test_a_position_for_another_member_of_a_source(
    position: str, state: str, is_replicating: bool, expected: str
) -> None:
    given = {"last": state, "state": state, "domain": 7, "former": ["0-1-2", "0-1-3"]}
    assert as_logged_by_member(position, **given, is_replicating=is_replicating) == expected


def test_a_database_name_is_no_pattern() -> None:
    assert filters(["my_shop", "100%"])[0] == r"my\_shop.%,100\%.%"


@pytest.mark.parametrize(
    ("lags", "expected"),
    [
        (range(29), False),
        (range(40), True),
        (range(900, 860, -1), False),
        ([45] * 20, True),
        ([900] * 5, False),
    ],
)
def test_lag_by_one_sample_each_second(lags: list[int], expected: bool) -> None:
    trend = LagTrend()
    assert [trend.is_growing(second, lag) for second, lag in enumerate(lags)][-1] is expected
