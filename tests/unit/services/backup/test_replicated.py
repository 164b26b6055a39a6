"""Transactions of foreign domains, from the members' logs through the archive to what a restore selects."""

import tempfile
from pathlib import Path

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.gtid import Gtid, parse_gtids
from galera_swarm.services.backup.backup_agent import member_log, role
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.options import cluster_domain
from galera_swarm.services.backup.backup_agent.plan import PlanError, Target
from galera_swarm.services.backup.backup_agent.selection import Selection
from galera_swarm.services.backup.backup_agent.sql import SqlError
from tests.unit.services.backup import made
from tests.unit.services.backup.fakes import FakeClock, World
from tests.unit.services.backup.history import LOCAL, History

STEPS = [
    "own",
    "local",
    "0",
    "0",
    "0",
    "7",
    "failover",
    "archive",
    "archive",
    "backup",
    "rotate",
    "turn",
    "sst",
]


def lived(root: str, patched: pytest.MonkeyPatch, steps: list[str], rounds: int = 20) -> History:
    """Plays the steps, then `rounds` of archiving."""
    patched.setattr(member_log, "_MOST_FILES", 3)
    history = History(Path(root), FakeClock(patched))
    for step in ["backup", *steps, *["archive"] * rounds]:
        history.step(step)
    return history


@given(st.lists(st.sampled_from(STEPS), max_size=30))
@example(["0", "archive", "0", "sst", "0", "own"])
@example(["archive", "0", "sst"])
@example(["0", "own", "failover", "0", "backup", "failover", "0", "failover", "0"])
def test_while_a_member_has_its_log_every_backup_leads_to_the_present(steps: list[str]) -> None:
    with tempfile.TemporaryDirectory() as root, pytest.MonkeyPatch.context() as patched:
        history = lived(root, patched, steps)
        for backup in history.backups:
            assert history.restored(Target(), backup) == history.order
        if "failover" not in steps:
            for index, gtid in enumerate(history.order):
                assert history.restored(Target(gtid=gtid)) == history.order[: index + 1]


@given(st.lists(st.sampled_from([*STEPS, "all sst"]), max_size=30))
@example(["0", "archive", "0", "all sst", "0", "own"])
@example(["archive", "archive", "0", "sst"])
def test_whatever_is_lost_a_restore_is_exact_or_refused(steps: list[str]) -> None:
    with tempfile.TemporaryDirectory() as root, pytest.MonkeyPatch.context() as patched:
        history = lived(root, patched, [step for step in steps if step != "backup" or "all sst" not in steps])
        newest = history.restored(Target(), list(history.backups)[-1])
        assert newest == history.order[: len(newest)]
        assert newest == history.order or {"gap", "missing"} & set(history.world.notes)
        for index, gtid in enumerate(history.order):
            try:
                restored = history.restored(Target(gtid=gtid))
            except PlanError:
                continue
            assert restored == history.order[: index + 1]


def test_an_idle_cluster_with_a_foreign_domain_is_not_archived_every_time(tmp_path: Path) -> None:
    with pytest.MonkeyPatch.context() as patched:
        history = lived(str(tmp_path), patched, ["0"], rounds=8)
        assert [str(gtid) for gtid in history.order] == ["0-70-503", "1-1-101", "1-1-102"]


def test_the_archive_goes_on_while_the_cluster_takes_no_writes(tmp_path: Path) -> None:
    def blocked(*_: object) -> None:
        message = "no answer"
        raise SqlError(message)

    with pytest.MonkeyPatch.context() as patched:
        history = lived(str(tmp_path), patched, ["0"], rounds=8)
        patched.setattr(history.world, "replicate", blocked)
        for step in ("0", "backup", "0", "archive"):
            history.step(step)
        assert history.restored(Target()) == history.order


def selected(logged: dict[str, int], target: Target) -> str:
    """Return what a restore selects. `logged` has GTIDs with their times."""
    selection = Selection(Gtid(1, 1, 5), parse_gtids("0-7-10"))
    selection.aim(target)
    transactions = [made.transaction(gtid, time=time) for gtid, time in logged.items()]
    selection.select(made.log("1-1-5,0-7-10", transactions), LOCAL)
    return str(selection.last)


#: The replica lags by some 50 s.
LAGGING = {"0-7-12": 40, "1-1-6": 100, "0-7-15": 55, "0-7-19": 60, "1-1-7": 120, "0-7-20": 70, "0-7-21": 125}


@pytest.mark.parametrize(
    ("target", "last"),
    [
        (Target(moment=39), "1-1-5"),
        (Target(moment=65), "0-7-12"),
        (Target(moment=100), "0-7-19"),
        (Target(moment=124), "0-7-20"),
        (Target(gtid=Gtid(1, 1, 6)), "1-1-6"),
        (Target(gtid=Gtid(1, 1, 6), foreign=parse_gtids("0-7-12")), "1-1-6"),
        (Target(gtid=Gtid(1, 1, 6), foreign=parse_gtids("0-7-15")), "0-7-15"),
    ],
)
def test_a_target_is_a_place_in_commit_order(target: Target, last: str) -> None:
    assert selected(LAGGING, target) == last


def test_a_transaction_that_was_filtered_out_is_refused_with_its_neighbours() -> None:
    with pytest.raises(BackupError, match="the next one is 0-7-15, and --to 1-1-6 stops just before"):
        selected(LAGGING, Target(gtid=Gtid(0, 7, 13)))


@pytest.mark.parametrize("place", ["", ".galera-swarm/before-restore/1000"])
@pytest.mark.parametrize("had_table", [False, True])
def test_the_role_of_a_cluster_that_is_down_is_read_from_its_data(
    world: World, place: str, had_table: bool
) -> None:
    system = world.members[0].volume / place / "mysql"
    system.mkdir(parents=True)
    (system / ("galera_swarm_read_only.frm" if had_table else "db.frm")).touch()
    world.is_read_only = not had_table
    assert role.is_read_only(world.agent(1)) != had_table
    for member in world.members:
        member.state = 0
    assert role.is_read_only(world.agent(1)) == had_table


def test_the_last_option_names_the_clusters_domain() -> None:
    assert (
        cluster_domain(["--wsrep_gtid_domain_id=1", "--loose-wsrep-gtid-domain-id=40", "--gtid_domain_id=41"])
        == 40
    )
