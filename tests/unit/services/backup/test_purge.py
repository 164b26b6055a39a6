"""Tests when a member's binary log is purged before it expires."""

from types import SimpleNamespace

import pytest

from galera_swarm.services.backup.backup_agent import daemon, member_log, purge
from galera_swarm.services.backup.backup_agent.archive import Archiver
from galera_swarm.services.backup.backup_agent.schedule import Note
from tests.unit.services.backup.archiving import back_up, reach, rounds
from tests.unit.services.backup.fakes import FakeClock, World


@pytest.fixture(autouse=True)
def disk(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """Return a nearly full disk, on which each log file takes 1 %."""
    usage = SimpleNamespace(used=90, free=10)
    monkeypatch.setattr(purge, "shutil", SimpleNamespace(disk_usage=lambda _: usage))
    return usage


@pytest.fixture(autouse=True)
def archivers(world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch) -> list[Archiver]:
    """Return archivers that archived several snapshots two hours ago, and nothing since."""
    monkeypatch.setattr(member_log, "_MOST_FILES", 2)
    back_up(world, clock)
    running = rounds(world, clock, 1)
    for n in range(14):
        world.commit(2)
        for member in world.members:
            member.rotate()
        rounds(world, clock, int(n < 10), running)
    clock.now += 7200
    return running


@pytest.mark.parametrize("changes_member", [False, True])
def test_the_archive_continues_after_all_have_purged(
    world: World, clock: FakeClock, archivers: list[Archiver], changes_member: bool
) -> None:
    for n in (1, 2, 3):
        purge.watch(world.agent(n))
    assert all(member.purged for member in world.members)
    world.members[2].state = 2 if changes_member else 4
    rounds(world, clock, 2, archivers)
    assert (reach(world), "gap" in world.notes) == (world.members[0].number, False)


@pytest.mark.parametrize(
    ("states", "phase", "purges"),
    [
        ((4, 4, 0), "", True),
        ((2, 0, 0), "", True),
        ((4, 4, 4), "detached", True),
        ((4, 4, 4), "following", False),
    ],
)
def test_neither_parked_members_nor_a_finished_migration_prevent_it(
    world: World, states: tuple[int, ...], phase: str, purges: bool
) -> None:
    world.replication_phase = phase
    for member, state in zip(world.members, states, strict=True):
        member.state = state
    purge.watch(world.agent(1))
    assert bool(world.members[0].purged) == purges


def watch(world: World) -> tuple[bool, bool]:
    """Let the first agent check its disk. Return whether it purged the log, and whether it warns about it."""
    purge.watch(world.agent(1))
    warns = any(line.what == "binlog" for line in daemon.health_now(world.agent(1)))
    return bool(world.members[0].purged), warns


KEPT, KEPT_WITH_WARNING = (False, False), (False, True)


@pytest.mark.parametrize(("used", "free"), [(80, 20), (900, 100)], ids=["enough room", "a small log"])
def test_the_log_stays_if_purging_is_needless_or_would_not_help(
    world: World, disk: SimpleNamespace, used: int, free: int
) -> None:
    disk.used, disk.free = used, free
    assert watch(world) == KEPT


@pytest.mark.parametrize("row", ["gap", "missing", "apart", "unproven", "job", "line"])
def test_the_log_stays_while_the_notebook_casts_doubt_on_the_archive(
    world: World, clock: FakeClock, row: str
) -> None:
    world.notes[row] = Note("galera-3", clock.now, "other")
    assert watch(world) == KEPT_WITH_WARNING


def test_a_recently_archived_log_stays(world: World, clock: FakeClock) -> None:
    clock.now -= 7200
    assert watch(world) == KEPT_WITH_WARNING


def test_the_log_stays_while_a_replica_follows_any_member(world: World) -> None:
    world.members[1].is_followed = True
    assert watch(world) == KEPT_WITH_WARNING


def test_the_log_stays_during_an_sst(world: World) -> None:
    world.members[0].state = 1
    assert watch(world) == KEPT_WITH_WARNING


def test_the_log_stays_if_the_repository_has_lost_snapshots(world: World) -> None:
    del world.repository.snapshots[3:8]
    assert watch(world) == KEPT_WITH_WARNING


def test_a_log_with_other_gtids_than_the_archive_stays(world: World) -> None:
    token = world.notes["count"].text.encode()
    for path in world.members[0].volume.glob("log.*"):
        path.write_bytes(path.read_bytes().replace(token, b"x" * len(token)))
    assert watch(world) == KEPT_WITH_WARNING
