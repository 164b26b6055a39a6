"""The restart of a running server that does not answer SQL."""

from signal import SIGKILL, SIGTERM

import pytest

from galera_swarm.services.supervisor.sql import SqlError
from galera_swarm.services.supervisor.watchdog import Watchdog
from tests.unit.services.supervisor.fakes import (
    LOST,
    PID,
    FakeMember,
    FakePeers,
    notified,
)

WITHOUT_US, WITH_US = (f"member=m1 phase=primary view={view}" for view in ("m1,m3", "m1,m2,m3"))
PARKED = "member=m1 phase=parked view=m1,m3"
#: Checks for more than a minute, and once more after ten.
LONG = (0, 20, 40, 60, 80, 800)


class FakeSilence:
    def __init__(self, root, peer=WITHOUT_US, **notes):
        self.member = FakeMember(root, **notes)
        self.peers, self.error, self.signals = FakePeers(peer), LOST, self.member.signals
        self.watchdog = Watchdog(
            state=self.member.state,
            ping=self._ping,
            peers=self.peers,
            clock=self.member.clock,
            sleep=lambda _: None,
        )

    def _ping(self):
        if self.error:
            raise self.error

    def is_restarted(self, *seconds):
        for self.member.clock.now in seconds:
            self.watchdog.turn()
        return bool(self.signals)


@pytest.mark.parametrize("error", [None, *(SqlError(code, "No") for code in (1045, 1040, 1820))])
def test_any_error_from_the_server_counts_as_an_answer(tmp_path, error):
    server = FakeSilence(tmp_path)
    server.error = error
    assert not server.is_restarted(*LONG)


@pytest.mark.parametrize("code", [2003, 2006, 2013])
def test_an_evicted_server_is_restarted_after_a_minute_without_an_answer(tmp_path, code):
    server = FakeSilence(tmp_path)
    server.error = SqlError(code, "Silent")
    assert not server.is_restarted(0, 20)
    server.member.note(notified=notified("connected no"))
    assert not server.is_restarted(59)
    assert server.is_restarted(60, 65)
    assert (server.signals, server.member.state.steps_down) == (
        [(PID, SIGTERM), (PID, SIGKILL)],
        True,
    )
    assert "has not answered SQL for 60 s (" in server.member.state.reason


@pytest.mark.parametrize("peer", [WITH_US, PARKED, ""])
def test_a_server_that_is_still_in_the_view_has_ten_minutes(tmp_path, peer):
    server = FakeSilence(tmp_path, peer)
    assert not server.is_restarted(0, 60, 599)
    assert server.is_restarted(600)


@pytest.mark.parametrize("notes", [{"activity": "stopping"}, {"steps_down": True}])
def test_a_stopping_server_is_left_alone(tmp_path, notes):
    assert not FakeSilence(tmp_path, **notes).is_restarted(*LONG)


def test_a_server_that_was_never_primary_may_still_be_receiving_data(tmp_path):
    server = FakeSilence(tmp_path, notified=notified("joiner yes"), was_primary=False)
    assert not server.is_restarted(*LONG)


@pytest.mark.parametrize("between", ["an answer", "a restart", "a stop"])
def test_the_minute_begins_again(tmp_path, between):
    server = FakeSilence(tmp_path)
    server.is_restarted(0, 20)
    if between == "an answer":
        server.error = None
    else:
        server.member.note(**{"epoch": "next"} if between == "a restart" else {"activity": "stopping"})
    server.is_restarted(40)
    server.member.note(activity="joining")
    server.error = LOST
    assert not server.is_restarted(60, 80, 99)


def test_the_next_server_is_not_signalled_in_place_of_the_silent_one(tmp_path):
    server = FakeSilence(tmp_path)
    server.peers.meanwhile = lambda: server.member.note(epoch="next")
    assert not server.is_restarted(0, 60)
