"""What the polls conclude, also when the server is desynced, overloaded or behind, or refuses our login."""

from unittest.mock import Mock

import pytest

from galera_swarm.services.supervisor.member import Mark
from galera_swarm.services.supervisor.polling.answers import Flow
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.fakes import fill_directory, notified
from tests.unit.services.supervisor.polling.fake_server import (
    DONOR,
    EXPIRED,
    FULL,
    JOINED,
    LATE,
    SYNCED,
    FakeServer,
)

READ_ONLY, DESYNCED = SYNCED | {"read_only": "ON"}, DONOR | {"wsrep_desync": "ON"}
GONE = SqlError(2003, "Can't connect")


@pytest.mark.parametrize(
    ("answer", "result"),
    [
        (SYNCED, "yes Synced"),
        (DONOR, "yes Donor, not blocking"),
        (JOINED, "no no answer over SQL yet"),
        (SYNCED | {"wsrep_local_state": "1"}, "no local state 1"),
        (
            SYNCED | {"wsrep_cluster_status": "non-Primary", "wsrep_ready": "OFF"},
            "no cluster status non-Primary",
        ),
        (SYNCED | {"wsrep_ready": "OFF"}, "no not ready"),
        (FULL, "yes full of clients"),
        (GONE, """no no answer over SQL: (2003, "Can't connect")"""),
        (LATE, "no no answer over SQL"),
    ],
)
def test_the_first_poll(tmp_path, answer, result):
    server = FakeServer(tmp_path, last="")
    server.listens = False
    assert server.poll(answer) == result


@pytest.mark.parametrize(
    ("is_single", "mark", "result"),
    [(False, None, "no read only"), (False, Mark.NEW, "yes Synced"), (True, None, "yes Synced")],
)
def test_a_read_only_member_serves_in_a_standby_or_beside_a_single_writer(tmp_path, is_single, mark, result):
    assert FakeServer(tmp_path, has_single_writer=is_single, mark=mark).poll(READ_ONLY) == result


@pytest.mark.parametrize("begins", [True, False])
def test_a_member_serves_while_a_standby_ends_or_begins(tmp_path, begins):
    before, after = (None, Mark.NEW) if begins else (Mark.CLOSED, None)
    server = FakeServer(tmp_path, mark=before)
    assert server.poll(lambda _: server.member.note(mark=after) or READ_ONLY) == "yes Synced"


def test_only_a_changed_result_wakes_the_role(tmp_path):
    server, woken = FakeServer(tmp_path, last=""), []
    for answer in (SYNCED, SYNCED, READ_ONLY):
        server.state.wake_role = Mock()
        server.poll(answer)
        woken.append(server.state.wake_role.called)
    assert woken == [True, False, True]


@pytest.mark.parametrize(
    ("last", "answers", "healths"),
    [
        ("yes Synced", [LATE, LATE], ["yes", "no"]),
        ("yes Synced", [LATE, SYNCED, LATE], ["yes", "yes", "yes"]),
        ("no read only", [LATE, LATE], ["no", "no"]),
        ("yes Synced", [GONE], ["no"]),
        ("yes Synced", [FULL] * 3, ["yes"] * 3),
        ("yes full of clients", [LATE, LATE], ["yes", "no"]),
        ("no read only", [FULL], ["no"]),
    ],
)
def test_one_late_poll_is_tolerated_and_a_full_member_is_healthy(tmp_path, last, answers, healths):
    server = FakeServer(tmp_path, last)
    server.listens = False
    assert server.healths(answers) == healths


@pytest.mark.parametrize(
    ("last", "answer", "others", "health"),
    [
        ("yes", DESYNCED, [503, 200], "no"),
        ("yes", DESYNCED, [503, 503], "spare"),
        ("spare", DESYNCED, [203, 0], "spare"),
        ("spare", DESYNCED, [203, 200], "no"),
        ("no", DESYNCED, [503, 404], "spare"),
        ("no", DESYNCED, [503, 203], "no"),
        ("no", DESYNCED, [503, 0], "no"),
        ("yes", DESYNCED | {"read_only": "ON"}, [503], "no"),
        ("yes", DESYNCED | {"wsrep_reject_queries": "ALL"}, [503], "no"),
        ("yes", DESYNCED | {"wsrep_cluster_status": "non-Primary"}, [503], "no"),
        ("yes", EXPIRED, [200], "spare"),
        ("no", EXPIRED, [503], "no"),
        ("no no answer over SQL", EXPIRED, [503], "spare"),
    ],
)
def test_a_doubtful_member_serves_as_a_last_resort(tmp_path, last, answer, others, health):
    server = FakeServer(tmp_path, f"{last} earlier")
    server.others = others
    assert server.healths([answer]) == [health]


