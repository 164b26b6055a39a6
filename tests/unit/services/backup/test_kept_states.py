"""Tests which copies of the stack's state stay in the repository."""

import io
import json
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.backup.backup_agent.state_copy import keep_state


@pytest.mark.parametrize(
    ("plain", "sealed", "forgotten"), [(0, 18, 0), (0, 19, 10), (3, 0, 3)], ids=["few", "many", "from 0.7.0"]
)
def test_old_copies_go_in_batches_and_unsealed_ones_at_once(
    monkeypatch: pytest.MonkeyPatch, plain: int, sealed: int, forgotten: int
) -> None:
    tags = [["state"]] * plain + [["state", "sealed"]] * sealed
    agent = MagicMock()
    agent.repository.save_text = lambda _name, _text, given: tags.append(given)
    agent.repository.read = lambda *_, **__: json.dumps(
        [{"id": str(n), "time": f"2027-01-01T00:{n:02}:00Z", "tags": own} for n, own in enumerate(tags)]
    )
    monkeypatch.setattr("sys.stdin", io.StringIO("{}"))
    keep_state(agent)
    calls = [call.args for call in agent.repository.exclusively.call_args_list]
    assert calls == [("forget", *map(str, range(forgotten)))] * bool(forgotten)
