"""Tests what an agent starts by itself, and what a backup records in the notebook. The stream is a fake."""

import shutil
from dataclasses import replace
from unittest.mock import Mock

import pytest

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.backup.backup_agent import daemon, restore_test, stream, tables, take
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.notebook import TakenError, after_restore
from galera_swarm.services.backup.backup_agent.restic import TIMED_OUT, WRONG_PASSWORD, ResticError
from galera_swarm.services.backup.backup_agent.schedule import Note, is_test_due, latest_due, may_retry
from galera_swarm.services.backup.backup_agent.sql import SqlError
from tests.unit.services.backup.fakes import FakeClock, World
from tests.unit.services.backup.scheduling import poll, tested  # noqa: F401 -- an autouse fixture


def test_the_first_backup_and_its_restore_test_start_at_once(
    world: World,
    clock: FakeClock,
    tested: list[str],  # noqa: F811
) -> None:
    assert poll(world) == ["galera-3"]
    (backup,) = world.repository.catalogue().backups
    assert (backup.at, backup.gtid, backup.size, str(backup.keep)) == (
        clock.now - 1,
        (1, 1, 102),
        77,
        "3.7.4.6",
    )
    assert wait_for(lambda: tested == ["galera-3"], 60)
    assert not (world.agent(3).config.backup_dir / "wish").exists()
    assert poll(world) == ["galera-3"]


@pytest.mark.parametrize("is_seeded", [False, True], ids=["after an SST", "after a restore"])
def test_a_backup_has_the_position_of_the_binary_log_and_of_what_came_before_that(
    world: World, is_seeded: bool
) -> None:
    for member in world.members:
        member.log(Gtid(0, 70, 9))
        member.log(Gtid(5, 70, 3))
    world.members[2].receive_data(*[Gtid(5, 70, 1)] * is_seeded)
    for gtid in (Gtid(1, 44, 101), Gtid(0, 70, 20), Gtid(2, 44, 1), Gtid(0, 71, 12)):
        world.members[2].log(gtid)
    assert poll(world) == ["galera-3"]
    (backup,) = world.repository.catalogue().backups
    assert (backup.gtid, backup.foreign) == ((1, 1, 102), ((5, 70, 3), (0, 70, 20), (0, 71, 12)))


def test_a_member_that_has_just_started_stays_free_for_joiners(world: World, clock: FakeClock) -> None:
    world.members[1].state, world.members[2].started = 1, clock.now - 20
    assert poll(world) == []
    clock.now += 101
    assert poll(world) == ["galera-3"]


def test_an_empty_cluster_on_an_older_repository_waits_for_its_restore(world: World) -> None:
    world.repository.add("full", "member=old", "line=x.1.s", "at=5", "gtid=1-1-5")
    assert poll(world) == ["old"]
    world.tables = [["shop", "orders"]]
    assert poll(world) == ["old", "galera-3"]


