"""The table of end-to-end modules agrees with the tree."""

import re
from pathlib import Path

import pytest

from tests.ci.modules import (
    LAST_RELEASE,
    MODULES,
    README,
    SHIFT_MINUTES,
    SHIFTS,
    SOAK,
    STACK_MINUTES,
    STORY,
    Module,
)
from tests.ci.plan import LANES, Plan

ROOT = Path(__file__).resolve().parents[3]


def test_every_module_is_in_the_table_once() -> None:
    found = [str(file.relative_to(ROOT)) for file in (ROOT / "tests" / "e2e").rglob("test_*.py")]
    listed = [STORY, SOAK, README, LAST_RELEASE, *(module.path for module in MODULES)]
    assert sorted(listed) == sorted(found), "each end-to-end module needs one line in tests/ci/modules.py"


@pytest.mark.parametrize("module", MODULES, ids=lambda module: module.name)
def test_a_line_agrees_with_its_module(module: Module) -> None:
    assert [prefix for prefix in module.prefixes if not any(ROOT.glob(f"{prefix}*"))] == []
    assert 0 <= module.shift < SHIFTS
    assert module.stack in {None, *STACK_MINUTES}
    text = (ROOT / module.path).read_text()
    takes_one = "stack: Stack" in text or "tests.e2e.address.site" in text or "tests.e2e.single" in text
    uses_shared_stack = takes_one and not re.search(
        r"(temporary_stack|full_stack|deployed|deployed_by)\(", text
    )
    assert (module.stack is not None) == uses_shared_stack
    assert module.browser == ("tests.e2e.browser" in text)
    assert module.alone or "if answers():" not in text, "it skips its tests while a sandbox is up"


@pytest.mark.parametrize("shift", range(SHIFTS))
def test_a_shift_leaves_time_for_changed_code(shift: int) -> None:
    due = [module for module in MODULES if module.shift == shift]
    load = sum(job.minutes * (LANES if job.alone else 1) for job in Plan(shift, [], due, []).jobs)
    assert load <= SHIFT_MINUTES or len(due) == 1


def test_every_package_of_the_program_is_covered() -> None:
    prefixes = tuple(prefix for module in MODULES for prefix in module.prefixes)
    apart = {"bench", "tests"}
    files = [
        file
        for above in ("", "galera_swarm/", "galera_swarm/cli/")
        for file in ROOT.glob(f"{above}*/__init__.py")
    ]
    packages = {str(file.parent.relative_to(ROOT)) for file in files} - apart
    services = {
        f"galera_swarm/services/{directory.name}"
        for directory in (ROOT / "galera_swarm" / "services").iterdir()
        if directory.is_dir() and directory.name[0].isalpha()
    }
    assert [
        package for package in packages | services if not any(p.startswith(f"{package}/") for p in prefixes)
    ] == []
