"""Tests what is removed from the repository, and what never is."""

import pytest
from hypothesis import given

from galera_swarm.services.backup.backup_agent import tidy
from galera_swarm.services.backup.backup_agent.catalogue import Catalogue, Keep
from galera_swarm.services.backup.backup_agent.plan import PlanError, Target, plan
from galera_swarm.services.backup.backup_agent.retention import expired
from tests.unit.services.backup.fakes import World
from tests.unit.services.backup.made import DAY, KEEPS, catalogue, histories, without


def gone(found: Catalogue, keep: Keep, now: int, since: int = 0) -> set[str]:
    return expired(found, keep, now=now, since=since, running_from=0)


def is_restorable(found: Catalogue, moment: int) -> bool:
    try:
        plan(found, "-", Target(moment=moment))
    except PlanError:
        return False
    return True


@given(histories(), KEEPS)
def test_every_moment_of_the_window_stays_restorable_through_daily_cleanup(
    found: Catalogue, keep: Keep
) -> None:
    entries = sorted([*found.backups, *found.logs], key=lambda entry: entry.at)
    removed: set[str] = set()
    for now in (entry.at for entry in found.backups):
        so_far = without(found, {entry.id for entry in entries if entry.at > now})
        removed |= gone(without(so_far, removed), keep, now)
        left, cutoff = without(so_far, removed), now - max(keep.daily, 1) * DAY
        assert so_far.backups[-keep.last :] == left.backups[-keep.last :]
        for moment in {cutoff, *(entry.at + shift for entry in entries for shift in (-1, 0, 1))}:
            if cutoff <= moment <= now:
                assert is_restorable(left, moment) == is_restorable(so_far, moment), moment


@given(histories(), KEEPS)
def test_long_afterwards_only_what_the_policy_names_is_left(found: Catalogue, keep: Keep) -> None:
    left = without(found, gone(found, keep, 1000 * DAY))
    assert left.logs == []
    assert len(left.backups) <= sum(keep)


def daily(days: int, tags: str = "") -> str:
    return "".join(
        f"b{day} full line=x.1.s name=n{day} at={day * DAY} gtid=1-1-{day} {tags}\n"
        f"l{day} logs line=x.1.s first={day - 1} last={day} at={day * DAY}\n"
        for day in range(1, days + 1)
    )


def test_the_default_policy_after_a_hundred_days() -> None:
    found = catalogue(daily(100))
    left = without(found, gone(found, Keep(3, 7, 4, 6), 100 * DAY + 60))
    assert [int(entry.id[1:]) for entry in left.backups] == [30, 58, 80, 87, 89, *range(93, 101)]
    assert [int(log.id[1:]) for log in left.logs] == list(range(93, 101))


def test_the_backup_that_follows_a_gap_stays_though_a_later_one_is_of_the_same_day() -> None:
    hours = "".join(
        f"b{hour} full line=x.1.s name=n{hour} at={hour * 3600} gtid=1-1-{hour}\n" for hour in (10, 12, 14)
    )
    found = catalogue(hours + "l logs line=x.1.s first=10 last=20 at=72000")
    assert gone(found, Keep(1, 7, 0, 0), DAY) == {"b12"}


@pytest.mark.parametrize(("tags", "kept"), [("keep=3.30.0.0", 31), ("", 40), ("keep=1.1.0.0", 8)])
def test_a_new_stack_does_not_shorten_the_history_of_the_one_it_restores(tags: str, kept: int) -> None:
    found = catalogue(daily(40, tags))
    assert (
        len(without(found, gone(found, Keep(3, 7, 0, 0), 40 * DAY + 60, since=40 * DAY + 1)).backups) == kept
    )
    assert len(without(found, gone(found, Keep(3, 7, 0, 0), 40 * DAY + 60)).backups) == 8, (
        "its own it shortens"
    )


def test_parts_expire_with_their_backup_and_a_possibly_running_backup_stays() -> None:
    found = catalogue(daily(3) + "r1 rows of=n1\ne1 end of=n1\nr3 rows of=n3\nu full name=n9")
    keep = Keep(1, 0, 0, 0)
    assert gone(found, keep, 9 * DAY) >= {"r1", "e1"}
    assert gone(found, keep, 9 * DAY).isdisjoint({"r3", "u"})
    assert "u" in expired(found, keep, now=9 * DAY, since=0, running_from=601)


PRUNED = "to repack:  {} blobs / 1 MiB\nunused size after prune: 3 MiB ({}% of remaining size)\n"


@pytest.mark.parametrize(
    ("output", "more"),
    [
        (PRUNED.format(9, 31.5), True),
        (PRUNED.format(9, 4.99), False),
        (PRUNED.format(0, 40), False),
        ("", False),
    ],
)
def test_there_is_more_to_prune_as_long_as_restic_would(output: str, more: bool) -> None:
    assert tidy.has_more_to_prune(output) == more


@pytest.mark.parametrize(("must_yield", "portions"), [(False, [256, 512, 1024]), (True, [256])])
def test_a_long_prune_runs_in_portions_and_yields_to_a_backup(
    world: World, monkeypatch: pytest.MonkeyPatch, must_yield: bool, portions: list[int]
) -> None:
    monkeypatch.setattr(tidy.time, "sleep", lambda _: None)
    world.repository.pruned = iter([PRUNED.format(9, 50)] * 2)
    assert tidy.tidy(world.agent(1), must_yield=lambda: must_yield) != must_yield
    assert world.repository.commands == [("prune", f"--max-repack-size={mib}M") for mib in portions]


def test_before_a_backup_failed_uploads_are_pruned_without_repacking(world: World) -> None:
    unfinished = world.repository.add("full", "name=n")
    agent = world.agent(1)
    tidy.tidy(agent, before_backup=True)
    assert world.repository.commands[1:] == [("forget", unfinished), ("prune", "--max-repack-size=0M")]


@pytest.mark.parametrize(
    ("middle", "stays"),
    [
        ("line=x.1.s gtid=1-1-15 version=10.11", False),
        ("line=x.1.s gtid=1-1-15 version=11.8", True),
        ("line=y.1.s gtid=1-1-15 version=10.11", True),
        ("line=x.1.s gtid=1-1-5 version=10.11", True),
        ("line=x.1.s gtid=1-1-25 version=10.11", True),
    ],
)
def test_a_recent_backup_goes_only_if_an_older_backup_leads_to_its_data(middle: str, stays: bool) -> None:
    found = catalogue(f"""a full at=100 line=x.1.s gtid=1-1-10 version=10.11
        b full at=200 {middle}
        l logs at=300 line=x.1.s first=0 last=20
        c full at=400 line=z.1.s gtid=1-1-1""")
    assert gone(found, Keep(1, 0, 0, 0), 500) == (set() if stays else {"b"})


@pytest.mark.parametrize(("line", "removed"), [("x.1.s", {"k"}), ("y.1.s", set())])
def test_only_a_log_of_the_same_timeline_replaces_another(line: str, removed: set[str]) -> None:
    found = catalogue(f"k logs at=100 line=x.1.s first=0 last=5\nl logs at=200 line={line} first=0 last=9")
    assert gone(found, Keep(1, 0, 0, 0), 500) == removed


def test_an_old_backup_waits_for_the_log_while_archiving_is_stuck() -> None:
    found = catalogue(f"a full at=100 line=x.1.s gtid=1-1-1\nb full at={3 * DAY} line=x.1.s gtid=1-1-9")
    assert gone(found, Keep(1, 0, 0, 0), 3 * DAY) == set()
    assert gone(found, Keep(1, 0, 0, 0), 5 * DAY) == {"a"}
