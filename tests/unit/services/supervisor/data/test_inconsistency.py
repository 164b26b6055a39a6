"""Tests how a member notices and records that its data is inconsistent."""

import errno
import struct
import time
import zlib
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.data.kept import Incident
from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from galera_swarm.services.supervisor.metrics import metrics
from tests.unit.services.supervisor.data.volumes import CRASHED, MARK, ZERO, IdleMember, grastate, summary

UUID = "c668630b-0123-11f2-be93-c20ffcee26e5"
VOTES = f"""\
0 [Note] WSREP: Member 2(galera-3) initiates vote on {UUID}:102,a7ed5535178c347e:  Error_code: 1050;
0 [Note] WSREP: Member 2(galera-3) initiates vote on {UUID}:1022,b457b35:  Error_code: 1141; Error_code: 4173;
0 [Note] WSREP: Member 0(galera-1) responds to vote on {UUID}:1022,0000000000000000: Success
"""
LOST = f"8 [ERROR] WSREP: Vote 0 (success) on {UUID}:1022 is inconsistent with group. Leaving cluster.\n"
FAILED = f"9 [ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on {UUID}:1022\n"


@pytest.fixture
def member(tmp_path: Path) -> IdleMember:
    return IdleMember(tmp_path)


def query_event(sql: bytes) -> bytes:
    body = struct.pack("<IIBHH", 7, 0, 4, 0, 3) + b"abc" + b"shop\0" + sql
    event = struct.pack("<IBIIIH", int(time.time()), 2, 1, 19 + len(body) + 4, 0, 0) + body
    return event + struct.pack("<I", zlib.crc32(event))


def buffer(seqno: int, sql: bytes) -> bytes:
    """Return a write set as Galera's ring buffer holds it."""
    write_set = b"G" + bytes(63) + query_event(sql)
    write_set += bytes(-len(write_set) % 8)
    return struct.pack("<qQIHbb", seqno, 1, 24 + len(write_set), 1, 1, 0) + write_set


def vote_out(member: IdleMember, sql: bytes = b"DROP VIEW v", ending: str = LOST) -> list[Incident]:
    member.paths.log.write_text(VOTES + ending)
    decoy = struct.pack("<q", 1022) + bytes(56)
    (member.data / "galera.cache").write_bytes(decoy + buffer(1021, b"DO 1") + buffer(1022, sql))
    inconsistency.record_lost_vote(member.state, member.kept)
    return list(member.kept.incidents())


def leave_cluster(member: IdleMember) -> None:
    member.state.kill, member.state.server_pid = lambda *_: pytest.fail("it was signalled"), 4711
    Notifications(
        state=member.state,
        history=member.history,
        has_single_writer=False,
        are_tables_current=lambda: True,
        sync_volume=lambda: None,
    ).handle("--status disconnecting --primary no")


@pytest.mark.parametrize("ending", [LOST, FAILED], ids=["lost", "failed"])
def test_a_lost_vote_is_recorded_once(member: IdleMember, ending: str, capfd) -> None:
    vote_out(member, ending=ending)
    (incident,) = vote_out(member, ending=ending)
    assert capfd.readouterr().out.count("[v1 voted-out]") == 1
    assert (incident.is_new, incident.data, incident.position) == (True, "pending", f"{UUID}:1022")
    assert incident.votes == "galera-1: success, galera-3: error 1141 4173"
    assert incident.statement == "DROP VIEW v"


@pytest.mark.parametrize("has_room", [True, False])
def test_a_lost_vote_that_cannot_be_marked_still_forces_an_sst(member: IdleMember, has_room: bool) -> None:
    def fake_write(*_args: str, **_options: bool) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    member.paths.log.write_text(FAILED)
    member.put({"grastate.dat": grastate(UUID, -1)})
    member.volume.write, member.state.server_pid = member.volume.write if has_room else fake_write, 4711
    inconsistency.mark_if_logged(member.state)
    assert (member.data / "grastate.dat").exists() == has_room
    member.state.server_pid = 0
    assert summary(member.find()) == "null - inconsistent"


@pytest.mark.parametrize(
    ("line", "is_marked"),
    [
        (LOST, True),
        (FAILED, True),
        (f"8 [ERROR] WSREP: Failed to vote on request for {UUID}:7: 107. Assuming inconsistency\n", True),
        ("2 [ERROR] [MY-000000] [Galera] Node consistency compromized, leaving cluster...\n", True),
        ("0 [ERROR] WSREP: ./gcs/src/gcs_group.cpp:group_post():4: Reversing history: 9 -> 7\n", True),
        ("2 [ERROR] Slave SQL: Duplicate entry 'WSREP: Inconsistency detected'\n", False),
        ("7 [Warning] Access denied for user '[ERROR] x: Got negative vote'@'%'\n", False),
        (VOTES, False),
        (f"2 [ERROR] WSREP: Failed to apply write set: gtid: {UUID}:7 server_id: {UUID}\n", True),
        (f"2027-01-03  5:21:52 {FAILED}", True),
        ("2027-01-03T15:00:00.1+01:00 2 [ERROR] [MY-000000] [Galera] Inconsistency detected: x\n", True),
        ("7 [Warning] WSREP: Query: 'CREATE\nSELECT '[ERROR] stock: Inconsistency detected''\n", False),
        ("7 [Warning] WSREP: Query: 'CREATE /*\n  [ERROR] stock: Inconsistency detected */'\n", False),
    ],
    ids=range(13),
)
def test_an_inconsistency_is_on_disk_when_the_server_leaves(member, line, is_marked) -> None:
    member.paths.log.write_text(line)
    leave_cluster(member)
    assert (member.data / MARK).exists() == is_marked


