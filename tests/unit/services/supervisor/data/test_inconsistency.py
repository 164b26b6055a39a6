"""A member's side of consistency: the comparison of catalogs, and what it keeps after a lost vote."""

import hashlib
import struct
import time
import zlib

import pytest

from galera_swarm.cli.client.consistency import Incident, parse_findings
from tests.unit.services.galera.shell import Shell

UUID = "c668630b-0123-11f2-be93-c20ffcee26e5"
VOTES = f"""\
0 [Note] WSREP: Member 2(galera-3) initiates vote on {UUID}:102,a7ed5535178c347e:  Error_code: 1050;
0 [Note] WSREP: Member 2(galera-3) initiates vote on {UUID}:1022,b457b35:  Error_code: 1141; Error_code: 4173;
0 [Note] WSREP: Member 0(galera-1) responds to vote on {UUID}:1022,0000000000000000: Success
"""
LOST = f"8 [ERROR] WSREP: Vote 0 (success) on {UUID}:1022 is inconsistent with group. Leaving cluster.\n"
FAILED = f"9 [ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on {UUID}:1022\n"
SHOW = '"$program_dir/consistency" show'


def query_event(sql: bytes) -> bytes:
    body = struct.pack("<IIBHH", 7, 0, 4, 0, 3) + b"abc" + b"shop\0" + sql
    event = struct.pack("<IBIIIH", int(time.time()), 2, 1, 19 + len(body) + 4, 0, 0) + body
    return event + struct.pack("<I", zlib.crc32(event))


def buffer(seqno: int, sql: bytes) -> bytes:
    """Return a write set as it lies in Galera's ring buffer."""
    write_set = b"G" + bytes(63) + query_event(sql)
    write_set += bytes(-len(write_set) % 8)
    return struct.pack("<qQIHbb", seqno, 1, 24 + len(write_set), 1, 1, 0) + write_set


def vote_out(shell: Shell, sql: bytes = b"DROP VIEW v", ending: str = LOST) -> None:
    shell.log.write_text(VOTES + ending)
    decoy = struct.pack("<q", 1022) + bytes(56)
    (shell.data / "galera.cache").write_bytes(decoy + buffer(1021, b"DO 1") + buffer(1022, sql))
    for name in ("ibdata1", "grastate.dat", "shop/t.ibd"):
        (shell.data / name).parent.mkdir(exist_ok=True)
        (shell.data / name).write_text("old")
    shell.run("record_lost_vote")


def incidents(shell: Shell) -> tuple[Incident, ...]:
    return parse_findings(shell.run(SHOW).splitlines()).incidents


@pytest.mark.parametrize("ending", [LOST, FAILED])
def test_a_lost_vote_is_recorded_once(shell: Shell, ending: str) -> None:
    vote_out(shell, ending=ending)
    assert shell.run("record_lost_vote") == ""
    (incident,) = incidents(shell)
    assert (incident.is_new, incident.data, incident.position) == (True, "pending", f"{UUID}:1022")
    assert incident.votes == "galera-1: success, galera-3: error 1141 4173"
    assert incident.statement == "DROP VIEW v"


@pytest.mark.parametrize(("has_room", "keeps_position"), [("true", True), ("false", False)])
def test_a_lost_vote_that_cannot_be_marked_still_forces_an_sst(
    shell: Shell, has_room: str, keeps_position: bool
) -> None:
    shell.log.write_text(FAILED)
    (shell.data / "grastate.dat").write_text(f"uuid: {UUID}\nseqno: -1\n")
    shell.run(f"note_durably() {{ {has_room}; }}; mark_inconsistent")
    assert (shell.data / "grastate.dat").exists() == keeps_position
    assert shell.run('find_state; echo "$data $flaw"') == "null inconsistent"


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
def test_an_inconsistency_is_on_disk_when_the_server_leaves(shell: Shell, line: str, is_marked: bool) -> None:
    shell.log.write_text(line)
    shell.run('"$program_dir/notify" --status disconnecting --primary no')
    assert (shell.data / "galera-swarm-mark").exists() == is_marked


@pytest.mark.parametrize(
    ("position", "status", "is_marked"),
    [(10, 137, True), (11, 137, False), ("-", 137, False), (10, 0, False)],
)
def test_a_server_that_dies_before_the_vote_on_its_failure_gets_an_sst(
    shell: Shell, position: int | str, status: int, is_marked: bool
) -> None:
    shell.log.write_text("2 [Warning] WSREP: Event 3 Write_rows_v1 apply failed: 135, seqno 11\n")
    (shell.run_dir / "progress").write_text(f"1 {position} pausing 3\n")
    shell.run("mark_inconsistent")
    assert not (shell.data / "galera-swarm-mark").exists(), "a running server may still win the vote"
    shell.run(f"save_last_poll {status}; record_lost_vote")
    assert (shell.data / "galera-swarm-mark").exists() == is_marked


@pytest.mark.parametrize("free", [0, 500_000])
def test_a_full_disk_does_not_hide_an_inconsistency(shell: Shell, free: int) -> None:
    (shell.run_dir / "was_primary").touch()
    (shell.data / "grastate.dat").write_text("uuid: 00000000-0000-0000-0000-000000000000")
    shell.peers.program("df", f"echo; echo volume 1000000 0 {free}")
    shell.run('"$program_dir/notify" --status disconnecting --primary no')
    assert (shell.data / "galera-swarm-mark").exists() == (free == 0)


