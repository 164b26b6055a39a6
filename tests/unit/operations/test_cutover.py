"""Tests what the replication commands find out before they act or report, with fake agents and members."""

from unittest.mock import MagicMock

import pytest

from operations.errors import OperationError
from operations.replication import cutover
from operations.replication.agents import Agents
from providers.replication import AgentReport
from services.replication.replication_agent.report import Report


def test_an_agent_of_an_earlier_release_needs_a_deployment() -> None:
    current = AgentReport(server="db-1", state="following", protocol=Report(state="following").protocol)
    assert Agents.required(MagicMock(holder=lambda: current)) == current
    with pytest.raises(OperationError, match="run `galera-swarm up` first"):
        Agents.required(MagicMock(holder=lambda: AgentReport(server="db-1", state="following")))


@pytest.mark.parametrize("facts", [{}, {"read_only": "yes"}])
@pytest.mark.parametrize(("last", "is_open"), [("0", True), ("OFF", True), ("1", False), ("", False)])
def test_opening_a_cluster_is_read_back_from_each_member(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    facts: dict[str, str],
    last: str,
    *,
    is_open: bool,
) -> None:
    members = [MagicMock(read_only=value) for value in ("0", last)]
    monkeypatch.setattr(cutover, "members_of", lambda _: members)
    monkeypatch.setattr(cutover, "query_all", lambda _: [MagicMock(serves=True, facts=facts)] * 2)
    monkeypatch.setattr(cutover, "_run", lambda member, _: MagicMock(ok=True, stdout=f"{member.read_only}\n"))
    monkeypatch.setattr(cutover, "_OPEN_SECONDS", 0)
    if is_open:
        assert cutover._make_writable(MagicMock(), lambda _: True) == 0
    else:
        with pytest.raises(OperationError, match="has not confirmed"):
            cutover._make_writable(MagicMock(), lambda _: True)
    assert ("accepts writes" in capsys.readouterr().out) == is_open