IN_GROUP = {"server_pid": 4711, "is_in_group": lambda: True}
VERDICTS = {
    "it still serves": (IN_GROUP, CRASHED, 500_000, False),
    "it runs DDL": (IN_GROUP, ZERO, 500_000, False),
    "it is being stopped": ({"server_pid": 4711, "activity": "stopping"}, CRASHED, 500_000, False),
    "it steps down": ({"server_pid": 4711, "steps_down": True}, CRASHED, 500_000, False),
    "it has crashed": ({}, CRASHED, 500_000, False),
    "it has left by itself": ({"server_pid": 4711}, CRASHED, 500_000, True),
    "Galera has zeroed its file": ({}, ZERO, 500_000, True),
    "the disk is full": (IN_GROUP, CRASHED, 0, True),
}


@pytest.mark.parametrize(("attributes", "saved", "free", "counts"), VERDICTS.values(), ids=VERDICTS)
def test_a_verdict_counts_only_if_galera_has_acted_on_it(member, attributes, saved, free, counts) -> None:
    member.put({"grastate.dat": saved})
    member.volume.free_kib = free
    vars(member.state).update(attributes)
    assert (bool(vote_out(member)), (member.data / MARK).exists()) == (counts, counts)


def test_a_verdict_on_a_full_disk_still_counts_after_space_was_freed(member: IdleMember) -> None:
    def fake_refusal(*_args: str, **_options: bool) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    member.paths.log.write_text(FAILED)
    member.put({"grastate.dat": CRASHED})
    member.volume.free_kib, member.volume.write, member.volume.remove_durably = 0, fake_refusal, fake_refusal
    inconsistency.mark_if_logged(member.state)
    member.volume.free_kib = 500_000
    assert summary(member.find()) == "null - inconsistent"


@pytest.mark.parametrize("lacked_descriptors", [True, False])
def test_a_server_without_descriptors_cannot_save_its_failed_write_set(member, lacked_descriptors) -> None:
    member.paths.log.write_text("2 [Warning] WSREP: Event 3 Write_rows_v1 apply failed: 24, seqno 11\n")
    member.state.died_at, member.state.lacked_descriptors = 10, lacked_descriptors
    assert inconsistency.is_logged(member.state) == lacked_descriptors


@pytest.mark.parametrize("free", [0, 500_000])
def test_a_full_disk_does_not_hide_an_inconsistency(member: IdleMember, free: int) -> None:
    member.state.was_primary, member.volume.free_kib = True, free
    member.put({"grastate.dat": ZERO})
    leave_cluster(member)
    assert (member.data / MARK).exists() == (free == 0)


def test_its_own_success_counts_although_the_others_had_decided() -> None:
    lines = (VOTES.replace("galera-1", "galera-2") + LOST).splitlines()
    votes = inconsistency.votes_on(f"{UUID}:1022", "galera-1", lines)
    assert votes == "galera-1: success, galera-2: success, galera-3: error 1141 4173"


def test_a_vote_that_was_won_is_no_incident(member: IdleMember) -> None:
    assert vote_out(member, ending="") == []


@pytest.mark.parametrize(
    ("sql", "shown"),
    [
        (
            rb"""UPDATE `it's` SET a = 'x''y\'z', b = "w" WHERE id = 7""",
            "UPDATE `it's` SET a = ?, b = ? WHERE id = 7",
        ),
        (
            b"/* don't */ INSERT t1234\n\tVALUES (4111111111111111, 0xAB, 'k')",
            "INSERT t1234 VALUES (?, ?, ?)",
        ),
        (rb"CREATE USER 'a\' IDENTIFIED BY 'secret'", "CREATE USER ?"),
        (b"GRANT ALL ON *.* TO u IDENTIFIED BY 'secret'", "GRANT ALL ON *.* TO u IDENTIFIED ?"),
        (b"INSERT t VALUES ('" + b"secret" * 20000, "INSERT t VALUES (?"),
    ],
    ids=range(5),
)
def test_the_recorded_statement_has_no_secret(member: IdleMember, sql: bytes, shown: str) -> None:
    (incident,) = vote_out(member, sql)
    assert incident.statement == shown


def test_metrics_escape_the_statement(member: IdleMember) -> None:
    vote_out(member, b'DROP TABLE `a"b\\\xff`')
    assert 'statement="DROP TABLE `a\\"b\\\\`"} ' in metrics(member.state, lambda: None)