def test_its_own_success_counts_although_the_others_had_decided(shell: Shell) -> None:
    output = shell.run(f"votes_on {UUID}:1022", stdin=VOTES.replace("galera-1", "galera-2") + LOST)
    assert output.startswith("galera-1: success, galera-2: success, galera-3: error")


def test_a_vote_that_was_won_is_no_incident(shell: Shell) -> None:
    vote_out(shell, ending="")
    assert incidents(shell) == ()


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
        (rb"CREATE USER 'a\' IDENTIFIED BY 'secret'", None),
        (b"GRANT ALL ON *.* TO u IDENTIFIED BY 'secret'", "GRANT ALL ON *.* TO u IDENTIFIED ?"),
        (b"INSERT t VALUES ('" + b"secret" * 20000, "INSERT t VALUES (?"),
    ],
    ids=range(5),
)
def test_the_recorded_statement_has_no_secret(shell: Shell, sql: bytes, shown: str | None) -> None:
    vote_out(shell, sql)
    (incident,) = incidents(shell)
    assert "secret" not in incident.statement
    assert shown in (None, incident.statement)


def test_metrics_escape_the_statement(shell: Shell) -> None:
    vote_out(shell, b'DROP TABLE `a"b\\\xff`')
    assert 'statement="DROP TABLE `a\\"b\\\\`"} ' in shell.run('"$program_dir/consistency" metrics')


def with_free_kilobytes(free: int) -> str:
    return f"df() {{ printf 'header\\nvolume 1000000 0 {free}\\n'; }}; move_data_aside"


@pytest.mark.parametrize(("free", "is_kept"), [(500_000, True), (499_999, False)])
def test_old_data_is_kept_if_there_is_room(shell: Shell, free: int, is_kept: bool) -> None:
    vote_out(shell)
    shell.peers.program("du", "echo 400000")
    shell.run(with_free_kilobytes(free) + '; rm "$voted_out_dir"/*/pending')
    (incident,) = incidents(shell)
    kept = shell.keep / "voted-out" / str(incident.time) / "data"
    assert ((kept / "shop" / "t.ibd").exists(), (shell.data / "ibdata1").exists()) == (is_kept, not is_kept)
    assert (incident.data == "kept", "no room" in incident.data) == (is_kept, not is_kept)
    assert (shell.data / "grastate.dat").exists()


def test_an_interrupted_move_is_finished(shell: Shell) -> None:
    vote_out(shell)
    (place,) = (shell.keep / "voted-out").iterdir()
    (place / "data").mkdir()
    (shell.data / "ibdata1").rename(place / "data" / "ibdata1")
    shell.run(with_free_kilobytes(0))
    assert sorted(path.name for path in (place / "data").iterdir()) == ["ibdata1", "shop"]


def test_only_what_was_shown_is_acknowledged(shell: Shell) -> None:
    vote_out(shell)
    (incident,) = incidents(shell)
    shell.run(
        '"$program_dir/consistency" acknowledge 5; "$program_dir/consistency" delete-data .. 2>/dev/null'
    )
    assert incidents(shell) == (incident,)
    shell.run(f'"$program_dir/consistency" acknowledge {incident.time}')
    assert [incident.is_new for incident in incidents(shell)] == [False]


@pytest.mark.parametrize(
    ("name", "counts"),
    [
        ("galera-swarm-log.000007", False),
        ("users-own-name.1000000", False),
        ("galera-1-slow.log", False),
        ("aria_log.00000001", True),
        ("ib_logfile0", True),
        ("undo001", True),
        ("shop/large.ibd", True),
    ],
)
def test_only_what_an_sst_brings_needs_room(shell: Shell, name: str, counts: bool) -> None:
    vote_out(shell)
    (shell.data / name).write_bytes(hashlib.shake_128().digest(2 << 20))
    shell.run(with_free_kilobytes(1000))
    assert (shell.data / name).exists() == counts, "moved aside only if there is room"


@pytest.mark.parametrize(
    ("donor", "expected"), [("galera-2", "galera-2"), ("", ""), ("galera-3", "park"), ("galera-4", "park")]
)
def test_every_attempt_of_a_resync_needs_its_donor(shell: Shell, donor: str, expected: str) -> None:
    (shell.keep / "operator").mkdir()
    (shell.keep / "operator" / "donor").write_text("of-an-earlier-request\n")
    (shell.keep / "operator" / "resync").write_text(f"{donor}\n")
    phases = {2: "primary", 3: "joining", 40: "primary"}
    answers = (f"answer member=galera-{n} phase={phase} data=-\n" for n, phase in phases.items())
    (shell.run_dir / "answers").write_text("".join(answers))
    attempt = 'if has_wanted_donor; then take_resync_request; echo "$wanted_donor"; else echo "$action"; fi'
    assert [shell.run(attempt), shell.run(attempt)] == [expected, expected]


def test_a_failed_deletion_fails(shell: Shell) -> None:
    (shell.keep / "voted-out" / "5" / "data").mkdir(parents=True)
    shell.peers.program("rm", "exit 1")
    assert shell.run('"$program_dir/consistency" delete-data 5; echo $?') == "1"
