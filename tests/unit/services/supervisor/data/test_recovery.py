"""Tests how a member classifies the data in its volume."""

import os
from contextlib import suppress
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.data.grastate import write_grastate
from galera_swarm.services.supervisor.data.recovery import UnknownDataError
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.member import NULL_UUID
from tests.unit.services.supervisor.data.volumes import (
    CRASHED,
    MARK,
    UUID_A,
    UUID_B,
    ZERO,
    IdleMember,
    grastate,
    recovered,
    summary,
)


@pytest.fixture
def member(tmp_path: Path) -> IdleMember:
    return IdleMember(tmp_path)


def found_by(member: IdleMember) -> str:
    with suppress(UnknownDataError):
        return summary(member.find())
    return "unknown"


def test_an_empty_volume(member: IdleMember) -> None:
    (member.data / "lost+found").mkdir()
    assert member.find() == Data(kind="none")


def test_a_clean_stop_needs_no_recovery(member: IdleMember) -> None:
    member.with_data(grastate(UUID_A, 42, 1))
    assert member.find() == Data(kind="position", uuid=UUID_A, seqno=42, safe="1")
    assert not member.flavor.recoveries


@pytest.mark.parametrize(
    "saved", [CRASHED, "", "garbage", grastate(UUID_A, "x"), grastate("nonsense", 5), None], ids=range(6)
)
def test_after_a_crash_the_position_is_recovered_from_the_data(member: IdleMember, saved: str | None) -> None:
    member.with_data(saved)
    member.flavor.log = "noise\n" + recovered(UUID_A, 41) + recovered(UUID_A, "42,0-1-2")
    data = member.find()
    assert (data.kind, data.position) == ("position", f"{UUID_A}:42")


RECORD = ".galera-swarm/voted-out/1"
PENDING = {f"{RECORD}/pending": ""}
FIRST = {"galera-swarm-birth": "permit-1", ".galera-swarm/born": "permit-1"}
BEGUN, BEGUN_FLAWED = ({MARK: f"bootstrap {UUID_A} 42 {flaw}"} for flaw in ("no", "ddl"))
#: grastate.dat, further files, the seqno that InnoDB recovers (None: the recovery fails), and the result.
STATES = {
    "DDL": (ZERO, {}, 42, "position 42 ddl"),
    "DDL, recovery fails": (ZERO, {}, None, "unknown"),
    "grastate.dat is empty": ("", {}, 42, "position 42 ddl"),
    "read lock": (grastate(UUID_A, 50), {"ibtmp1": ""}, 42, "position 42 no"),
    "last write failed": (CRASHED, {"GRA_6_42_v2.log": ""}, 42, "position 42 ddl"),
    "last write failed, older file name": (CRASHED, {"GRA_6_42.log": ""}, 42, "position 42 ddl"),
    "other writes failed": (CRASHED, {"GRA_42_7_v2.log": "", "GRA_6_420_v2.log": ""}, 42, "position 42 no"),
    "start of an IST": (ZERO, {"sst_in_progress": ""}, 42, "position 42 ddl"),
    "stale sst_in_progress": (CRASHED, {"sst_in_progress": ""}, 42, "position 42 no"),
    "SST": (ZERO, {"sst_in_progress": "", ".sst/ibdata1": ""}, 42, "null - no"),
    "SST failed": (grastate(UUID_A, 42), {".sst/ibdata1": ""}, 42, "null - no"),
    "discarded": (grastate(UUID_A, 42), {MARK: "discarded"}, 42, "null - no"),
    "voted out": (ZERO, {MARK: "inconsistent"}, 42, "null 42 inconsistent"),
    "voted out, recovery fails": (ZERO, {MARK: "inconsistent"}, None, "null - inconsistent"),
    "voted out in 0.4.0": (ZERO, {**PENDING, f"{RECORD}/event": ""}, 42, "null 42 inconsistent"),
    "half moved by 0.4.0": (ZERO, {**PENDING, f"{RECORD}/data/x": ""}, 42, "null - no"),
    "earlier vote": (ZERO, {f"{RECORD}/event": "", f"{RECORD}/data/x": ""}, 42, "position 42 ddl"),
    "bootstrap begun": (CRASHED, BEGUN, 42, "position 42 no"),
    "bootstrap after DDL": (grastate(UUID_A, 43), BEGUN_FLAWED, 42, "position 42 ddl"),
    "bootstrap erased it": (CRASHED, BEGUN | FIRST, -1, "position 42 ddl"),
    "bootstrap done": (CRASHED, BEGUN_FLAWED, 44, "position 44 no"),
    "no position": (CRASHED, {}, -1, "lost 0 no"),
    "no position, first member": (CRASHED, {".galera-swarm/view": f"{UUID_A} 7 a", **FIRST}, -1, "lost 7 no"),
}


