"""The selection of modules from a history."""

import math
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.ci import history
from tests.ci.history import Commit
from tests.ci.modules import MODULES, SHIFTS, Module
from tests.ci.plan import BUDGET_MINUTES, Job, Plan, choose, minutes

HOUR = 3600
PATHS = sorted({prefix for module in MODULES for prefix in module.prefixes})
EVERYTHING = dict.fromkeys(PATHS, 500)
CHANGES = st.dictionaries(st.sampled_from(PATHS), st.integers(1, 400), min_size=1, max_size=6)


@st.composite
def histories(draw: st.DrawFn) -> list[Commit]:
    time, commits = 0, []
    for hours, lines in draw(st.lists(st.tuples(st.sampled_from([0, 1, 2, 20]), CHANGES), min_size=1)):
        time += hours * HOUR
        commits.append(Commit(time, lines))
    return commits


def names(modules: Sequence[Module]) -> list[str]:
    return [module.name for module in modules]


@pytest.mark.parametrize(("hours", "turn"), [([], 0), ([0, 5, 23], 0), ([23, 24], 1), ([0, 240, 241], 1)])
def test_the_rotation_advances_on_each_day_with_a_commit(hours: list[int], turn: int) -> None:
    assert choose([Commit(hour * HOUR, {}) for hour in hours]).turn == turn


def test_the_history_is_read_from_git(tmp_path: Path) -> None:
    def git(*words: str, at: int = 0) -> None:
        identity = ["-c", "user.name=t", "-c", "user.email=t@example.com", "-c", "commit.gpgSign=false"]
        environment = os.environ | {"GIT_COMMITTER_DATE": f"@{at} +0000"}
        subprocess.run(["git", *identity, *words], cwd=tmp_path, env=environment, check=True)

    def commit(name: str, content: bytes, at: int) -> None:
        (tmp_path / name).write_bytes(content)
        git("add", ".")
        git("commit", "-qm", name, at=at)

    git("init", "-q", "--initial-branch=main")
    commit("größe.py", b"1\n2\n", 100)
    git("checkout", "-qb", "side")
    commit("a picture", b"\0", 200)
    git("checkout", "-q", "main")
    commit("größe.py", b"1\n3\n", 300)
    git("merge", "-qm", "merge", "side", at=400)
    git("commit", "-qm", "empty", "--allow-empty", at=500)
    changes = [(100, {"größe.py": 2}), (300, {"größe.py": 2}), (400, {"a picture": 1}), (500, {})]
    assert history.read(tmp_path) == [Commit(*change) for change in changes]


def test_the_most_changed_code_comes_first_and_the_due_shift_keeps_its_place() -> None:
    table = [
        Module("due", 20, 0, "other/"),
        Module("backup", 10, 1, "backup/"),
        Module("restore", 10, 2, "backup/"),
        Module("etcd", 10, 3, "etcd/"),
        Module("untouched", 10, 4, "other/"),
        Module("short", 2, 5, "other/"),
    ]
    plan = choose([Commit(0, {"backup/a": 400, "etcd/a": 100})], table)
    assert names(plan.modules) == ["backup", "restore", "due", "short"]
    assert [plan.reason(module) for module in plan.modules] == [
        "changed",
        "changed",
        "rotation",
        "spare time",
    ]


def test_a_small_fix_that_lands_by_itself_gets_its_modules() -> None:
    plan = choose(
        [Commit(0, EVERYTHING), Commit(24 * HOUR, {"galera_swarm/services/supervisor/events.py": 1})]
    )
    assert plan.modules[0].name == "galera_service/events"


def test_a_changed_test_runs() -> None:
    assert names(choose([Commit(0, {"tests/e2e/services/test_etcd.py": 3})]).changed) == ["services/etcd"]


def test_the_rotation_reaches_every_module_though_each_landing_changes_everything() -> None:
    assert math.gcd(SHIFTS, 2 * 3) == 1, "otherwise landings of two or three days each skip some shifts"
    commits: list[Commit] = []
    reached: set[Module] = set()
    for _ in range(SHIFTS):
        commits.append(Commit(len(commits) * 24 * HOUR, EVERYTHING))
        plan = choose(commits)
        assert plan.changed
        reached.update(plan.due)
    assert reached == set(MODULES)


@settings(max_examples=40, derandomize=True)
@given(histories())
def test_a_plan_fits_and_deploys_a_shared_stack_once(commits: list[Commit]) -> None:
    plan = choose(commits)
    assert minutes(plan.jobs) <= max(BUDGET_MINUTES, *(module.minutes for module in plan.due))
    assert sorted(module.path for job in plan.jobs for module in job.modules) == sorted(
        {module.path for module in plan.modules}
    )
    assert len({job.name for job in plan.jobs}) == len(plan.jobs)
    assert all(len({module.stack for module in job.modules}) == 1 for job in plan.jobs)


def test_minutes_count_two_lanes_a_shared_stack_once_and_quiet_jobs_whole() -> None:
    shared = [Module("a", 4, 0, "", "services"), Module("b", 3, 0, "", "services")]
    others = [Module("c", 7, 0, ""), Module("d", 6, 0, ""), Module("e", 2, 0, "", alone=True)]
    jobs = Plan(0, [*shared, *others], [], []).jobs
    assert jobs[0] == Job(tuple(shared))
    assert [job.minutes for job in jobs] == [12, 7, 6, 2]
    assert minutes(jobs) == 2 + 7 + 6
