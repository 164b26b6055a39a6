"""Tests when writes count as blocked, and what is named as the cause."""

import threading
from dataclasses import replace

import pytest
from pymysql import OperationalError

from galera_swarm.services.checks.checks_agent.report import Blockage, Compared, Report, metrics, parse_report
from galera_swarm.services.checks.checks_agent.samples import Sample, Session
from galera_swarm.services.checks.checks_agent.writes import WriteCheck, causes

COMMIT = Session(seconds=30, state="Commit", statement="INSERT INTO t VALUES ('secret')")
LOCKED = replace(COMMIT, waits_for_lock=True)
READER = Session(seconds=30, statement="/* report */ (SELECT SLEEP(99))", waits_for_lock=True)


def judged(member, probe="commits", others=None):
    """Judge thirty seconds of samples; `member` gives its fields at a time.

    Return the verdict and the probes.
    """
    probes, never = [], threading.Event()

    def write(sample):
        probes.append(sample.name)
        if probe == "hangs":
            never.wait()
        if probe == "fails":
            raise OperationalError(1114, "The table is full")

    check = WriteCheck(write)
    for at in range(0, 32, 2):
        samples = [Sample(name="a", at=at, **member(at)), Sample(name="b", at=at, **(others or member)(at))]
        found = check.judge({sample.name: sample for sample in samples})
        for thread in threading.enumerate():
            if probe != "hangs" and "_attempt" in thread.name:
                thread.join(0.05)
    never.set()
    return found, probes


@pytest.mark.parametrize(
    "member",
    [
        lambda at: {},
        lambda at: {"sessions": (READER,)},
        lambda at: {"writes": at},
        lambda at: {"position": 100 * at, "queued": 50, "is_paused": True, "sessions": (LOCKED,)},
        lambda at: {"is_synced": False, "queued": 50},
    ],
    ids=[
        "idle",
        "a long read",
        "writes that change nothing",
        "a heavy load that moves",
        "paused by a backup",
    ],
)
def test_a_healthy_cluster_is_not_written_to(member):
    assert judged(member, probe="hangs") == (None, [])


@pytest.mark.parametrize(
    ("member", "probe", "cause"),
    [
        (lambda at: {"sessions": (COMMIT,)}, "commits", None),
        (lambda at: {"sessions": (COMMIT,)}, "hangs", "the cause is not visible"),
        (lambda at: {"is_paused": True, "pauses_others": True}, "hangs", "it is behind"),
        (lambda at: {"writes": at, "rollbacks": at}, "fails", "a test write fails: The table is full"),
        (lambda at: {"sessions": (LOCKED,), "is_synced": False}, "commits", "a statement waits for a lock"),
        (lambda at: {"refuses": "read_only"}, "commits", "every member is read-only"),
        (lambda at: {"refuses": "wsrep_reject_queries"}, "commits", "wsrep_reject_queries is set"),
    ],
)
def test_the_outcome_decides(member, probe, cause):
    found, _ = judged(member, probe)
    assert (found and found.cause[: len(cause or "")]) == cause


def test_no_probe_passes_for_progress_while_writes_wait_for_locks():
    found, probes = judged(lambda at: {"sessions": (LOCKED,)})
    assert (found.members, probes) == (["a", "b"], [])


@pytest.mark.parametrize(("read_only_from", "seconds"), [(99, None), (30, None), (16, None), (14, 16)])
def test_only_the_time_without_any_writer_counts(read_only_from, seconds):
    found, _ = judged(
        lambda at: {"refuses": "read_only"},
        others=lambda at: {"refuses": "read_only" * (at >= read_only_from)},
    )
    assert (found and found.seconds) == seconds


@pytest.mark.parametrize(("size", "commits", "is_blocked"), [(3, 1, False), (3, 0, True), (2, 1, True)])
def test_the_writer_may_be_a_member_that_cannot_be_read(size, commits, is_blocked):
    found, _ = judged(lambda at: {"refuses": "read_only", "cluster_size": size, "position": commits * at})
    assert bool(found) == is_blocked


@pytest.mark.parametrize(
    ("names", "expected"),
    [("ab", ("b", "a test write fails: full", "")), ("a", ("a", "read_only is set", ""))],
)
def test_read_only_is_no_cause_beside_a_writer(names, expected):
    samples = {name: Sample(name=name, refuses="read_only" * (name == "a")) for name in names}
    assert next(causes(samples, {"b": "full"})) == expected


@pytest.mark.parametrize(
    ("statement", "shown"),
    [
        ("/* a 'b' */ ALTER USER x IDENTIFIED BY 'hush'", "ALTER USER x IDENTIFIED BY ..."),
        ("/*!40000 ALTER TABLE t\n DISABLE KEYS", "ALTER TABLE t DISABLE KEYS"),
        ("UPDATE t SET card = 4111111111111111", "UPDATE t SET card = ..."),
        ("UPDATE t SET k = 0xCAFE", "UPDATE t SET k = ..."),
    ],
)
def test_no_value_is_shown(statement, shown):
    applier = Session(is_applier=True, seconds=20, statement=statement)
    assert next(causes({"a": Sample(name="a", sessions=(applier,))}, {}))[2] == shown


def test_a_report_of_a_later_release_is_read_and_labels_stay_text():
    blockage = Blockage(members=["a"], seconds=30, cause="c", statement='DROP `a"\\\n\x1b`')
    report = Report(
        time=9e9, size=3, blockage=blockage, rows=Compared(time=9e9, whole=1, differences={"t": ["a"]})
    )
    assert parse_report(report.as_json().replace('"time"', '"later": 1, "time"')) == report
    lines = list(metrics(report))
    assert (
        lines[0] == r'galera_swarm_writes_blocked_seconds{member="a",cause="c",statement="DROP `a\"\\`"} 30'
    )
    assert 'galera_swarm_check_overdue{what="rows"} 1' in lines
