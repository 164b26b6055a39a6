"""Tests what a member keeps of its old data after a lost vote."""

import errno
import hashlib
import shutil
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.control.recovery import Operator
from galera_swarm.services.supervisor.control.requests import RefusedError
from galera_swarm.services.supervisor.data import kept
from tests.unit.services.supervisor.data.volumes import UUID_A, IdleMember


@pytest.fixture
def member(tmp_path: Path) -> IdleMember:
    """Return one that was voted out."""
    member = IdleMember(tmp_path)
    member.put(dict.fromkeys(("ibdata1", "grastate.dat", "shop/t.ibd"), "old"))
    member.kept.record_event(f"{UUID_A}:1022")
    return member


def record_of(member: IdleMember) -> Path:
    (record,) = member.keep.glob("voted-out/*")
    return record


@pytest.mark.parametrize(("free", "is_kept"), [(500_000, True), (499_999, False)])
def test_old_data_is_kept_if_there_is_room(member, monkeypatch, free, is_kept) -> None:
    monkeypatch.setattr(kept, "disk_usage", lambda _: 200_000)  # That is for each of two entries.
    member.volume.free_kib = free
    member.kept.move_aside()
    member.kept.settle_pending()
    (incident,) = member.kept.incidents()
    assert (record_of(member) / "data/shop/t.ibd").exists() == is_kept
    assert (member.data / "ibdata1").exists() != is_kept
    assert (incident.data == "kept", "no room" in incident.data) == (is_kept, not is_kept)
    assert (member.data / "grastate.dat").exists()


def test_an_interrupted_move_is_finished(member: IdleMember) -> None:
    (target := record_of(member) / "data").mkdir()
    (member.data / "ibdata1").rename(target / "ibdata1")
    member.volume.free_kib = 0
    member.kept.move_aside()
    assert sorted(path.name for path in target.iterdir()) == ["ibdata1", "shop"]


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
def test_only_what_an_sst_brings_needs_room(member: IdleMember, name: str, counts: bool) -> None:
    (member.data / name).write_bytes(hashlib.shake_128().digest(2 << 20))
    member.volume.free_kib = 1000
    member.kept.move_aside()
    assert (member.data / name).exists() == counts, "moved aside only if there is room"


def test_only_what_was_shown_is_acknowledged(member: IdleMember) -> None:
    operator = Operator(
        state=member.state,
        history=member.history,
        kept=member.kept,
        is_ephemeral=False,
        connect_root=pytest.fail,
        stop=pytest.fail,
    )
    (incident,) = member.kept.incidents()
    operator.acknowledge([5])
    with pytest.raises(RefusedError, match="named by their times"):
        operator.acknowledge([".."], deletes_data=True)
    assert list(member.kept.incidents()) == [incident]
    assert [each["is_new"] for each in operator.acknowledge([incident.time])["incidents"]] == [False]


def test_a_failed_deletion_fails(member: IdleMember, monkeypatch) -> None:
    def fake_rmtree(_path: Path) -> None:
        raise OSError(errno.EROFS, "Read-only file system")

    member.kept.move_aside()
    member.kept.settle_pending()
    times = [int(record_of(member).name)]
    with monkeypatch.context() as patched:
        patched.setattr(shutil, "rmtree", fake_rmtree)
        with pytest.raises(OSError, match="Read-only"):
            member.kept.acknowledge(times, deletes_data=True)
    assert [incident.data for incident in member.kept.incidents()] == ["kept"]
    member.kept.acknowledge(times, deletes_data=True)
    assert not list(member.kept.incidents())


def test_an_operators_copy_of_a_record_is_no_incident(member) -> None:
    shutil.copytree(record_of(member), f"{record_of(member)}.bak")
    assert len(list(member.kept.incidents())) == 1