def test_a_healthy_member_asks_no_other(tmp_path):
    server = FakeServer(tmp_path)
    server.healths([SYNCED, DONOR, LATE, FULL])
    assert server.asked == 0


@pytest.mark.parametrize(
    ("ticks", "other", "healths"),
    [(0, 200, ["yes", "no"]), (90, 200, ["yes"] * 20 + ["no"]), (90, 503, ["yes"] * 20 + ["spare"])],
)
def test_late_polls_are_tolerated_while_the_server_works(tmp_path, ticks, other, healths):
    server = FakeServer(tmp_path)
    server.ticks_per_poll, server.others = ticks, [other]
    assert server.healths([LATE] * len(healths)) == healths


def test_a_donor_gets_no_new_clients_while_its_queue_stays_long(tmp_path):
    answers = [DONOR | {"wsrep_local_recv_queue": str(queue)} for queue in [5000] * 11 + [3]]
    assert FakeServer(tmp_path).healths(answers) == ["yes"] * 9 + ["behind"] * 2 + ["yes"]


def test_a_writer_that_a_dump_has_locked_is_not_behind(tmp_path):
    server = FakeServer(tmp_path, is_writer=True)
    assert server.healths([DONOR | {"wsrep_local_recv_queue": "5000"}] * 12) == ["yes"] * 12


@pytest.mark.parametrize(("others", "last"), [([203, 200], "no"), ([203, 503], "spare")])
def test_a_member_without_a_login_yields_to_one_that_has_one(tmp_path, others, last):
    server = FakeServer(tmp_path)
    server.others = others
    assert server.healths([EXPIRED] * 21) == ["spare"] * 20 + [last]


def test_it_returns_when_that_member_goes(tmp_path):
    server = FakeServer(tmp_path)
    assert server.healths([EXPIRED] * 21)[-1] == "no"
    server.others = [503]
    assert server.poll() == "spare login refused"


def test_a_member_that_catches_up_after_a_lock_keeps_its_sessions(tmp_path):
    assert FakeServer(tmp_path).healths([JOINED] * 11 + [SYNCED]) == ["yes"] * 9 + ["behind"] * 2 + ["yes"]


@pytest.mark.parametrize(
    ("answers", "relaxed"),
    [([DONOR], None), ([SYNCED], (16, 4)), ([SYNCED] * 2, None)],
    ids=["global", "table", "DDL"],
)
@pytest.mark.parametrize(
    ("log", "health"),
    [
        ("", "yes"),
        ("Shifting SYNCED -> OPEN", "no"),
        ("Shifting SYNCED -> OPEN\nShifting OPEN -> CLOSED", "no"),
        ("Shifting SYNCED -> OPEN\nShifting OPEN -> PRIMARY", "no"),
        ("Shifting SYNCED -> OPEN\nRestored state OPEN -> SYNCED", "yes"),
    ],
    ids=["truncated", "cut off", "evicted", "back, but behind", "back"],
)
def test_a_locked_member_learns_from_its_log_that_it_was_cut_off(tmp_path, answers, relaxed, log, health):
    (tmp_path / "mariadbd.log").write_text(f"{log} (TO: 7)\n")
    assert FakeServer(tmp_path, relaxed=relaxed).healths(answers)[-1] == health


@pytest.mark.parametrize(
    ("last", "queue", "health"),
    [("yes Synced", "0", "yes"), ("yes Synced", "1", "no"), ("no cluster status non-Primary", "0", "no")],
    ids=["imitated", "its new view waits", "its new view is about to arrive"],
)
def test_a_member_with_weight_was_cut_off_only_if_a_view_waits(tmp_path, last, queue, health):
    (tmp_path / "mariadbd.log").write_text("Shifting SYNCED -> OPEN (TO: 7)\n")
    answer = DONOR | {"wsrep_cluster_weight": "3", "wsrep_local_recv_queue": queue}
    assert FakeServer(tmp_path, last).healths([answer]) == [health]


