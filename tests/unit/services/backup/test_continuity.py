"""Every transaction is archived once and in order, or a gap is reported and no restore crosses it."""

import tempfile
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.backup.backup_agent import health, member_log, peers, take, timeline, windows
from galera_swarm.services.backup.backup_agent.archive import Archiver
from galera_swarm.services.backup.backup_agent.catalogue import Keep, Owner
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.owner import ForeignError, require_own, without_other_stacks
from galera_swarm.services.backup.backup_agent.plan import NEWEST, PlanError, Target, plan, plan_lines
from galera_swarm.services.backup.backup_agent.retention import expired
from galera_swarm.services.backup.backup_agent.schedule import Note, Notes, may_retry
from galera_swarm.services.backup.backup_agent.sql import SqlError
from tests.unit.services.backup.archiving import back_up, blocked, rounds, skip, state
from tests.unit.services.backup.fakes import FakeClock, FakeMember, FakeNotebook, FakeRepository, World
from tests.unit.services.backup.history import History
from tests.unit.services.backup.made import catalogue

STORE = """\
a full name=a at=100 gtid=1-1-10 line=x.1.s
b full name=b at=300 gtid=1-1-30 line=x.1.s
c full name=c at=350 gtid=1-1-35 line=x.1.s
l logs at=400 first=0 last=40 line=x.1.s unknown=20.22.200
"""


def test_a_restore_test_ends_at_a_gap() -> None:
    store = catalogue(STORE)
    assert [windows.end_of(store, entry).gtid for entry in store.backups] == [
        Gtid(1, 1, 20),
        Gtid(1, 1, 35),
        None,
    ]
    assert windows.is_open(store, store.backups[0])
    tested = catalogue(f"{STORE}p proof of=a until=200 gtid=1-1-20\n")
    assert not windows.is_open(tested, tested.backups[0])


@given(
    st.lists(st.sampled_from(["own", "archive", "rotate", "turn", (1,), (2,), (3,), (1, 2, 3)]), max_size=20)
)
@example([(1,), (2,), (3,)])
@example([(2,), "archive", "turn", (2,), (1, 2, 3), (2,), "rotate"])
def test_unlogged_writes_are_archived_and_failed_ddl_is_no_gap(steps: list[str | tuple[int, ...]]) -> None:
    with tempfile.TemporaryDirectory() as root, pytest.MonkeyPatch.context() as patched:
        patched.setattr(member_log, "_MOST_FILES", 3)
        history = History(Path(root), FakeClock(patched))
        for step in ["backup", *steps, *["archive"] * 4]:
            if isinstance(step, str):
                history.step(step)
            else:
                skip(history.world, *step)
                history.order += [Gtid(1, 1, history.world.members[0].number)] * (len(step) == 1)
        assert history.restored(NEWEST) == history.order
        assert "gap" not in history.world.notes


def test_a_skip_that_no_other_log_reaches_fails_until_a_backup_follows(
    world: World, clock: FakeClock
) -> None:
    back_up(world, clock)
    archivers = rounds(world, clock, 4)
    skip(world, 3)
    for member in world.members[:2]:
        member.receive_data()
    rounds(world, clock, 1, archivers)
    assert state(world, clock) == "failed"
    world.notes["full"] = Note("galera-1", clock.now + 1)  # of data from before the gap
    rounds(world, clock, 1, archivers)
    assert state(world, clock) == "failed"
    back_up(world, clock)
    rounds(world, clock, 3, archivers)
    assert state(world, clock) == "good"


@pytest.mark.parametrize("shift", [-3, 3])
def test_a_member_whose_numbers_differ_from_the_archives_does_not_continue_it(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch, shift: int
) -> None:
    """No member is left to compare with."""
    monkeypatch.setattr(timeline, "server_version", lambda: "11.8.9")
    back_up(world, clock)
    archivers = rounds(world, clock, 1)
    world.members[1].number += shift
    world.commit(10)
    rounds(world, clock, 1, archivers)
    world.members[0].state = world.members[2].state = 0
    rounds(world, clock, 1, archivers[1:2])
    assert (world.notes["line"].text != "first", state(world, clock)) == (True, "failed")


def test_a_timeline_without_a_backup_fails_within_two_minutes(world: World, clock: FakeClock) -> None:
    world.repository.add("full", f"line=first.0.{world.agent(1).config.switch}", "at=5", "gtid=0-1-50")
    world.notes["full"] = Note("galera-1", 5)
    rounds(world, clock, 4)
    assert state(world, clock) == "failed"


def test_a_bootstrap_makes_one_backup_due(world: World, clock: FakeClock) -> None:
    back_up(world, clock)
    (world.members[2].volume / ".galera-swarm" / "lineage").write_text("100/ef\n")
    rounds(world, clock, 20)
    assert world.notes["due"].at == world.notes["full"].at + 20


