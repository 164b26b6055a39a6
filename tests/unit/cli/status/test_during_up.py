"""Tests what `up` says about writes while it runs."""

import pytest

from galera_swarm.cli.client.members import Answer
from galera_swarm.cli.status import during_up
from galera_swarm.services.checks.checks_agent.report import Blockage, Report
from tests.unit.cli.status.fake_stack import outputs

SERVING = Answer(facts={"wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced"})


@pytest.mark.parametrize(
    ("size", "cause", "is_reported"),
    [(3, "every member is read-only", True), (1, "read_only is set", True), (3, "read_only is set", False)],
)
def test_a_handover_under_an_earlier_agent_is_no_outage(monkeypatch, size, cause, is_reported) -> None:
    report = Report(size=size, blockage=Blockage(members=["galera-1"], seconds=16, cause=cause))
    monkeypatch.setattr(during_up, "_ask", lambda *_: ([SERVING], report))
    lines = list(during_up.news(outputs(), iter([True, False]).__next__))
    assert lines == [f"The database does NOT accept writes: {cause}"] * is_reported