@pytest.mark.parametrize(
    ("polls", "stuck"),
    [
        ("10:13 10:13 10:13 10:13", 0),
        ("10:13 11:14 11:14 11:14 12:15", 0),
        ("10:19 11:25 12:29 13:33", 0),
        ("10:13 10:14 11:14 11:14", 0),
        ("10:13 10:14 10:14", 1),
        ("10:13 -", 1),
    ],
    ids=["idle", "few writes", "behind and moving", "one in flight", "one is not applied", "no answer"],
)
def test_only_a_transaction_that_waits_for_two_polls_is_examined(tmp_path, polls, stuck):
    server, found = FakeServer(tmp_path), 0
    server.poller.idle_backlog = 3
    for poll in polls.split():
        position, _, received = poll.partition(":")
        server.poll(
            SYNCED | {"wsrep_last_committed": position, "wsrep_received": received} if received else LATE
        )
        found += server.poller.progress.is_stuck
    assert found == stuck


@pytest.mark.parametrize(
    ("second", "has_caught_up"),
    [
        (SYNCED | {"wsrep_last_committed": "11"}, True),
        (SYNCED | {"wsrep_last_committed": "11", "wsrep_local_recv_queue": "10"}, False),
        (SYNCED, False),
        (LATE, False),
    ],
)
def test_when_flow_control_may_be_restored(tmp_path, second, has_caught_up):
    server = FakeServer(tmp_path)
    server.healths([SYNCED, second])
    assert server.poller.progress.has_caught_up == has_caught_up


def test_a_stall_is_withdrawn_when_the_position_advances(tmp_path):
    server = FakeServer(tmp_path)
    server.member.note(stall=(404, "stalled"))
    server.healths([SYNCED, LATE, SYNCED])
    assert server.state.stall
    server.poll(SYNCED | {"wsrep_last_committed": "11"})
    assert not server.state.stall


def test_a_server_that_does_not_answer_keeps_its_position(tmp_path):
    server = FakeServer(tmp_path)
    server.healths([SYNCED | {"wsrep_flow_control_active": "true"}])
    assert server.poller.progress.flow is Flow.PAUSED
    server.poll(LATE)
    assert server.state.progress[1:] == (10, "mute")


@pytest.mark.parametrize(("listed", "is_set"), [("", False), ("a-uuid", True)])
def test_an_evicted_member_is_noticed(tmp_path, listed, is_set):
    server = FakeServer(tmp_path)
    server.poll(SYNCED | {"wsrep_evs_evict_list": listed})
    assert server.poller.has_evicted.is_set() == is_set


def test_a_joiner_is_polled_at_once_when_it_is_synced_and_not_without_quorum(tmp_path):
    server = FakeServer(tmp_path, last="")
    server.member.note(notified=notified("joined yes"))
    assert server.healths([JOINED, SYNCED]) == ["no", "no"], "the second poll is not due"
    server.member.note(notified=notified("synced yes"))
    assert server.poll() == "yes Synced"
    server.member.note(notified=notified("connected no"))
    assert server.poll(READ_ONLY) == "yes Synced"
    assert not server.poller.is_current()
    assert not any(connection.is_open for connection in server.connections)


def test_a_full_directory_freezes_neither_the_result_nor_the_position(tmp_path, monkeypatch):
    server = FakeServer(tmp_path)
    server.poll(DONOR)
    fill_directory(monkeypatch)
    answer = READ_ONLY | {"wsrep_last_committed": "11"}
    assert server.poll(lambda login: answer if login.user == "root" else EXPIRED) == "no read only"
    assert server.state.progress[1:] == (11, "free")
    assert (tmp_path / "serves").read_text().partition(" ")[2] == "no read only\n"


@pytest.mark.parametrize(
    ("answer", "seconds", "has_answered"), [(SYNCED, 5, True), (SYNCED, 6, False), (LATE, 0, False)]
)
def test_only_a_fresh_answer_saves_the_watchdogs_login(tmp_path, answer, seconds, has_answered):
    server = FakeServer(tmp_path)
    server.poll(answer)
    server.clock.now += seconds
    assert server.poller.has_answered() == has_answered
