"""The archive of the binary log: where it continues, and how gaps are handled."""

import itertools
from collections.abc import Iterator

import pytest
from hypothesis import given

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.backup.backup_agent import binlog
from galera_swarm.services.backup.backup_agent.archive import ARCHIVED
from galera_swarm.services.backup.backup_agent.catalogue import Catalogue
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.gaps import LogFile, files_after, gaps, log_file
from galera_swarm.services.backup.backup_agent.schedule import Note
from tests.unit.services.backup import made
from tests.unit.services.backup.archiving import back_up, reach, rounds
from tests.unit.services.backup.fakes import FakeClock, World


def ranges(world: World) -> list[tuple[int, int]]:
    return [(log.first, log.last) for log in world.repository.catalogue().logs]


def receive_data(world: World, *numbers: int) -> None:
    for n in numbers:
        world.members[n - 1].receive_data()


def test_each_snapshot_replaces_the_one_before_and_an_idle_cluster_costs_few(
    world: World, clock: FakeClock
) -> None:
    archivers = rounds(world, clock, 1)
    for _ in range(10):
        world.commit(2)
        rounds(world, clock, 1, archivers)
    assert ranges(world) == [(100, 132)], "with the agent's markers"
    last_write = clock.now
    rounds(world, clock, 1, archivers)
    assert world.repository.catalogue().logs[-1].at > last_write
    rounds(world, clock, 20, archivers)
    assert ranges(world) == [(100, 132)] * 3
    assert (world.members[2].volume / "spool" / ARCHIVED).read_text() == f"{clock.now}\n"


def test_transactions_that_only_the_writer_has_logged_are_archived_by_its_agent(
    world: World, clock: FakeClock
) -> None:
    """As after a restore: clients write to the first member while the others still receive its data."""
    back_up(world, clock)
    world.commit(25)
    receive_data(world, 2, 3)
    world.commit(5)
    rounds(world, clock, 2)
    assert reach(world) == world.members[0].number
    assert {"gap", "missing"}.isdisjoint(world.notes)


@pytest.mark.parametrize("is_backed_up_since", [False, True])
def test_an_unfillable_gap_makes_a_backup_due_unless_one_follows_it(
    world: World, clock: FakeClock, is_backed_up_since: bool
) -> None:
    back_up(world, clock)
    world.commit(25)
    receive_data(world, 1, 2, 3)
    clock.now += 1
    if is_backed_up_since:
        world.commit()
        back_up(world, clock)
    rounds(world, clock, 12)
    assert "missing" not in world.notes
    assert world.notes["gap"].text[:23] == ("" if is_backed_up_since else "transactions 101 to 126")


def test_files_that_only_have_the_names_of_earlier_ones_supersede_nothing(
    world: World, clock: FakeClock
) -> None:
    back_up(world, clock)
    world.commit(5)
    archivers = rounds(world, clock, 1)
    world.commit(5)
    receive_data(world, 3)
    for _ in range(12):
        world.commit()
        rounds(world, clock, 1, archivers)
    assert (100, 107) in ranges(world)
    assert reach(world) == world.members[0].number


def test_a_long_backlog_goes_into_snapshots_of_bounded_size(world: World, clock: FakeClock) -> None:
    back_up(world, clock)
    for _ in range(230):
        world.commit()
        world.members[2].rotate()
    rounds(world, clock, 1)
    assert sorted(ranges(world)) == [(100, 200), (200, 300), (300, 332)]


def test_a_member_that_cannot_archive_reports_why_and_another_takes_over(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> str:
        message = "no route"
        raise BackupError(message)

    with monkeypatch.context() as patched:
        patched.setattr(world.repository, "save_files", refuse)
        archivers = rounds(world, clock, 3)
    assert (world.members[2].volume / "spool" / ARCHIVED).read_text() == "0\tno route\n"
    rounds(world, clock, 1, archivers)
    assert [log.member for log in world.repository.catalogue().logs] == ["galera-2"]


@pytest.mark.parametrize(("percent", "archives"), [(7, True), (4, False)])
def test_archiving_continues_longer_than_backups_on_a_filling_disk(
    world: World, clock: FakeClock, percent: int, archives: bool
) -> None:
    world.notes["room"] = Note("galera-1", clock.now, f"{percent} little is left")
    rounds(world, clock, 1)
    assert bool(ranges(world)) == archives


@pytest.mark.parametrize(
    ("before", "first", "found"),
    [
        ("1-1-5,2-1-9", "1-1-6", LogFile(name="f", before=5)),
        ("1-1-5", "1-1-4", LogFile(name="f", before=3, repeats=True)),
        ("2-1-9", "1-1-500", LogFile(name="f", before=499)),
        ("", "2-1-1", LogFile(name="f", before=None)),
        ("1-1-5,7-3-1", "1-1-6", LogFile(name="f", before=5, foreign=(Gtid(7, 3, 1),))),
    ],
)
def test_a_file_is_described_by_its_first_events(before: str, first: str, found: LogFile) -> None:
    assert log_file("f", binlog.head(made.log(before, [made.transaction(first)]), 1), 1, 2) == found


def test_the_start_is_found_without_reading_all_files() -> None:
    def endless() -> Iterator[LogFile]:
        for number in itertools.count(1_000_000, -10):
            assert number > 999_900
            yield LogFile(name=str(number), before=number)

    assert [file.before for file in files_after(endless(), 999_985)] == [999_980, 999_990, 1_000_000]


def test_no_file_leads_into_one_that_repeats_numbers() -> None:
    files = [
        LogFile(name="c", before=30),
        LogFile(name="b", before=15, repeats=True),
        LogFile(name="a", before=0),
    ]
    assert [file.name for file in files_after(files, 5)] == ["b", "c"]


@given(made.histories())
def test_gaps_are_exactly_what_is_missing_between_the_oldest_backup_and_the_newest_log(
    found: Catalogue,
) -> None:
    for line in {entry.line for entry in found.backups}:
        logs = [log for log in found.logs if log.line == line]
        start = min(entry.gtid.number for entry in found.backups if entry.line == line)
        numbers = range(start + 1, max((log.last for log in logs), default=0) + 1)
        missing = [n for n in numbers if not any(log.first < n <= log.last for log in logs)]
        assert [n for gap in gaps(found, line, 0) for n in range(gap.after + 1, gap.until + 1)] == missing
