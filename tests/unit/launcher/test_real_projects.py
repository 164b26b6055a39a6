"""Projects of the real program, and of earlier releases: their tools find the project and the code."""

import json
import os
import subprocess
import sys
import sysconfig
from collections.abc import Callable
from functools import cache
from pathlib import Path

import pytest

from galera_swarm.launcher import pin
from tests.unit.launcher.repository import put, released, tree
from tests.unit.workstation.old_python import python, started

ROOT = Path(__file__).resolve().parents[3]
RELEASES = {"0.2.0": "fdc8343", "0.3.0": "fbccfe4", "0.7.0": "a0a3595c"}
PLACES = """
import json, components
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.workstation.checkout import STATE, stack_config
places = (STATE, stack_config("dev"), checkout_layout().state, components.__file__)
print(json.dumps([str(place) for place in places]))
"""
#: For a project without `.venv`, where the tools would otherwise install the packages first.
WITH_PACKAGES = {"PYTHONPATH": sysconfig.get_path("purelib")}
Release = Callable[[str], Path]


def attempt(*command: str | Path, cwd: Path, **variables: str) -> subprocess.CompletedProcess[str]:
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "PYTHON"))}
    environment = {**inherited, "PIP_NO_INDEX": "1", **variables}
    return subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, check=False)


def run(*command: str | Path, cwd: Path, **variables: str) -> str:
    done = attempt(*command, cwd=cwd, **variables)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def launching(version: Path = ROOT) -> tuple[str, ...]:
    """Return the command line of that version's installed command, whatever the working directory holds."""
    code = f"import runpy, sys; sys.path[0] = {str(version)!r}; runpy.run_module('galera_swarm')"
    return (sys.executable, "-c", code)


def launch(*words: str, cwd: Path, version: Path = ROOT) -> str:
    return run(*launching(version), *words, cwd=cwd)


def install(project: Path) -> Path:
    """Give a thin project a `.venv` with its pin, which borrows the other packages; returns site-packages."""
    run(sys.executable, "-m", "venv", "--without-pip", ".venv", cwd=project)
    (site,) = project.glob(".venv/lib/*/site-packages")
    ours = Path(sysconfig.get_path("purelib"))
    put(site, {"borrowed.pth": str(ours)})
    for last in ours.glob("pulumi_command-*"):  # setup's sign of a complete installation
        (site / last.name).symlink_to(last)
    run(
        ".venv/bin/python",
        "-m",
        "pip",
        "install",
        "--no-deps",
        "--no-compile",
        "-r",
        "requirements.txt",
        cwd=project,
    )
    return site


@pytest.fixture(scope="module")
def release(tmp_path_factory: pytest.TempPathFactory) -> Release:
    return cache(lambda version: released(RELEASES[version], tmp_path_factory.mktemp("old") / "source"))


@pytest.fixture(scope="module", params=["new", "converted", "updated from 0.7.0"])
def project(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, release: Release
) -> Path:
    """Return a thin project as a colleague gets it from git."""
    place = tmp_path_factory.mktemp("project")
    if "0.7.0" in request.param:
        launch("new", "db", cwd=place, version=release("0.7.0"))
        launch("update", cwd=place / "db")
    else:
        launch("new", "db", *(["--copy"] if request.param == "converted" else []), cwd=place)
    launch("convert", cwd=place / "db")
    (place / "ignored").write_text("*.whl\n")
    git = ("git", "-c", "user.name=a", "-c", "user.email=a@b", "-c", f"core.excludesFile={place}/ignored")
    for words in (["init", "-q"], ["add", "--all"], ["commit", "-qm", "a"], ["clone", "-q", ".", "../my db"]):
        run(*git, *words, cwd=place / "db")
    return place / "my db"


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a thin project after setup, with modules of the user's own."""
    project = tmp_path_factory.mktemp("installed") / "my db"
    launch("new", str(project), cwd=ROOT)
    put(project, dict.fromkeys(["settings.py", "status.py", "tools/__init__.py"], "raise ValueError\n"))
    install(project)
    return project


def test_new_writes_at_most_twelve_files(tmp_path: Path) -> None:
    launch("new", "db", cwd=tmp_path)
    files = tree(tmp_path / "db")
    assert len(files) <= 12
    assert {"Pulumi.dev.yaml", "README.md", "__main__.py", "requirements.txt"} < files.keys()


def test_make_and_the_tools_work_without_the_command_and_before_setup(project: Path) -> None:
    assert "make up " in run("make", "help", cwd=project)
    assert "make lint" not in run("make", "help", cwd=project)
    run("make", "python", cwd=project)
    assert f"{project}/.pulumi-state" in run("tools/env", cwd=project, **WITH_PACKAGES)
    backend = run("tools/run", "printenv", "PULUMI_BACKEND_URL", cwd=project, **WITH_PACKAGES)
    assert f"{project}/.pulumi-state" in backend
    assert "venv     to do" in attempt(*launching(), "setup", "--check", cwd=project).stdout
    assert not (project / ".venv").exists()
    assert run("git", "status", "--porcelain", cwd=project) == ""


def test_the_users_files_are_in_the_project_and_the_code_is_the_installed_pin(installed: Path) -> None:
    (site,) = installed.glob(".venv/lib/*/site-packages")
    places = json.loads(run("tools/run", "python", "-c", PLACES, cwd=installed))
    inside = (".pulumi-state", "Pulumi.dev.yaml", ".sandbox", site / "components/__init__.py")
    assert places == [str(installed / path) for path in inside]
    assert "stack dev is valid" in launch("check", cwd=installed)
    assert list((installed / pin.UNPACKED).rglob("__init__.py")) == [], "the code is there once"