@pytest.mark.parametrize("is_last", [True, False])
@pytest.mark.parametrize("count", [1, 8])
@pytest.mark.parametrize(
    ("failing_calls", "tolerated_rounds"),
    [
        pytest.param([(peers, "write_marker"), (FakeNotebook, "write")], 8, id="blocked writes"),
        pytest.param([(FakeMember, "download_log")], 3, id="slow members"),
    ],
)
def test_blocked_writes_and_slow_members_neither_hide_a_write_nor_make_a_gap(
    world: World,
    clock: FakeClock,
    monkeypatch: pytest.MonkeyPatch,
    count: int,
    failing_calls: list[tuple[object, str]],
    tolerated_rounds: int,
    is_last: bool,
) -> None:
    back_up(world, clock)
    archivers = rounds(world, clock, 4)
    for member in world.members:
        member.commit(member.number + 1, b"unlogged", logs=member.name != "galera-3")
    world.commit(0 if is_last else 1)
    written = clock.now

    def is_archived() -> bool:
        route = plan(world.repository.catalogue(), "-", NEWEST)
        found = any(b"unlogged" in file for log in route.logs for file in world.repository.files[log.id])
        assert found or route.until <= written
        return found

    with monkeypatch.context() as patched:
        for owner, name in failing_calls:
            patched.setattr(owner, name, blocked)
        for done in range(count):
            with suppress(SqlError):
                rounds(world, clock, 1, archivers)
            assert is_archived() or done < tolerated_rounds
    rounds(world, clock, 1, archivers)
    assert (is_archived(), state(world, clock)) == (True, "good")


def test_a_member_that_never_answers_delays_the_report_by_a_minute(world: World, clock: FakeClock) -> None:
    back_up(world, clock)
    archivers = rounds(world, clock, 4)
    skip(world, 3)
    world.members[0].state = world.members[1].state = 0
    rounds(world, clock, 4, archivers[:1])
    assert state(world, clock) == "failed"


@pytest.mark.parametrize(("line", "stays_listed"), [("e.1.s", True), ("rx.1.t", True), ("re.1.s", False)])
def test_a_gap_between_timelines_is_refused_and_listed(line: str, stays_listed: bool) -> None:
    store = f"""a full name=a at=100 gtid=1-1-10 line=rx.1.s
        l logs at=200 first=0 last=20 line=rx.1.s marker=1-1-20+ab
        m logs at=900 first=1000 last=2000 line={line}"""
    with pytest.raises(PlanError, match=r"gap after 1970-01-01 00:03:20 .* --to 1-1-20 --backup a"):
        plan(found := catalogue(store), "-", NEWEST)
    assert windows.gap_of(found, found.backups[0])
    found = catalogue(f"{store}\nb full name=b at=800 gtid=1-1-1500 line={line}")
    assert [bool(windows.gap_of(found, entry)) for entry in found.backups] == [stays_listed, False]


@pytest.mark.parametrize(
    "first", ["p0 full name=p0 at=1 line=x.1.s", "o owner turn=1 uuid=u switch=s others=t"]
)
def test_a_stack_that_shared_the_repository_is_neither_pruned_nor_restored(first: str) -> None:
    found = catalogue(f"""{first}
        s1 full name=s1 at=2 line=y.1.t
        s2 rows of=s1
        s3 logs at=3 first=0 last=1 line=y.1.t
        s4 full name=running line=y.1.t
        p1 full name=p1 at=4 line=x.1.s
        p2 full name=p2 at=5 line=x.1.s""")
    gone = expired(without_other_stacks(found, "s"), Keep(1, 0, 0, 0), now=10**7, since=0, running_from=10**7)
    assert gone - {"p0"} == {"p1"}
    assert [plan(without_other_stacks(found, switch), "-", NEWEST).backup.id for switch in "st"] == [
        "p2",
        "s1",
    ]


@pytest.mark.parametrize("is_blocked", [False, True])
def test_a_backup_whose_position_is_uncertain_fails(
    world: World, monkeypatch: pytest.MonkeyPatch, is_blocked: bool
) -> None:
    agent = world.agent(3)
    agent.config.backup_dir.mkdir()
    if is_blocked:
        monkeypatch.setattr(peers, "write_marker", blocked)
        take._require_exact(agent, timeline.present(agent, world.notes), {1: Gtid(1, 1, 100)})
    skip(world, 3)
    with pytest.raises(BackupError, match="sql_log_bin=0"):
        take._require_exact(agent, timeline.present(agent, world.notes), {1: Gtid(1, 1, 100)})


@pytest.mark.parametrize(("count", "pause"), [(2, 1), (3, 60), (5, 240), (50, 3600)])
def test_recurring_gaps_delay_the_backup_and_not_the_report(count: int, pause: int) -> None:
    notes = Notes(full=Note("m", 1000), gap=Note("m", 1001), repairs=Note("m", 1000, str(count)))
    assert next(now for now in range(1001, 9000) if may_retry(notes, now)) == 1000 + pause
    assert health.of_archive(notes, 1001, 1001, "").state == "failed"


