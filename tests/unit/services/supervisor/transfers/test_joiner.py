"""When a joiner starts over."""

from itertools import cycle
from signal import SIGKILL

import pytest

from galera_swarm.services.supervisor.sql import SqlError
from galera_swarm.services.supervisor.transfers.joiner import JoinWatch, report_sst
from providers.galera.reports import parse_report
from tests.unit.services.supervisor.fakes import (
    PID,
    FakeMember,
    FakePeers,
    FakeSession,
    fill_directory,
    notified,
)

PRIMARY, PARKED = (f"member=galera-2 epoch=2a phase={phase}" for phase in ("primary", "parked"))
MET = "WSREP: Shifting OPEN -> PRIMARY (TO: 3)\nWSREP: Shifting PRIMARY -> JOINER (TO: 3)\n"
LOST = MET + "WSREP: Shifting JOINER -> OPEN (TO: 3)\n"
RESTORED = LOST + "WSREP: Restored state OPEN -> JOINER (4)\n"


class FakeJoiner:
    def __init__(self, root, log, answer=PRIMARY):
        self.member = FakeMember(root, notified=notified("joiner yes"))
        self.state, self.peers = self.member.state, FakePeers(answer)
        self.state.was_primary, self.session = False, FakeSession()
        self.state.log.write_text(log)

    def log(self, text):
        self.state.log.write_text(self.state.log.read_text() + text)

    def killed_after(self, logged_at_36=""):
        """Check every four seconds for more than a minute, and once more after some."""
        clock, kills = self.member.clock, self.member.signals
        watch = JoinWatch(self.state, self.peers, self.session, clock)
        for seconds in [*range(0, 65, 4), 156]:
            clock.now = 100 + seconds
            watch.turn()
            if kills:
                assert kills == [(PID, SIGKILL)]
                return seconds
            self.log(logged_at_36 * (seconds == 36))
        return None


@pytest.mark.parametrize(
    ("log", "answer", "seconds"),
    [
        ("nothing yet\n", PARKED, 8),
        ("nothing yet\n", PRIMARY, None),
        (MET, PARKED, None),
        (LOST, PRIMARY, None),
        (LOST, PARKED, 60),
        (LOST, "", 60),
        (LOST + MET, PARKED, None),
        (RESTORED, "", None),
    ],
)
def test_a_joiner_gives_up_on_a_primary_that_is_gone(tmp_path, log, answer, seconds):
    joiner = FakeJoiner(tmp_path, log, answer)
    assert joiner.killed_after() == seconds
    assert joiner.state.steps_down == joiner.state.is_join_cancelled == bool(seconds)


@pytest.mark.parametrize(
    ("answer", "seconds"),
    [
        ("member=galera-2 epoch=2b phase=parked", 8),
        ("member=galera-2 epoch=2a phase=nonprimary", 60),
        ("member=galera-3 epoch=3b phase=parked", 60),
        ("member=galera-2 epoch=2b phase=primary", None),
    ],
)
def test_a_joiner_does_not_wait_for_a_primary_that_has_lost_a_member(tmp_path, answer, seconds):
    joiner = FakeJoiner(tmp_path, LOST, answer)
    joiner.state.first_answers = FakePeers(PRIMARY, "member=galera-3 epoch=3a phase=parked").ask_all()
    assert joiner.killed_after() == seconds


@pytest.mark.parametrize("activity", ["joining", "bootstrapping"])
def test_a_member_that_returns_by_ist_gives_up_however_it_was_started(tmp_path, activity):
    joiner = FakeJoiner(tmp_path, LOST, PARKED)
    joiner.member.note(activity=activity, was_primary=True)
    assert joiner.killed_after() == 60


@pytest.mark.parametrize(
    "change",
    [lambda joiner: joiner.log(MET), lambda joiner: joiner.member.note(server_pid=0)],
    ids=["has joined", "has exited"],
)
def test_the_server_is_checked_again_after_the_query(tmp_path, change):
    joiner = FakeJoiner(tmp_path, "", PARKED)
    joiner.peers.meanwhile = lambda: joiner.member.clock.now == 108 and change(joiner)
    assert joiner.killed_after() is None


VOID = LOST + "WSREP: Shifting OPEN -> PRIMARY (TO: 5)\n"
ABORTED = "WSREP: 1.0 (galera-2): State transfer to -1.-1 (left the group) failed: Invalid argument\n"


