"""The member's own metrics."""

import time

import pytest

from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.findings import BlockingDdl
from galera_swarm.services.supervisor.metrics import metrics
from galera_swarm.services.supervisor.transfers.failures import count_failure
from tests.unit.services.supervisor.fakes import fake_state

USUAL = ['galera_swarm_sst_failures{instance="m2"} 0', 'galera_swarm_clock_seconds{instance="m2"} 1000']


@pytest.fixture
def state(tmp_path, monkeypatch):
    monkeypatch.setattr(time, "time", lambda: 1000.5)
    return fake_state(tmp_path)


def unusual(state, ddl=None):
    return [
        line.removeprefix("galera_swarm_")
        for line in metrics(state, lambda: ddl).split("\n")
        if line not in USUAL
    ]


def test_a_healthy_member_reports_its_clock_and_no_failures(state):
    assert metrics(state, lambda: None).split("\n") == USUAL


def test_failed_transfers_are_counted(state):
    for now in (1, 2):
        count_failure(state.volume, now)
    assert unusual(state) == ['sst_failures{instance="m2"} 2']


@pytest.mark.parametrize(
    ("is_receiving", "worked", "is_working"), [(True, 940, True), (True, 939, False), (False, 1000, False)]
)
def test_an_sst_is_working_for_a_minute_after_its_last_progress(state, is_receiving, worked, is_working):
    if is_receiving:
        (state.volume.data / "sst_in_progress").touch()
    state.worked = worked
    assert unusual(state) == ['sst_working{instance="m2"} 1'] * is_working


def test_a_lost_vote_is_reported_until_it_is_acknowledged(state):
    kept = KeptData(state.volume)
    kept.record_event("u:7", statement='DROP TABLE `a"b\\`')
    assert unusual(state) == [
        'voted_out_seconds{instance="m2",position="u:7",votes="-",statement="DROP TABLE `a\\"b\\\\`"} 1000'
    ]
    kept.acknowledge([1000], deletes_data=False)
    assert unusual(state) == []


def test_a_statement_that_is_not_utf_8_does_not_fail_the_scrape(state):
    KeptData(state.volume).record_event("u:7")
    (state.volume.keep / "voted-out/1000/event").write_bytes(b"u:7\t-\tDROP TABLE a\xff\n")
    assert b'statement="DROP TABLE a' in metrics(state, lambda: None).encode()


def test_blocking_ddl_is_reported_with_its_duration(state):
    assert unusual(state, BlockingDdl(40, "ALTER TABLE t FORCE")) == [
        'blocking_ddl_seconds{instance="m2",statement="ALTER TABLE t FORCE"} 40'
    ]


@pytest.mark.parametrize(("account", "label"), [("shop", "shop"), ('a"b\\', 'a\\"b\\\\')])
def test_a_shortage_of_memory_is_reported_with_its_age(state, account, label):
    state.ended_for_memory = 970, account
    assert unusual(state) == [f'memory_short_age_seconds{{instance="m2",account="{label}"}} 30']
