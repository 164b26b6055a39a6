"""A wrong clock deletes nothing, stops no schedule, and does not change what the newest state is."""

from dataclasses import replace
from unittest.mock import Mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.backup.backup_agent import daemon, health, tidy
from galera_swarm.services.backup.backup_agent.catalogue import Backup, Catalogue, Keep, Log, rank_tags
from galera_swarm.services.backup.backup_agent.plan import NEWEST, PlanError, Target, plan, plan_lines
from galera_swarm.services.backup.backup_agent.retention import expired
from galera_swarm.services.backup.backup_agent.schedule import Note, Notes, Standing, archivers
from tests.unit.services.backup.archiving import rounds
from tests.unit.services.backup.fakes import FakeClock, World
from tests.unit.services.backup.made import DAY, KEEPS, catalogue, histories, without
from tests.unit.services.backup.scheduling import (
    poll,
    tested,  # noqa: F401 -- the fake stream
)

YEAR, START, STEP = 365 * DAY, 1_800_000_000, DAY // 4
ERRORS = [DAY, -DAY, YEAR, -YEAR]


def appended(found: Catalogue, entry: Backup | Log) -> Catalogue:
    tags = rank_tags(found.highest_rank, entry.at)
    entry = replace(entry, ranked=int(tags[0].partition("=")[2]) if tags else 0)
    if isinstance(entry, Backup):
        return replace(found, backups=[*found.backups, entry])
    return replace(found, logs=[*found.logs, entry])


def newest(found: Catalogue) -> object:
    try:
        route = plan(found, "-", NEWEST)
    except PlanError:
        return "refused"
    return route.backup.id, route.reached


@settings(derandomize=True, max_examples=200)
@given(histories(), st.sampled_from(ERRORS), st.sets(st.integers(0, 40), min_size=5))
def test_the_newest_state_is_the_same_whichever_entries_are_misdated(
    true: Catalogue, error: int, misdated: set[int]
) -> None:
    found = Catalogue()
    entries: list[Backup | Log] = [*true.backups, *true.logs]
    for index, entry in enumerate(sorted(entries, key=lambda entry: entry.at)):
        found = appended(found, replace(entry, at=START + entry.at + 3 * index + error * (index in misdated)))
    assert newest(found) == newest(true)


def advanced(found: Catalogue, step: int, error: int, keep: Keep) -> Catalogue:
    """Simulate six hours, each with one transaction and one log and every fourth with a backup, and then a
    cleanup.
    """
    now = START + step * STEP + error
    found = appended(found, Log(id=f"l{step}", at=now - 9, line="x.1.s", first=step - 1, last=step))
    if step % 4 == 0:
        taken = Backup(id=f"b{step}", name=f"n{step}", at=now - 5, line="x.1.s", gtid=Gtid(1, 1, step))
        found = appended(found, taken)
    if step < 55:  # the first cleanup follows two weeks of history
        return found
    return without(found, expired(found, keep, now=now, since=0, running_from=0, doubts_clock=True))


@settings(derandomize=True, max_examples=40, deadline=None)
@given(KEEPS, st.sampled_from(ERRORS), st.integers(56, 64), st.integers(1, 12))
def test_retention_keeps_what_it_would_with_a_right_clock_and_resumes(
    keep: Keep, error: int, begin: int, length: int
) -> None:
    window, true = 4 * max(keep.daily, 1), Catalogue()
    for step in range(begin):
        true = advanced(true, step, 0, keep)
    found = true
    for step in range(begin, begin + length + window + 16):
        true = advanced(true, step, 0, keep)
        found = advanced(found, step, (error + 77) * (step < begin + length), keep)
        assert newest(found) == newest(true)
        for number in range(step - window, step + 1):
            plan(found, "-", Target(gtid=Gtid(1, 1, number)))
        if step < begin + window:
            earlier = {entry.id for entry in true.backups if entry.gtid.number < begin}
            assert earlier <= {entry.id for entry in found.backups}
    assert len(found.logs) <= window + 5
    assert len(found.backups) <= 2 * sum(keep) + 2


def test_cleanup_after_a_hundred_days_off_keeps_the_log(world: World, clock: FakeClock) -> None:
    poll(world)
    rounds(world, clock, 1)
    before = world.repository.catalogue().logs
    clock.now += 100 * DAY
    poll(world)
    assert tidy.tidy(world.agent(3))
    assert world.repository.catalogue().logs == before != []


