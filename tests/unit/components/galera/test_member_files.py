"""The bundles of the members and of the trial: each fits into Docker, and has everything that it needs."""

import subprocess
import sys
from importlib.resources import files
from pathlib import Path

import pytest

from components.galera import member_files
from components.galera.member_files import INSIDE, TRIAL, member_bundles
from components.galera.trial import trial_scripts
from tests.member_scripts import program_dir
from tests.unit.components.redeploy import again
from tests.unit.components.stacks import CONFIG, Stacks, touched

PACKAGE = "galera_swarm.services.supervisor"


def unpack(text: str, into: Path) -> Path:
    """Run a bundle up to the line that would start its program, as the backup agent does."""
    script = text.replace(INSIDE, str(into))
    subprocess.run(["bash", "-c", "sed '$d' | bash"], input=script, text=True, check=True, timeout=60)
    return into


def run_python(code: str, directory: Path) -> None:
    """As in a container, no installed package can be imported."""
    command = [sys.executable, "-S", "-B", "-P", "-c", code]
    subprocess.run(command, cwd=directory, env={"PYTHONPATH": str(directory)}, check=True, timeout=60)


def files_in(directory: Path) -> set[str]:
    paths = (path for path in directory.rglob("*") if path.is_file() and path.suffix != ".pyc")
    return {path.relative_to(directory).as_posix() for path in paths}


@pytest.fixture(scope="module")
def inside(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return what a member finds in INSIDE."""
    into, bundles = tmp_path_factory.mktemp("member") / "inside", member_bundles()
    library = bundles["library"]
    Path(library.path.replace(INSIDE, str(into))).write_text(str(library.content).replace(INSIDE, str(into)))
    return unpack(str(bundles["scripts"].content), into)


@pytest.mark.parametrize("name", member_bundles())
def test_a_bundle_fits_into_a_docker_config(name: str) -> None:
    assert len(str(member_bundles()[name].content).encode()) < 500 << 10


def test_the_tests_run_the_files_that_members_get_and_the_trial(inside: Path) -> None:
    assert files_in(inside) == files_in(program_dir()) - {TRIAL}


def test_a_backup_agent_cannot_be_taken_for_a_member(tmp_path: Path) -> None:
    """It has a member's volume and files, and would never reply. Only the start of its script runs here."""
    into = tmp_path / "inside"
    for file in member_bundles().values():
        Path(file.path.replace(INSIDE, str(into))).write_text(str(file.content).replace(INSIDE, str(into)))
    agent = (files("galera_swarm.services") / "backup/agent").read_text()
    start = agent[: agent.index("\ntrap ")]
    subprocess.run(["bash", "-c", start.replace(INSIDE, str(into))], check=True, timeout=60)
    assert files_in(program_dir()) - files_in(into) == {TRIAL, "ask"}


@pytest.mark.parametrize("module", ["__main__", "for_agents"])
def test_a_program_needs_only_the_files_that_members_get(inside: Path, module: str) -> None:
    run_python(f"import {PACKAGE}.{module}", inside)


def test_the_trial_imports_all_modules_of_its_bundle_and_no_other(tmp_path: Path) -> None:
    """An unused module would repeat the trial whenever it changes."""
    paths = {name for name in files_in(unpack(trial_scripts(), tmp_path)) if name.endswith(".py")}
    modules = {name.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for name in paths}
    run_python(
        f"import sys, {PACKAGE}.trial; assert not (unused := {modules} - {{*sys.modules}}), unused", tmp_path
    )
    assert {name for name in files_in(program_dir()) if "/flavors/" in name} <= files_in(tmp_path)


@pytest.mark.parametrize(
    "changes", [{"backup.enabled": True}, {"database.mode": "homogeneous", "etcd.enabled": True}]
)
def test_a_stack_without_the_library_gains_it_and_loses_nothing(
    stacks: Stacks, monkeypatch: pytest.MonkeyPatch, changes: dict[str, object]
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(member_files, "member_bundles", lambda: {"scripts": member_bundles()["scripts"]})
        before = again(stacks, None, changes)
    done = touched(again(stacks, before, changes))
    assert {what: how for what, how in done.items() if how != "update"} == {
        f"{CONFIG} galera-library": "create"
    }