def test_a_changed_pin_is_installed_without_an_index(tmp_path: Path, release: Release) -> None:
    """As for a colleague who pulls the update, and still has the command of 0.7.0."""
    launch("new", "db", cwd=tmp_path, version=release("0.7.0"))
    project = tmp_path / "db"
    site = install(project)
    with (project / "__main__.py").open("a") as program:
        program.write("# mine\n")
    launch("update", cwd=project)
    assert "stack dev is valid" in launch("check", cwd=project, version=release("0.7.0"))
    assert (site / pin.PROGRAM / pin.MARKER).read_text() == pin.pinned(project)
    imports = (project / "__main__.py").read_text().partition("\nroot =")[0]
    assert "from settings import load" in imports
    run(
        "tools/run",
        "python",
        "-c",
        f"{imports}\nimport galera_swarm; assert load is galera_swarm.load",
        cwd=project,
    )


@pytest.mark.parametrize("version", [None, "0.7.0"])
def test_the_command_knows_the_projects_commands(
    project: Path, release: Release, version: str | None
) -> None:
    command, variables = (release(version), WITH_PACKAGES) if version else (ROOT, {})
    assert "preview" in run(*launching(command), "--help", cwd=project / "tools", **variables)
    assert "--stack" in run(*launching(command), "up", "--help", cwd=project, **variables)


def test_help_is_there_before_the_first_project(tmp_path: Path) -> None:
    assert launch("up", "--help", cwd=tmp_path).startswith("usage: galera-swarm up ")


def test_an_outdated_installation_does_not_deploy(installed: Path, tmp_path: Path) -> None:
    (tmp_path / ".galera-swarm").mkdir()
    code = f"import galera_swarm, pathlib; galera_swarm.load('dev', root=pathlib.Path({str(tmp_path)!r}))"
    assert "run `galera-swarm setup`" in attempt("tools/run", "python", "-c", code, cwd=installed).stderr


def test_no_command_takes_its_own_directory_for_the_project() -> None:
    """It would look for keys and stacks in `.venv`."""
    files = list((ROOT / "galera_swarm" / "cli").rglob("*.py"))
    assert files
    assert [file for file in files if "ROOT = Path(__file__)" in file.read_text()] == []


def test_release_0_2_0_leaves_a_thin_project_alone(project: Path, release: Release) -> None:
    assert attempt(*launching(release("0.2.0")), "update", "--back", cwd=project).returncode == 1
    assert run("git", "status", "--porcelain", cwd=project) == ""


@pytest.mark.parametrize("version", RELEASES)
def test_an_old_copy_is_updated_to_what_a_new_copy_has(
    release: Release, tmp_path: Path, version: str
) -> None:
    copy = [] if version == "0.2.0" else ["--copy"]
    launch("new", "old", "--name", "db", *copy, cwd=tmp_path, version=release(version))
    launch("update", cwd=tmp_path / "old")
    launch("new", "db", "--copy", cwd=tmp_path)
    assert tree(tmp_path / "old") == tree(tmp_path / "db")
    assert "--stack" in run(
        *launching(release("0.7.0")), "up", "--help", cwd=tmp_path / "old", **WITH_PACKAGES
    )


@pytest.mark.parametrize("version", ["0.3.0", "0.7.0"])
def test_an_old_copy_is_converted_with_its_own_code(release: Release, tmp_path: Path, version: str) -> None:
    launch("new", "db", "--copy", cwd=tmp_path, version=release(version))
    project = tmp_path / "db"
    launch("convert", cwd=project)
    assert "--stack" in launch("up", "--help", cwd=project)
    assert f"{project}/.pulumi-state" in run("tools/env", cwd=project)
    site = install(project)
    found = run(".venv/bin/python", "-c", "import settings.load; print(settings.__file__)", cwd=project)
    assert found == f"{site / pin.PROGRAM}/settings/__init__.py\n"
    assert run(".venv/bin/galera-swarm", "--version", cwd=project).startswith(f"galera-swarm {version}+")


@pytest.mark.parametrize("command", ["up", "convert"])
def test_a_copy_of_0_2_0_has_to_be_updated_first(release: Release, tmp_path: Path, command: str) -> None:
    launch("new", "db", cwd=tmp_path, version=release("0.2.0"))
    before = tree(tmp_path / "db")
    assert "to fix it:  galera-swarm update" in attempt(*launching(), command, cwd=tmp_path / "db").stderr
    assert tree(tmp_path / "db") == before


def test_an_old_python_is_left_before_our_code_is_read(project: Path, tmp_path: Path) -> None:
    python(tmp_path, "python3.15", '[ "$1" = -c ] || echo "newer: $*"')
    starter = str(project / "tools" / "run")
    assert started(tmp_path, starter, "--help").stdout == f"newer: {starter} --help\n"


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["u"], ["up", "update"]),
        (["preview", "--r"], ["--raw"]),
        (["up", "--stack", ""], ["dev"]),
        (["completion", "f"], ["fish"]),
        (["new", ""], []),
        (["update", "--b"], ["--back"]),
        (["promote", "--m"], ["--member"]),
        (["-C", "..", "u"], ["update"]),
    ],
)
def test_bash_offers_what_can_come_next(installed: Path, words: list[str], expected: list[str]) -> None:
    asking = (
        'PATH="$PWD/.venv/bin:$PATH"; eval "$(galera-swarm completion bash)"; COMP_WORDS=("$0" "$@")'
        '; COMP_CWORD=$#; _galera_swarm_completion "$0"; echo "${COMPREPLY[@]}"'
    )
    assert sorted(run("bash", "-c", asking, "galera-swarm", *words, cwd=installed).split()) == expected