@pytest.mark.parametrize("target", [Target(moment=201), Target(gtid=Gtid(1, 1, 23))])
def test_a_gap_is_crossed_only_from_a_named_backup_and_with_a_warning(target: Target) -> None:
    found = catalogue(STORE)
    with pytest.raises(PlanError, match=r"gap after 1970-01-01 00:03:20 .* --to 1-1-20"):
        plan(found, "-", target)
    assert "lacks transactions 21 to 22" in " ".join(plan_lines(found, plan(found, "a", target), target))


def test_moments_on_both_sides_of_a_gap_stay_restorable() -> None:
    found = catalogue(STORE)
    assert [plan(found, "-", Target(moment=at)).backup.id for at in (200, 300)] == ["a", "b"]
    assert [bool(windows.gap_of(found, entry)) for entry in found.backups] == [True, False, False]
    assert windows.reaches(found)["a"].restorable == 200
    assert expired(found, Keep(1, 1, 0, 0), now=500, since=0, running_from=0) == set()


def require_ours(store: str) -> None:
    require_own(catalogue(store), Owner(0, "u", "s"), Notes(line=Note("m", 1, "ours")), "s3 bucket")


@pytest.mark.parametrize(
    "store",
    [
        "",
        "a full at=1 line=ours.1.t",
        "a full at=1 line=restored.1.s",
        "o owner turn=1 uuid=u switch=t",
        "o owner turn=1 uuid=v switch=s",
    ],
)
def test_our_repository_is_accepted(store: str) -> None:
    require_ours(store)


@pytest.mark.parametrize(
    "store",
    [
        "a full at=1 line=theirs.1.t\nb full at=2 line=ours.1.s\nc full at=3 line=theirs.1.t",
        "a full at=1 line=ours.1.s\nb full at=2 line=theirs.1.t",
        "a full at=1 line=theirs.1.t",
        "a full at=1 line=ours.1.s\no owner turn=10 uuid=v switch=t\np owner turn=9 uuid=u switch=s",
    ],
)
def test_another_stacks_repository_is_refused(store: str) -> None:
    with pytest.raises(ForeignError, match="--take-over"):
        require_ours(store)


def test_a_new_stack_does_not_guess_between_two_that_shared_the_repository() -> None:
    successive = """p1 full name=p1 at=1 gtid=1-1-1 line=x.1.s
        s1 full name=s1 at=2 gtid=1-1-1 line=y.1.t
        s2 full name=s2 at=4 gtid=1-1-1 line=y.1.t
        l logs at=5 first=0 last=9 line=y.1.t"""
    assert plan(without_other_stacks(catalogue(successive), "new"), "-", NEWEST).backup.id == "s2"
    found = without_other_stacks(
        catalogue(f"{successive}\np2 full name=p2 at=3 gtid=1-1-1 line=x.1.s"), "new"
    )
    with pytest.raises(PlanError, match=r"--backup s2 --to 1-1-9 .* or --backup p2 --to 1-1-1 "):
        plan(found, "-", NEWEST)
    assert plan(found, "p2", NEWEST).backup.id == "p2"


def test_inherited_backups_stay_visible_if_their_stack_still_writes_after_a_takeover() -> None:
    found = catalogue("""a full at=1 line=x.1.old
        o owner turn=2 uuid=u switch=new
        b full at=2 line=y.1.new
        l logs at=3 first=0 last=1 line=x.1.old""")
    assert without_other_stacks(found, "new") == found


@pytest.fixture
def after_lone_ddl(world: World, clock: FakeClock) -> list[Archiver]:
    """Return the archiver of a lone member that has just skipped one GTID for DDL."""
    del world.members[1:]
    back_up(world, clock)
    archivers = rounds(world, clock, 4, [Archiver(world.agent(1))])
    world.members[0].ddl += 1
    skip(world, 1)
    world.commit()
    return archivers


def test_ddl_on_a_lone_member_explains_a_skip_even_after_a_failed_upload(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch, after_lone_ddl: list[Archiver]
) -> None:
    with monkeypatch.context() as patched:
        patched.setattr(FakeRepository, "save_files", blocked)
        rounds(world, clock, 1, after_lone_ddl)
    rounds(world, clock, 2, after_lone_ddl)
    assert state(world, clock) == "good"


def test_ddl_on_a_lone_member_does_not_explain_a_second_skip(
    world: World, clock: FakeClock, after_lone_ddl: list[Archiver]
) -> None:
    world.members[0].rotate()
    skip(world, 1)
    rounds(world, clock, 3, after_lone_ddl)
    assert state(world, clock) == "failed"


def test_having_archived_into_a_repository_does_not_make_its_backups_ours() -> None:
    found = catalogue("a full at=1 line=theirs.1.t\nl logs at=2 first=0 last=1 line=ours.1.s")
    notes = Notes(line=Note("m", 1, "ours"), place=Note("m", 1, "s3 bucket"))
    with pytest.raises(ForeignError):
        require_own(found, Owner(0, "u", "s"), notes, "s3 bucket")
