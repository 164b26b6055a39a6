"""The versions of all Python packages are pinned."""

import re
from importlib.metadata import distributions
from pathlib import Path

import pytest

from galera_swarm.workstation.checkout import CONSTRAINTS, REQUIREMENTS
from galera_swarm.workstation.install import python_packages


def normal(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def pins(*files: Path) -> dict[str, str]:
    found = (
        re.fullmatch(r"([\w.-]+)==(\S+)", line) for file in files for line in file.read_text().splitlines()
    )
    return {normal(pin.group(1)): pin.group(2) for pin in found if pin}


def test_every_installed_package_is_pinned() -> None:
    pinned = pins(*REQUIREMENTS, CONSTRAINTS)
    installed = {normal(distribution.name): distribution.version for distribution in distributions()}
    floating = {name: version for name, version in installed.items() if pinned.get(name) != version}
    assert floating == {}


def test_no_version_is_pinned_twice() -> None:
    assert not pins(*REQUIREMENTS).keys() & pins(CONSTRAINTS).keys()


def test_every_installation_of_the_requirements_follows_the_constraints() -> None:
    words = [line.split() for line in REQUIREMENTS[0].read_text().splitlines()]
    assert ["-c", CONSTRAINTS.name] in words


def test_a_changed_constraint_makes_the_step_run_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = python_packages.step().key()
    changed = tmp_path / CONSTRAINTS.name
    changed.write_text(CONSTRAINTS.read_text() + "another==1.0\n")
    monkeypatch.setattr(python_packages, "CONSTRAINTS", changed)
    assert python_packages.step().key() != before


@pytest.mark.parametrize(
    ("machines", "is_there"), [("python3.15", True), ("python3.16", False), ("python3", True)]
)
def test_packages_of_the_python_before_a_system_upgrade_do_not_count(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, machines: str, is_there: bool
) -> None:
    venv = tmp_path / ".venv"
    for directory in (venv / "bin", venv / "lib" / "python3.15"):
        directory.mkdir(parents=True)
    for program in (tmp_path / machines, venv / "bin" / "slcli", venv / "bin" / "ruff"):
        program.touch()
    (venv / "bin" / "python").symlink_to(tmp_path / machines)
    monkeypatch.setattr(python_packages, "VENV", venv)
    assert python_packages.step().present() is is_there


@pytest.fixture
def venv(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the path of the project's virtual environment, which does not exist yet."""
    monkeypatch.setattr(python_packages, "VENV", tmp_path / ".venv")
    return tmp_path / ".venv"


def create_files(directory: Path, *names: str) -> None:
    for name in names:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).touch()


def assert_replaced(venv: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run the step with fake commands: it must remove what is there, and ask for a new environment."""
    ran: list[tuple[str, ...]] = []
    monkeypatch.setattr(python_packages, "logged", lambda _name, *words, **_: ran.append(words))
    python_packages.step().run()
    assert ran[0][1:] == ("-m", "venv", str(venv))
    assert not venv.exists()
    assert not venv.is_symlink()


@pytest.mark.parametrize("files", [[], ["lib/package.py"], ["bin/python"]], ids=str)
def test_a_missing_or_incomplete_environment_is_replaced(
    venv: Path, monkeypatch: pytest.MonkeyPatch, files: list[str]
) -> None:
    create_files(venv, *files)
    assert_replaced(venv, monkeypatch)


def test_a_dangling_link_is_replaced(venv: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    venv.symlink_to(venv.with_name("missing"))
    assert_replaced(venv, monkeypatch)
    assert not venv.with_name("missing").exists()


def test_a_link_to_another_environment_is_replaced_and_its_target_kept(
    venv: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    other = venv.with_name("other")
    create_files(other, "bin/python", "bin/activate")
    venv.symlink_to(other)
    assert_replaced(venv, monkeypatch)
    assert (other / "bin/python").exists()
