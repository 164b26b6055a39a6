"""Tests how a source that has lost transactions is noticed when the replica starts."""

from contextlib import suppress
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.replication.replication_agent import continuity, upkeep
from galera_swarm.services.replication.replication_agent.errors import SqlError, StopError
from galera_swarm.services.replication.replication_agent.position import Position
from tests.unit.services.replication.fake_source import KNOWN, FakeSource


def resume(monkeypatch: pytest.MonkeyPatch, source: FakeSource, applied: Position) -> object:
    """Return the log file that is stored for the next connection."""
    monkeypatch.setattr(continuity, "log_events", FakeSource.log_events)
    monkeypatch.setattr(upkeep, "_exact_position", lambda *_: applied)
    state = MagicMock(stored={"log": KNOWN}, position=applied)
    assert upkeep.resume_point(MagicMock(), source, MagicMock(), state) == applied
    return state.set.call_args.kwargs["log"]


@pytest.mark.parametrize(
    "applied",
    [
        pytest.param(Position(gtids="0-1-1535"), id="MariaDB"),
        pytest.param(Position(), id="MariaDB before its first transaction"),
        pytest.param(Position(file="log.000002", offset=900), id="MySQL"),
    ],
)
def test_a_reset_at_any_moment_is_named_then_or_at_the_next_start(
    monkeypatch: pytest.MonkeyPatch, applied: Position
) -> None:
    def start_twice(source: FakeSource) -> None:
        with suppress(SqlError):  # the agent tries again
            assert resume(monkeypatch, source, applied) == KNOWN
        resume(monkeypatch, source, applied)

    intact = FakeSource("log.000002", 200, applied)
    assert resume(monkeypatch, intact, applied) == KNOWN
    for moment in range(intact.requests):
        with pytest.raises(StopError, match="has been reset"):
            start_twice(FakeSource("log.000002", 200, applied, reset_at=moment))


@pytest.mark.parametrize(
    ("file", "begun", "end", "found"),
    [
        pytest.param("log.000002", 200, "0-1-7", "0-1-7", id="it is behind"),
        pytest.param("log.000003", 300, "0-1-20", "zero", id="it has reused the numbers since a restart"),
    ],
)
def test_a_loss_without_a_reset_names_the_position(
    monkeypatch: pytest.MonkeyPatch, file: str, begun: int, end: str, found: str
) -> None:
    with pytest.raises(StopError, match=f"went back to position {found},"):
        resume(monkeypatch, FakeSource(file, begun, Position(gtids=end)), Position(gtids="0-1-10"))
