"""The cause that a cutover reports after a timeout, with a fake source."""

import time
from itertools import count
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.replication.replication_agent import cutover
from galera_swarm.services.replication.replication_agent.errors import ReplicationError


@pytest.mark.parametrize(
    ("seconds_left", "cause"),
    [(0, "took too long to become read-only"), (2, "still being written to")],
)
def test_a_timeout_names_its_cause(monkeypatch: pytest.MonkeyPatch, seconds_left: float, cause: str) -> None:
    positions = count()
    monkeypatch.setattr(cutover, "current_position", lambda _: next(positions))
    monkeypatch.setattr(cutover, "_reach", lambda *_: None)
    with pytest.raises(ReplicationError, match=cause):
        cutover._drain(MagicMock(), MagicMock(), MagicMock(), time.monotonic() + seconds_left)