def test_after_a_failure_the_next_member_is_backed_up(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patched:
        patched.setattr(take, "server_version", lambda: "11.4.9")
        with pytest.raises(BackupError):
            poll(world)
    assert world.notes["failure"].text.startswith("1 galera-3 runs 11.8.9, and this agent still has")
    assert poll(world) == []
    clock.now += 30
    assert poll(world) == ["galera-2"]
    assert "failure" not in world.notes


def test_two_backups_never_run_at_once(world: World, clock: FakeClock) -> None:
    world.notes["job"] = Note("galera-3", clock.now)
    assert poll(world) == []
    with pytest.raises(TakenError):
        take.take(world.agent(3))
    assert "failure" not in world.notes


def test_low_disk_space_is_recorded_until_it_changes(world: World) -> None:
    agent = world.agent(1)
    for percent, is_noted in ((101, True), (0, False)):
        config = replace(agent.config, store_dir=world.root, free_percent=percent)
        daemon.watch_space(replace(agent, config=config))
        assert ("beside galera-1, has only" in world.notes["room"].text) == is_noted


def test_a_report_of_low_space_that_commits_late_is_withdrawn(world: World, clock: FakeClock) -> None:
    agent = world.agent(1)
    agent = replace(agent, config=replace(agent.config, store_dir=world.root, free_percent=0))
    daemon.watch_space(agent)
    world.notes["room"] = Note("galera-1", clock.now, "0 the disk is full")
    daemon.watch_space(agent)
    assert "room" not in world.notes


def test_a_restore_keeps_what_the_stack_knows_of_its_repository(world: World, clock: FakeClock) -> None:
    present = {
        "born": Note("galera-1", 7),
        "proof": Note("galera-3", 9, "it's ok"),
        "full": Note("galera-3", 8),
    }
    world.notes.clear()
    world.replicate(world.members[0], after_restore("galera-1", present))
    assert (world.notes["born"], world.notes["proof"]) == (present["born"], present["proof"])
    assert (world.notes["line"].at, "full" in world.notes) == (clock.now, False)


@pytest.fixture
def postponed(world: World, clock: FakeClock) -> World:
    """Return a cluster whose scheduled backup waits, because an SST leaves only the writer Synced."""
    world.notes["full"] = Note("galera-3", clock.now)
    clock.now = latest_due(clock.now + 86400, world.agent(1).config.schedule)
    world.members[1].state, world.members[2].state = 2, 1
    assert poll(world) == []
    return world


def test_the_donor_takes_a_postponed_backup_once_it_is_synced(postponed: World) -> None:
    postponed.members[1].state = 4
    assert poll(postponed) == ["galera-2"]


def test_the_writer_takes_a_postponed_backup_when_the_others_are_gone(postponed: World) -> None:
    postponed.members[1].state = postponed.members[2].state = 0
    assert poll(postponed) == ["galera-1"]


def test_the_writer_takes_a_backup_that_was_postponed_for_hours(postponed: World, clock: FakeClock) -> None:
    clock.now += 3 * 3600
    assert poll(postponed) == ["galera-1"]


def test_the_writer_takes_a_requested_backup_during_an_sst(postponed: World) -> None:
    take.take_when_free(postponed.agent(1))
    assert poll(postponed) == ["galera-1"]


@pytest.mark.parametrize("row", ["gap", "due"])
def test_the_writer_takes_an_urgent_backup_during_an_sst(
    postponed: World, clock: FakeClock, row: str
) -> None:
    postponed.notes[row] = Note("galera-1", clock.now)
    assert poll(postponed) == ["galera-1"]


@pytest.mark.parametrize("result", ["proof", "untested"])
def test_retention_runs_after_the_agent_died_during_the_checksums(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch, result: str
) -> None:
    world.notes[result] = Note("galera-3", clock.now)
    monkeypatch.setattr(tables, "record", Mock(side_effect=SystemExit))
    with pytest.raises(SystemExit):
        poll(world)
    shutil.rmtree(world.agent(3).config.spool)
    poll(world)
    poll(world)
    assert [command[0] for command in world.repository.commands].count("prune") == 1


def test_a_backup_without_checksums_says_what_it_has_left_out(world, monkeypatch, capsys):
    monkeypatch.setattr(tables, "record", Mock(side_effect=BackupError("timed out")))
    take.take_when_free(world.agent(3))
    assert "LEFT OUT: the backup has no checksums" in "".join(capsys.readouterr())


def states(world: World) -> dict[str, str]:
    return {line.what: line.state for line in daemon.health_now(world.agent(3))}


def test_backups_that_fail_late_are_reported_and_pause_unless_there_is_a_gap(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        clock.now += 3600
        raise BackupError

    with monkeypatch.context() as patched:
        patched.setattr(stream, "save", fail)
        for state in ("none", "none", "failed"):
            with pytest.raises(BackupError):
                poll(world)
            assert states(world)["backup"] == state
            clock.now += 300
    assert poll(world) == []
    assert may_retry(world.notes, clock.now + 3300)
    world.notes["gap"] = Note("galera-1", clock.now)
    assert (poll(world), states(world)["backup"]) == (["galera-2"], "good")


def test_a_failing_cleanup_backs_off_and_is_reported_until_it_succeeds(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    world.notes["proof"] = Note("galera-3", clock.now)
    monkeypatch.setattr(daemon, "tidy", Mock(side_effect=[*[BackupError("denied")] * 2, OSError(), True]))
    monkeypatch.setattr(daemon, "time", Mock(monotonic=lambda: clock.now))
    scheduler, found = daemon.Scheduler(world.agent(3)), []
    for _ in range(8):
        scheduler.poll()
        found.append(states(world).get("cleanup"))
        clock.now += 300
    assert found == [*[None] * 3, *["failed"] * 4, None]


def test_a_new_backup_ends_the_back_off_of_a_cleanup(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    world.notes["proof"] = Note("galera-3", clock.now)
    monkeypatch.setattr(daemon, "tidy", tidy := Mock(side_effect=BackupError("denied")))
    scheduler = daemon.Scheduler(world.agent(3))
    scheduler.poll()
    clock.now += 1
    take.take(world.agent(2))
    scheduler.poll()
    assert tidy.call_count == 2


def test_requested_backups_that_keep_failing_are_retried(world: World, clock: FakeClock) -> None:
    poll(world)
    world.notes["failure"] = Note("galera-3", clock.now, "3 the repository is down")
    clock.now += 300
    poll(world)
    assert states(world)["backup"] == "good"


def test_a_failed_restore_test_ends_the_pause_after_late_failures(world: World, clock: FakeClock) -> None:
    world.notes.update(failure=Note("", clock.now, "3 killed"), lasted=Note("", clock.now, "14400"))
    world.notes["due"] = Note("", clock.now)
    assert may_retry(world.notes, clock.now + 300)


def test_an_unexpected_error_counts_as_a_failure(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stream, "save", Mock(side_effect=KeyError))
    monkeypatch.setattr(restore_test, "plan", Mock(side_effect=KeyError))
    with pytest.raises(KeyError):
        poll(world)
    with pytest.raises(KeyError):
        restore_test.run_test(world.agent(3), world.root / "data", "-")
    assert (world.notes.failures, states(world)["proof"]) == (1, "failed")


@pytest.mark.parametrize(
    ("status", "state", "is_repeated"), [(TIMED_OUT, "warning", True), (WRONG_PASSWORD, "failed", False)]
)
def test_a_restore_test_is_repeated_after_an_hour_if_the_repository_did_not_answer(
    world: World,
    clock: FakeClock,
    monkeypatch: pytest.MonkeyPatch,
    status: int,
    state: str,
    is_repeated: bool,
) -> None:
    poll(world)
    monkeypatch.setattr(restore_test, "_awaited", Mock(side_effect=ResticError("no listing", status)))
    with pytest.raises(ResticError):
        restore_test.run_test(world.agent(3), world.root / "data", "-")
    assert states(world)["proof"] == state
    assert not is_test_due(world.notes, due=0, now=clock.now + 60)
    assert is_test_due(world.notes, due=0, now=clock.now + 3600) == is_repeated


def test_a_failing_step_backs_off_unless_the_cluster_is_down(monkeypatch: pytest.MonkeyPatch) -> None:
    pauses, denied = list[float](), BackupError("denied")
    monkeypatch.setattr(daemon, "time", Mock(sleep=pauses.append))
    with pytest.raises(SystemExit):
        daemon.repeat(Mock(side_effect=[*[denied] * 5, 120, denied, *[SqlError("down")] * 2, SystemExit]))
    assert pauses == [5, 10, 20, 40, 40, 120, 5, 5, 5]


@pytest.mark.parametrize(("mib", "state"), [(50, None), (60, "warning")])
def test_an_index_that_outgrows_the_memory_is_reported(world: World, mib: int, state: str | None) -> None:
    (cached := world.agent(3).config.spool / "cache/0123/index/ab").mkdir(parents=True)
    with (cached / "abcd").open("w") as file:
        file.truncate(mib << 20)
    assert states(world).get("index") == state


@pytest.mark.parametrize(("claim", "what"), [("job", "backup"), ("reading", "proof")])
def test_late_work_that_still_runs_says_so(world: World, clock: FakeClock, claim: str, what: str) -> None:
    clock.now += 3 * 86400
    world.notes[claim] = Note("galera-3", clock.now)
    assert [line.what for line in daemon.health_now(world.agent(3)) if "is running" in line.trouble] == [what]


@pytest.mark.parametrize(("has_gap", "state"), [(False, "none"), (True, "failed")])
def test_a_restart_of_the_agent_hides_no_gap(
    world: World, clock: FakeClock, has_gap: bool, state: str
) -> None:
    clock.now += 1
    (world.agent(3).config.spool / daemon.ARCHIVED).unlink(missing_ok=True)
    if has_gap:
        world.notes["gap"] = Note("galera-3", clock.now, "the backup repository is new")
    assert states(world)["log"] == state


@pytest.mark.parametrize(
    ("recorded", "state"), [("", "none"), ("7 db-1:/b", "none"), ("6 db-1:/b", "failed")]
)
def test_the_log_has_failed_until_a_new_repository_is_opened(
    world: World, clock: FakeClock, recorded: str, state: str
) -> None:
    config = world.agent(3).config
    config.secret("place").write_text("7 db-1:/b")
    (config.spool / daemon.ARCHIVED).unlink(missing_ok=True)
    world.notes["place"] = Note("galera-3", clock.now, recorded)
    assert states(world)["log"] == state
