"""A member that can start no process."""

import threading
from unittest.mock import Mock

from galera_swarm.services.supervisor.lifecycle.resources import ResourceGuard
from tests.unit.services.supervisor.fakes import FakeMember


def test_only_a_lasting_shortage_restarts_the_server(tmp_path, monkeypatch):
    """A turn is a second."""
    state, fake_process, restarted = FakeMember(tmp_path).state, Mock(), []
    state.log.touch()
    guard, start = ResourceGuard(state, fake_process, Mock(), str(tmp_path)), threading.Thread.start
    refuse = Mock(side_effect=RuntimeError)
    for outcome, seconds in ((refuse, 28), (start, 2), (refuse, 28), (refuse, 5)):
        monkeypatch.setattr(threading.Thread, "start", outcome)
        for _ in range(seconds):
            guard.turn()
        restarted.append(fake_process.shut_down.called)
    assert restarted == [False, False, False, True]
    assert "ran out of processes" in state.incident
