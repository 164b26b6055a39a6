"""When a cutover gives up on its source's last position, with a fake source."""

import time
from itertools import count
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.replication.replication_agent import continuity, cutover
from galera_swarm.services.replication.replication_agent.errors import ReplicationError
from galera_swarm.services.replication.replication_agent.position import Position
from tests.unit.services.replication.fake_source import KNOWN, FakeSource


@pytest.mark.parametrize(
    ("seconds_left", "cause"),
    [(0, "took too long to become read-only"), (2, "still being written to")],
)
def test_a_timeout_names_its_cause(monkeypatch: pytest.MonkeyPatch, seconds_left: float, cause: str) -> None:
    positions = count()
    monkeypatch.setattr(cutover, "current_position", lambda _: next(positions))
    monkeypatch.setattr(cutover, "_reach", lambda *_: None)
    with pytest.raises(ReplicationError, match=cause):
        cutover._drain(MagicMock(), MagicMock(), MagicMock(), MagicMock(), time.monotonic() + seconds_left)


def test_a_position_from_after_a_reset_is_not_the_sources_last(monkeypatch: pytest.MonkeyPatch) -> None:
    """The replica is at 0-1-1535, and so counts as past the three transactions that followed the reset."""
    monkeypatch.setattr(continuity, "log_events", FakeSource.log_events)
    monkeypatch.setattr(cutover, "require_fenced", lambda *_: None)
    monkeypatch.setattr(cutover, "is_stack", lambda _: False)

    def drain(source: FakeSource) -> Position:
        config, state = MagicMock(), MagicMock(stored={"log": KNOWN})
        config.source.connect.return_value.__enter__.return_value = source
        return cutover._drain(config, MagicMock(), state, MagicMock(), time.monotonic() + 60)

    assert drain(FakeSource("log.000002", 200, Position(gtids="0-1-1535"))).gtids == "0-1-1535"
    with pytest.raises(ReplicationError, match="has been reset"):
        drain(FakeSource("log.000001", 300, Position(gtids="0-1-3")))