@pytest.mark.parametrize("state", STATES)
def test_what_a_crash_leaves(member: IdleMember, state: str) -> None:
    saved, files, seqno, found = STATES[state]
    member.with_data(saved)
    member.put(files)
    member.flavor.log = recovered(NULL_UUID if seqno == -1 else UUID_A, seqno) if seqno else "[ERROR] corrupt"
    assert found_by(member) == found
    assert member.flavor.recoveries == (found != "null - no"), "no server runs on half the data"
    (member.data / "ibtmp1").unlink(missing_ok=True)
    assert found_by(member) == found, "nor does another crash change the result"


@pytest.mark.parametrize(
    ("files", "recovery", "flaw"),
    [
        ("t.frm #sql-alter-1-2.frm", Path.unlink, "no"),
        ("t.frm #sql-alter-1-2.frm", lambda new: new.replace(new.with_name("t.frm")), "ddl"),
        ("t.frm #sql-alter-1-2.frm", lambda _: None, "ddl"),
        ("t.frm t.par #sql-alter-1-2.frm #sql-alter-1-2.par", Path.unlink, "ddl"),
        ("t.frm", lambda _: None, "ddl"),
    ],
    ids=["rolled back", "rolled forward", "stale file", "partitioned", "other DDL"],
)
def test_only_an_alter_that_was_rolled_back_allows_an_ist(member, files, recovery, flaw) -> None:
    member.with_data(ZERO)
    member.put({f"mysql/{name}": "" for name in files.split()})
    member.flavor.log = recovered(UUID_A, 42)
    member.flavor.on_recovery = lambda: [recovery(new) for new in member.data.glob("mysql/#*")]
    assert [found_by(member), found_by(member)] == [f"position 42 {flaw}"] * 2


@pytest.mark.parametrize(
    ("in_order", "has_rows", "flaw"),
    [
        ("d/copy.frm", True, "filled"),
        ("d/copy.frm", False, "unfilled"),
        ("GRA_6_42_v2.log d/copy.frm", True, "filled"),
        ("GRA_6_42_v2.log d/copy.frm", False, "ddl"),
        ("d/copy.frm GRA_6_42_v2.log", True, "ddl"),
        ("GRA_6_42_v2.log d/copy.frm GRA_7_42_v2.log", True, "ddl"),
    ],
)
def test_a_table_that_was_filled_after_a_failed_write_counts(member, in_order, has_rows, flaw) -> None:
    def fake_bootstrap(_directory: Path, script: str, *_options: str) -> tuple[int, str]:
        assert "'@0060d@0060@002e@0060copy@0060'" in script
        Path(script.partition("INTO OUTFILE '")[2].partition("'")[0]).write_text(f"{has_rows:d}\n")
        return 0, ""

    member.with_data(CRASHED)
    member.put(dict.fromkeys(in_order.split(), ""))
    for second, name in enumerate(["grastate.dat", *in_order.split()]):
        os.utime(member.data / name, (second, second))
    member.flavor.log, member.flavor.setup.bootstrap = recovered(UUID_A, 42), fake_bootstrap
    assert found_by(member) == f"position 42 {flaw}"


@pytest.mark.parametrize(
    ("saved", "files", "found"),
    [
        (None, {}, ("foreign", "-:-")),
        (None, {"galera-swarm-birth": "permit-1\n"}, ("none", "-:-")),
        (CRASHED, {"galera-swarm-birth": "permit-1\n"}, ("position", f"{UUID_A}:0")),
    ],
    ids=["never in a cluster", "new, never bootstrapped", "new, crashed before its first write"],
)
def test_data_for_which_innodb_has_no_position(member, saved, files, found) -> None:
    member.with_data(saved)
    member.put(files)
    member.flavor.log = recovered(NULL_UUID, -1)
    data = member.find()
    assert (data.kind, data.position) == found


def test_files_that_are_no_database_are_not_overlooked(member: IdleMember) -> None:
    (member.data / "important.tar").touch()
    assert member.find() == Data(kind="foreign")


@pytest.mark.parametrize(
    ("files", "log", "reason"),
    [
        ({}, recovered(UUID_B, 42), f"has the cluster UUID {UUID_A}, but the data has {UUID_B}"),
        ({}, "[ERROR] unknown variable", "did not report a position"),
        ({"mysql.ibd": "", "grastate.dat": grastate(UUID_A, 7)}, "", "the data belongs to MySQL 8"),
    ],
    ids=["two UUIDs", "failed recovery", "other flavor"],
)
def test_data_that_cannot_be_classified_is_not_null(member, files, log, reason) -> None:
    member.with_data(CRASHED)
    member.put(files)
    member.flavor.log = log
    with pytest.raises(UnknownDataError, match=reason):
        member.find()
    assert member.flavor.recoveries == bool(log)


def test_a_written_state_is_read_back(member: IdleMember) -> None:
    (member.data / "mysql").mkdir()
    write_grastate(member.volume, UUID_A, 42, is_safe=True)
    assert member.find() == Data(kind="position", uuid=UUID_A, seqno=42, safe="1")
