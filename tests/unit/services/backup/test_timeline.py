"""GTID timelines: whether the repository's content belongs to the cluster's current history."""

import pytest

from galera_swarm.services.backup.backup_agent import timeline
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.schedule import Note, is_backup_due
from galera_swarm.services.backup.backup_agent.sql import SqlError
from tests.unit.services.backup.fakes import FakeClock, World
from tests.unit.services.backup.made import catalogue

#: Stored before and after a cluster was bootstrapped again at 100, and in a timeline of long ago.
STORE = """\
aa full line=x.1.s at=1000 gtid=1-1-50 seqno=70 point=-
11 logs line=x.1.s at=1 first=0 last=60 seqno=90 point=-
22 logs line=x.1.g2@7.s at=2 first=60 last=90 seqno=150 point=ab
33 logs line=w.1.s at=3 first=0 last=900 seqno=990 point=-
44 logs line=x.1.s at=4 first=60 last=900
"""


@pytest.fixture(autouse=True)
def version(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(timeline, "server_version", lambda: "11.4.3")


def check(world: World) -> str:
    agent = world.agent(3)
    return timeline.checked(agent, agent.notebook.read()).name


@pytest.mark.parametrize(
    ("lineage", "left"),
    [
        *(
            ("100/ab", False),
            ("100/ab,150/cd", False),
            ("100/ab,149/cd", True),
            ("100/ab,150/cd,160/ef", False),
        ),
        *(("80/ef", True), ("-", False), ("100/ab,120/0,900/cd", True)),
    ],
)
def test_a_bootstrap_from_before_a_snapshot_leaves_the_timeline(lineage: str, left: bool) -> None:
    assert timeline.has_diverged(catalogue(STORE), "x.1.s", lineage) == left


def test_leaving_the_timeline_starts_a_new_one_once(world: World) -> None:
    world.notes["full"] = Note("galera-1", 5)
    before = check(world)
    world.repository.add("logs", f"line={before}", "first=0", "last=60", "at=1", "seqno=90", "point=-")
    assert check(world) == before
    (world.members[2].volume / ".galera-swarm" / "lineage").write_text("80/ef\n-\n")
    after = check(world)
    assert after != before
    assert check(world) == after
    assert "went on from before" in world.notes["gap"].text


def test_an_unreadable_repository_is_not_assumed_to_match(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(world.repository, "snapshots", [{"tags": ["logs", "at=1"]}])
    with pytest.raises(BackupError):
        check(world)


def test_backups_that_were_switched_off_and_on_are_another_timeline(world: World) -> None:
    before = check(world)
    world.agent(3).config.secret("line").write_text("another")
    assert check(world) != before


@pytest.mark.parametrize("offset", [-1, 1, 55])
def test_members_with_differing_gtids_continue_from_one_unused_number(world: World, offset: int) -> None:
    world.members[0].number += offset
    assert check(world).count(".") == 2
    assert world.jumps[0] >= 1_000_100 + offset
    assert len({member.number for member in world.members}) == 1
    assert world.notes["line"].text != "first"
    assert "apart" not in world.notes


def test_the_timeline_stays_while_members_agree_or_are_unreachable(world: World) -> None:
    world.members[0].state, world.members[0].number = 0, 7
    assert check(world).startswith("first.")
    assert world.jumps == []


def test_an_alignment_that_fails_is_tried_once_per_mariadb_version(
    world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    world.passes_numbers, world.members[0].number = False, 155
    name = check(world)
    assert name.split(".")[2] == "galera-3@1700000000"
    assert "MariaDB 11.4.3 cannot align them" in world.notes["apart"].text
    line = timeline.shared_name(world.agent(3).config, name.partition(".")[0])
    world.notes["full"] = Note("galera-3", clock.now + 1, f"1-1-5 11.4.3 {line}")
    for _ in range(4):
        clock.now += 3700
        assert check(world) == name
    assert len(world.jumps) == 1
    assert not is_backup_due(world.notes, due=5, version="11.4.3", line=line)
    world.members[2].started += 30
    assert check(world) != name, "a member that has restarted may have another one's numbers"

    monkeypatch.setattr(timeline, "server_version", lambda: "11.4.9")
    world.passes_numbers = True
    clock.now += 3700
    assert check(world).count(".") == 2


def test_a_timeline_is_begun_through_a_synced_member_if_any_and_never_through_a_joiner(world: World) -> None:
    world.members[0].state, world.members[1].number = 2, 155
    check(world)
    assert "galera-1" not in world.writers
    for member in world.members:
        member.state = 1
    with pytest.raises(SqlError):
        timeline.begin(world.agent(3), world.notes, "a reason")
