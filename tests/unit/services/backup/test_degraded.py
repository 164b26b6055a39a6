"""The log is archived for as long as any member takes writes."""

import pytest

from galera_swarm.services.backup.backup_agent import daemon, peers, timeline
from galera_swarm.services.backup.backup_agent.agent import Agent
from galera_swarm.services.backup.backup_agent.archive import Archiver
from galera_swarm.services.backup.backup_agent.catalogue import Marker
from galera_swarm.services.backup.backup_agent.plan import NEWEST, PlanError, plan
from galera_swarm.services.backup.backup_agent.schedule import Note
from tests.unit.services.backup.archiving import back_up, blocked, reach, rounds, skip, state
from tests.unit.services.backup.fakes import FakeClock, World


def degraded(world: World, clock: FakeClock, states: tuple[int, ...]) -> list[Archiver]:
    back_up(world, clock)
    archivers = rounds(world, clock, 4)
    for member, member_state in zip(world.members, states, strict=True):
        member.state = member_state
    return rounds(world, clock, 1, archivers)


def ddl_without_effect(world: World) -> None:
    world.members[0].ddl += 1
    skip(world, 1, 2, 3)


@pytest.mark.parametrize("states", [(2, 2, 2), (2, 0, 0), (2, 1, 0), (4, 0, 0), (4, 3, 0)], ids=str)
def test_each_round_archives_all_writes_despite_ddl_without_effect(
    world: World, clock: FakeClock, states: tuple[int, ...]
) -> None:
    archivers = degraded(world, clock, states)
    for _ in range(5):
        ddl_without_effect(world)
        world.commit()
        written = world.members[0].number
        rounds(world, clock, 1, archivers)
        assert (reach(world) >= written, state(world, clock)) == (True, "good")


def test_a_donor_begins_a_timeline_after_a_lossy_bootstrap(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(timeline, "server_version", lambda: "11.8.9")
    archivers = degraded(world, clock, (2, 0, 0))
    (world.members[0].volume / ".galera-swarm" / "lineage").write_text("100/ef\n")
    rounds(world, clock, 1, archivers)
    with pytest.raises(PlanError, match="a new GTID timeline began"):
        plan(world.repository.catalogue(), "-", NEWEST)


def test_a_desynced_member_that_applies_nothing_hands_over(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As under FLUSH TABLES WITH READ LOCK, when the cluster only looks idle from there."""
    archivers, write = degraded(world, clock, (2, 2, 2)), peers.write_marker

    def unless_locked(agent: Agent) -> Marker:
        if agent.config.member == "galera-1":
            blocked()
        return write(agent)

    monkeypatch.setattr(peers, "write_marker", unless_locked)
    for member in world.members[1:]:
        member.commit(member.number + 1)
    rounds(world, clock, 2, archivers)
    assert world.notes["nologs"].member == "galera-1"


def test_an_unlogged_write_among_ddl_is_one_gap_and_the_archive_catches_up(
    world: World, clock: FakeClock
) -> None:
    archivers = degraded(world, clock, (4, 0, 0))
    skip(world, 1)
    unlogged = world.members[0].number
    for _ in range(8):
        ddl_without_effect(world)
        rounds(world, clock, 1, archivers)
    unknown = {skipped.after for log in world.repository.catalogue().logs for skipped in log.unknown}
    assert (unknown, state(world, clock)) == ({unlogged - 1}, "failed")
    assert reach(world) == world.members[0].number


def test_a_file_that_waits_for_other_members_does_not_hold_back_older_files(
    world: World, clock: FakeClock
) -> None:
    archivers, written = degraded(world, clock, (4, 0, 0)), []
    for _ in range(8):
        skip(world, 1)
        written.append(world.members[0].number)
        rounds(world, clock, 1, archivers)
    assert (reach(world) >= written[-4], state(world, clock)) == (True, "failed")


@pytest.mark.parametrize(("has_unlogged", "expected"), [(False, "good"), (True, "failed")])
def test_the_writers_ddl_is_counted_while_gtids_differ(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch, has_unlogged: bool, expected: str
) -> None:
    monkeypatch.setattr(timeline, "server_version", lambda: "10.11.14")
    world.notes.update(apart=Note("m", 1, "why"), tried=Note("m", 1, "0 10.11.14"))
    for member in world.members[:2]:
        member.number += 7
    line = timeline.present(world.agent(3), world.notes).name
    world.repository.add("full", f"line={line}", f"at={clock.now}", "gtid=1-1-100")
    world.notes["full"] = Note("galera-3", clock.now)
    archivers = rounds(world, clock, 4)
    ddl_without_effect(world)
    if has_unlogged:
        skip(world, 3)
    rounds(world, clock, 2, archivers)
    assert state(world, clock) == expected


@pytest.mark.parametrize("kept", [1, 2])
def test_a_log_that_keeps_expiring_before_it_is_archived_is_reported(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch, kept: int
) -> None:
    archivers, member = degraded(world, clock, (4, 0, 0))[2:], world.members[0]
    rotate = member.rotate

    def rotate_and_expire() -> None:
        rotate()
        member.purged = len(member.files) - kept

    monkeypatch.setattr(member, "rotate", rotate_and_expire)
    for _ in range(6):
        world.commit()
        rounds(world, clock, 1, archivers)
    assert [line.state for line in daemon.health_now(world.agent(1)) if line.what == "log"] in (
        ["late"],
        ["failed"],
    )