@pytest.mark.parametrize("error", ERRORS)
def test_backups_continue_and_the_last_timeline_is_restored(
    world: World, clock: FakeClock, error: int
) -> None:
    """All clocks are wrong together, so none is outvoted: the case of a lone member."""
    for count, jump in enumerate((0, error, -error), start=1):
        clock.now += jump
        world.notes["line"] = Note("galera-1", clock.now, f"line{count}")
        rounds(world, clock, 1)
        for _ in range(2):
            clock.now += 20
            assert len(poll(world)) == count
        rounds(world, clock, 1)
        route = plan(world.repository.catalogue(), "-", NEWEST)
        assert (route.backup.line[:5], route.reached.number) == (f"line{count}", world.members[0].number)


@pytest.mark.parametrize(
    ("row", "ahead"),
    [
        *((row, []) for row in ("full", "gap", "due", "failure", "job", "untested", "proof")),
        ("born", ["born"]),
    ],
)
def test_a_record_from_the_future_neither_stops_backups_nor_repeats_them(
    world: World, clock: FakeClock, row: str, ahead: list[str]
) -> None:
    poll(world)
    world.notes[row] = world.notes.get(row, Note("m", 0, "1"))._replace(at=clock.now + YEAR)
    poll(world)
    assert [key for key, note in world.notes.items() if note.at > clock.now] == ahead
    world.notes.pop("job", None)  # the fake's claims do not expire
    count = len(poll(world))
    clock.now += DAY
    assert len(poll(world)) == len(poll(world)) == count + 1


def test_nothing_from_the_future_is_good() -> None:
    notes = Notes({key: Note("m", START + YEAR) for key in ("born", "full", "proof")})
    lines = health.of_backups(notes, START, schedule="0 3 * * *", verify="0 5 * * *")
    assert {line.state for line in [*lines, health.of_archive(notes, START, START + YEAR, "")]} == {"late"}


@pytest.mark.parametrize(
    ("clocks", "turn"),
    [((0, 0, 50), "3"), ((0, 0, DAY), "2"), ((DAY, DAY, 0), "2"), ((0, DAY), "2"), ((0, DAY, YEAR), "3")],
)
def test_only_a_majority_takes_the_turn_from_a_member(clocks: tuple[int, ...], turn: str) -> None:
    assert (
        archivers([Standing(str(n), str(n), 4, ahead) for n, ahead in enumerate(clocks, start=1)])[0] == turn
    )


@pytest.mark.parametrize("error", ERRORS)
@pytest.mark.parametrize("n", [1, 3])
def test_skew_is_reported_and_nothing_is_pruned_or_unlocked(world: World, error: int, n: int) -> None:
    world.members[2].ahead, repository = error, Mock()
    agent = replace(world.agent(n), repository=repository)
    daemon.unlock(agent)
    assert not tidy.tidy(agent)
    assert [call[0] for call in repository.method_calls] == ["owned"]
    lines = {line.what: line for line in daemon.health_now(agent)}
    assert (lines["clock"].state, lines["clock"].trouble[:21]) == ("failed", "the clock of galera-3")
    assert ("backup" in lines) == (n == 1)


@pytest.mark.parametrize("tags", [f"at={YEAR}", "at=5 rank=9001"])
def test_a_moment_is_not_placed_by_dates_that_run_backwards(tags: str) -> None:
    found = catalogue(f"""b full at=9000 gtid=1-1-0 line=x.1.s
        x logs first=0 last=9 line=x.1.s {tags}
        y logs first=9 last=18 line=x.1.s at=20000""")
    with pytest.raises(PlanError, match="clock was set back"):
        plan(found, "-", Target(moment=20000))
    assert plan(found, "-", NEWEST).reached.number == 18


def test_a_later_test_result_replaces_one_from_the_future() -> None:
    found = catalogue("b full name=b at=1\nq proof of=b failed=why rank=601\np proof of=b until=9")
    assert found.test_result_of(found.backups[0]) == found.parts[0]


def test_the_newest_state_has_the_date_that_was_written_last() -> None:
    found = catalogue(f"""b full at=9000 gtid=1-1-0 line=x.1.s
        x logs first=0 last=9 line=x.1.s at={YEAR}
        y logs first=9 last=18 line=x.1.s at=20000 rank={YEAR + 1}""")
    assert plan_lines(found, plan(found, "-", NEWEST))[-1] == "until 20000 1-1-18"
