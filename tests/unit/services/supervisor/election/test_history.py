"""What a member keeps of its views in the volume, and what it must never lose."""

import errno
import os
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.election.lineage import Point
from galera_swarm.services.supervisor.election.standing import LastView
from tests.unit.services.supervisor.election.cases import primary
from tests.unit.services.supervisor.election.member import JOIN, Member
from tests.unit.services.supervisor.election.tables import UUID_A, UUID_B


def full(*_arguments: object) -> None:
    raise OSError(errno.ENOSPC, "No space left on device")


@pytest.mark.parametrize("text", ["", "nonsense", f"{UUID_A} 5", f"{UUID_A} x g1", f"{UUID_A} 5 a;b"])
def test_a_corrupt_file_is_no_view(member: Member, text: str) -> None:
    member.volume.write("view", text)
    assert member.history.view() is None


def test_a_view_that_cannot_be_written_is_forgotten_rather_than_left_stale(
    member: Member, monkeypatch: pytest.MonkeyPatch
) -> None:
    member.park(1, "g1", 1)
    monkeypatch.setattr(Path, "replace", full)
    with pytest.raises(OSError, match="No space"):
        member.history.record_view(LastView(UUID_A, 5, ("g1", "g2")))
    assert not member.volume.has("view")


#: Consecutive Primary views, each a UUID and a seqno. A gap between seqnos means transactions.
@pytest.mark.parametrize(
    ("seen", "position", "first"),
    [
        ([], (UUID_A, 9), None),
        ([(UUID_A, 9)], (UUID_A, 9), 9),
        ([(UUID_A, 9)], (UUID_A, 10), None),
        ([(UUID_A, 9)], (UUID_B, 9), None),
        ([(UUID_A, 9), (UUID_A, 10), (UUID_A, 11)], (UUID_A, 11), 9),
        ([(UUID_A, 9), (UUID_A, 10), (UUID_A, 10)], (UUID_A, 10), 9),
        ([(UUID_A, 9), (UUID_A, 10), (UUID_A, 12)], (UUID_A, 12), 12),
        ([(UUID_A, 9), (UUID_B, 10)], (UUID_B, 10), 10),
        ([(UUID_A, 9), (UUID_A, 8)], (UUID_A, 9), None),
        ([(UUID_A, 9), (UUID_A, -1)], (UUID_A, 9), None),
        ([(UUID_A, 9), (UUID_A, -1), (UUID_A, 10)], (UUID_A, 10), 10),
    ],
)
def test_the_start_of_the_last_run_of_views(
    member: Member, seen: list[tuple[str, int]], position: tuple[str, int], first: int | None
) -> None:
    for uuid, seqno in seen:
        member.history.record_view(LastView(uuid, seqno, ("g1",)))
    assert member.history.quiet_since(*position) == first


@pytest.mark.parametrize(("position", "first"), [(8, None), (10, None), (11, 9)])
def test_views_lost_from_the_data_do_not_cover_reused_seqnos(
    member: Member, position: int, first: int | None
) -> None:
    """A bootstrap from before views that a power cut took from the data; no view is recorded afterwards."""
    for seqno in (9, 10, 11):
        member.history.record_view(LastView(UUID_A, seqno, ("g1",)))
    member.history.extend_lineage(UUID_A, position)
    assert member.history.quiet_since(UUID_A, 11) == first


def test_a_parked_member_waits_for_those_that_continued_without_it(member: Member) -> None:
    member.park(16, "g1,g2", 13)
    member.history.record_members_ahead(UUID_B, ["g3"])
    assert member.own.answer()["view"] == "g1,g2", "those of another cluster do not count"
    member.history.record_members_ahead(UUID_A, ["g2", "g3"])
    assert member.own.answer()["view"] == "g1,g2,g3"
    member.become_primary("g1,g2", 13)
    assert member.own.answer()["view"] == "g1,g2", "a server that runs tells its own"
    member.state.activity = "parked"
    member.history.extend_lineage(UUID_A, 16)
    assert member.own.answer()["view"] == "g1,g2", "a bootstrap ends the wait"


@pytest.mark.parametrize("discard", ["", "views", "yes"])
def test_discarding_data_forgets_its_view(member: Member, discard: str) -> None:
    member.park(16, "g1", 16)
    (member.paths.data / "galera.cache").touch()
    member.history.record_members_ahead(UUID_A, ["g2"])
    member.prepare_start(replace(JOIN, lineage=(Point(12, "aa"),), discard=discard), primary("g2"))
    assert member.volume.read("view") == ("" if discard else f"{UUID_A} 16 g1")
    assert not member.volume.has("ahead")
    assert (member.paths.data / "grastate.dat").exists() == bool(discard)
    assert (member.paths.data / "galera.cache").exists() != bool(discard)


@pytest.mark.parametrize(("view", "widened"), [("a", "a,b,c"), ("a,c", "a,c")])
def test_a_joiners_view_includes_a_primary_member(member: Member, view: str, widened: str) -> None:
    member.park(16, view, 17)
    member.history.widen_view(["b", "c"])
    assert member.volume.read("view") == f"{UUID_A} 17 {widened}"


def test_a_view_has_room_on_a_full_volume(member: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    """The reserve is freed for the write, and created again at the next start."""
    volume, view = member.volume, LastView(UUID_A, 5, ("g1", "g2"))
    volume.reserve_space()
    member.park(1, "g1", 1)
    monkeypatch.setattr(
        Path, "replace", lambda *paths: (full if volume.has("reserve") else os.rename)(*paths)
    )
    member.history.record_view(view)
    assert member.history.view() == view
    assert not volume.has("reserve")
    volume.reserve_space()
    assert (volume.keep / "reserve").stat().st_size == 65536


def test_failed_writes_leave_no_temporary_files(member: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match="No space"):
        member.volume.write_durably("view", "text")
    member.volume.write("view", "text")
    assert [path.name for path in member.volume.keep.iterdir()] == ["view"]


@pytest.mark.parametrize(
    ("kibibytes", "text"), [(12, "; the data volume has only 12 KiB left"), (99999999, "")]
)
def test_messages_mention_a_full_volume(member: Member, kibibytes: int, text: str) -> None:
    member.volume.space_kib = lambda: (kibibytes, 10**9)
    assert member.volume.room_left() == text