@pytest.mark.parametrize(
    ("log", "seconds"),
    [
        (MET, None),
        (LOST, None),
        (VOID, 12),
        (VOID + "WSREP: Shifting PRIMARY -> JOINER (TO: 5)\n", None),
        (VOID + ABORTED, 12),
        (RESTORED, None),
        (RESTORED + "WSREP: 1.0 (galera-2): State transfer to -1.-1 (left the group) complete.\n", None),
        (RESTORED + ABORTED, 12),
        (RESTORED + ABORTED + RESTORED.removeprefix(MET), 12),
        (RESTORED + ABORTED + "WSREP: Shifting JOINER -> JOINED (TO: 6)\n", None),
        (MET + ABORTED, None),
        (MET + ABORTED + RESTORED.removeprefix(MET), None),
    ],
)
def test_a_joiner_whose_transfer_was_dropped_joins_again(tmp_path, log, seconds):
    joiner = FakeJoiner(tmp_path, log)
    assert joiner.killed_after() == seconds
    assert (joiner.state.steps_down, joiner.state.is_join_cancelled) == (bool(seconds), False)


def component(index, primary="yes"):
    return f"WSREP: New COMPONENT: primary = {primary}, bootstrap = no, my_idx = {index}, memb_num = 3\n"


QUORUM = "WSREP: Quorum results:\n"


@pytest.mark.parametrize(
    ("log", "meanwhile", "seconds"),
    [
        ("", "", None),
        (component(0, "no"), "", None),
        (component(1) + QUORUM + MET, "", None),
        (component(0), "", 12),
        (component(0, "no") + component(2), "", 52),
        (component(1) + QUORUM + MET + component(0), "", 156),
        (component(2), QUORUM, None),
        (component(2), component(0), 52),
    ],
)
def test_a_joiner_ends_a_state_exchange_that_hangs(tmp_path, log, meanwhile, seconds):
    assert FakeJoiner(tmp_path, log).killed_after(meanwhile) == seconds


@pytest.mark.parametrize("log", [VOID, component(0)], ids=["transfer", "exchange"])
def test_a_joiner_is_not_restarted_while_it_applies_transactions(tmp_path, log):
    """Their statements may imitate the log."""
    joiner = FakeJoiner(tmp_path, log)
    joiner.session.replies = {"": lambda: [("wsrep_last_committed", min(joiner.member.clock.now, 140))]}
    assert joiner.killed_after() == 52


@pytest.mark.parametrize("log", [VOID, component(0)], ids=["transfer", "exchange"])
def test_a_late_answer_of_the_joiner_is_no_progress(tmp_path, log):
    joiner, answers = FakeJoiner(tmp_path, log), cycle([True, False])

    def position():
        if next(answers):
            return [("wsrep_last_committed", 7)]
        raise SqlError(2013, "timed out")

    joiner.session.replies = {"": position}
    assert joiner.killed_after() == 12


def test_a_join_is_cancelled_although_the_directory_is_full(tmp_path, monkeypatch):
    joiner = FakeJoiner(tmp_path, "", PARKED)
    fill_directory(monkeypatch)
    assert (joiner.killed_after(), joiner.state.steps_down) == (8, True)


def test_a_member_that_serves_is_no_joiner(tmp_path):
    joiner = FakeJoiner(tmp_path, VOID, PARKED)
    joiner.member.note(notified=notified("synced yes"))
    assert joiner.killed_after() is None


@pytest.mark.parametrize(
    ("failures", "end"), [("", "KiB received"), ("2 1000", "KiB received; failed attempts: 2")]
)
def test_the_progress_of_an_sst_is_reported(tmp_path, failures, end):
    state, received = FakeJoiner(tmp_path, "").state, tmp_path / ".sst"
    (state.volume.keep / "sst-failures").write_text(failures)
    report_sst(state, received)
    assert not state.reason
    (received / "shop").mkdir(parents=True)
    (received / "shop/orders.ibd").write_bytes(b"x" * 700_000)
    report_sst(state, received)
    report = parse_report(state.log.read_text())
    assert (report.code, report.text.endswith(end)) == ("sst-progress", True)
    assert 683 <= int(report.text.split()[1]) < 1000
