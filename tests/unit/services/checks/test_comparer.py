"""Comparisons that keep failing back off, and are reported."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from galera_swarm.cli.status import checks
from galera_swarm.services.checks.checks_agent import comparer
from galera_swarm.services.checks.checks_agent.barrier import BarrierError
from galera_swarm.services.checks.checks_agent.report import Compared, Report, metrics
from galera_swarm.services.checks.checks_agent.samples import Sample
from tests.unit.services.checks.fakes import FakeMember, name

SAMPLES = {member: Sample(name=member, address=member, cluster_size=2) for member in "ab"}


class FakeCluster:
    """Members, their login and their clock."""

    def __init__(self):
        self.members = {member: FakeMember([1, 2]) for member in SAMPLES}
        self.now, self.barrier = 1.0, Mock()

    def connect(self, address, _seconds):
        return self.members[address]

    def attempt(self, agent):
        """Runs the agent until it next opens snapshots, and returns the seconds that passed."""
        begun, calls = self.now, self.barrier.call_count
        while self.barrier.call_count == calls:
            self.now += agent.turn(SAMPLES)
            assert self.now < begun + 3600
        return self.now - begun


@pytest.fixture
def cluster(monkeypatch):
    made = FakeCluster()
    monkeypatch.setattr(comparer, "time", SimpleNamespace(monotonic=lambda: made.now))
    monkeypatch.setattr(comparer, "open_snapshots", made.barrier)
    return made


def alerts(agent):
    lines = metrics(Report(size=2, rows=agent.rows, failures=agent.failures))
    return [line.split('"')[1] for line in lines if "overdue" in line and line.endswith(" 1")]


def assert_the_third_failure_alerts(cluster, agent, alert):
    seconds, fired = zip(*((cluster.attempt(agent), alerts(agent)) for _ in range(5)), strict=True)
    assert fired == ([], [], [alert], [alert], [alert])
    assert seconds[2] < seconds[3] < seconds[4]


def assert_a_success_ends_the_alert(cluster, agent):
    cluster.barrier.side_effect, cluster.members["b"].locked = None, ()
    cluster.attempt(agent)
    assert (alerts(agent), agent.failure, bool(agent.rows.whole)) == ([], "", True)


def test_a_failing_barrier_alerts_from_the_third_attempt_until_one_succeeds(cluster):
    cluster.barrier.side_effect, cluster.members["b"].locked = BarrierError("late"), (2,)
    agent = comparer.Comparer(cluster)
    assert_the_third_failure_alerts(cluster, agent, "members")
    assert agent.failure == "late"
    assert_a_success_ends_the_alert(cluster, agent)


def test_a_locked_table_alerts_from_the_third_attempt_until_one_succeeds(cluster):
    cluster.barrier.side_effect, cluster.members["b"].locked = None, (2,)
    agent = comparer.Comparer(cluster)
    assert_the_third_failure_alerts(cluster, agent, "rows")
    assert name(2) in agent.rows.skipped
    assert_a_success_ends_the_alert(cluster, agent)


def test_a_restart_does_not_postpone_an_overdue_first_pass(cluster):
    cluster.members["b"].locked = (2,)
    cluster.attempt(first := comparer.Comparer(cluster))
    cluster.attempt(second := comparer.Comparer(cluster))
    assert second.rows.first == first.rows.first
    later = first.rows.first + 8 * 86400
    report = Report(size=2, time=later, started=later, rows=second.rows)
    assert report.overdue == ["rows"]
    assert "schedule `galera-swarm check-consistency`" in "".join(map(str, checks.paragraphs(report)))


def test_an_agent_that_keeps_dying_waits_longer_and_is_reported(cluster):
    def start():
        agent = comparer.Comparer(cluster)
        agent.watch(SAMPLES)
        return agent

    cluster.barrier.side_effect, seen = MemoryError, []
    for _ in range(4):
        agent, begun = start(), cluster.now
        with pytest.raises(MemoryError):
            cluster.attempt(agent)
        seen.append((agent.has_died, alerts(agent), cluster.now - begun))
    assert seen == [*[(False, [], 0)] * 3, (True, ["members"], 60)]
    cluster.barrier.side_effect = None
    cluster.attempt(agent := start())
    assert (agent.has_died, agent.failure, alerts(agent), start().has_died) == (False, "", [], False)


@pytest.mark.parametrize(("tables", "least", "most"), [(2, 0, 120), (15_000, 1200, 1210)])
def test_only_a_large_schema_earns_a_long_rest(cluster, monkeypatch, tables, least, most):
    cluster.members = {member: FakeMember(range(tables)) for member in SAMPLES}
    compare, times = comparer.SchemaCheck.compare, []

    def behind_an_alter(check, members):
        times.append(cluster.now)
        cluster.now += 300
        return compare(check, members)

    monkeypatch.setattr(comparer.SchemaCheck, "compare", behind_an_alter)
    monkeypatch.setattr(comparer.RowCheck, "plan", lambda *_: False)
    agent = comparer.Comparer(cluster)
    while len(times) < 2:
        rest = agent.turn(SAMPLES)
        cluster.now += rest
    assert least <= times[1] - times[0] - 300 <= most


def test_a_table_that_ddl_touches_is_read_at_once_although_the_agent_rests(cluster, monkeypatch):
    read = comparer.RowCheck.read

    def for_two_seconds(*arguments, **options):
        cluster.now += 2
        read(*arguments, **options)

    monkeypatch.setattr(comparer.RowCheck, "read", for_two_seconds)
    cluster.attempt(agent := comparer.Comparer(cluster))
    for member in cluster.members.values():
        member.altered, member.read = (2,), []
    marked, altered = ({n: replace(s, ddl=ddl, at=cluster.now) for n, s in SAMPLES.items()} for ddl in (1, 2))
    assert (agent.has_unseen_ddl(marked), agent.has_unseen_ddl(altered)) == (False, True)
    agent.turn(altered)
    assert (cluster.members["b"].read, agent.rows.is_outdated) == ([2], False)


def test_status_does_not_call_rows_equal_by_a_comparison_from_before_the_last_ddl():
    rows = Compared(time=5, whole=5, members=["a", "b"], is_outdated=True)
    report = Report(size=2, rows=rows)
    assert list(checks.paragraphs(report)) == ["Rows have not been compared since the last DDL."]
    assert checks.checks_json(report)["rowsEqual"] is None
