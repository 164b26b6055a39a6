"""When a member's binary log is purged before it expires."""

from types import SimpleNamespace

import pytest

from services.backup.backup_agent import daemon, member_log, purge
from services.backup.backup_agent.archive import Archiver
from services.backup.backup_agent.schedule import Note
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
    """Several snapshots were archived two hours ago, and nothing since."""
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


ROWS = ("gap", "missing", "apart", "unproven", "job", "line")


@pytest.mark.parametrize("case", [*ROWS, "room", "small", "recent", "replica", "sst", "lost", "other GTIDs"])
def test_in_doubt_the_log_stays(world: World, clock: FakeClock, disk: SimpleNamespace, case: str) -> None:
    if case in ROWS:
        world.notes[case] = Note("galera-3", clock.now, "other")
    disk.used, disk.free = {"room": (80, 20), "small": (900, 100)}.get(case, (90, 10))
    clock.now -= 7200 * (case == "recent")
    world.members[1].is_followed = case == "replica"
    world.members[0].state = 1 if case == "sst" else 4
    if case == "lost":
        del world.repository.snapshots[3:8]
    if case == "other GTIDs":
        token = world.notes["count"].text.encode()
        for path in world.members[0].volume.glob("log.*"):
            path.write_bytes(path.read_bytes().replace(token, b"x" * len(token)))
    purge.watch(world.agent(1))
    assert not world.members[0].purged
    warns = any(line.what == "binlog" for line in daemon.health_now(world.agent(1)))
    assert warns == (case not in ("room", "small"))
