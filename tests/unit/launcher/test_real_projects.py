"""Projects of the real program, and of release 0.2.0: their tools find the project and the source."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from galera_swarm.launcher import pin
from tests.unit.launcher.repository import released, tree
from tests.unit.workstation.old_python import python, started

ROOT = Path(__file__).resolve().parents[3]
PLACES = """
import json, galera_swarm.workstation.checkout as c, galera_swarm.sandbox.nodes.layout as s, components
places = (c.STATE, c.stack_config("dev"), s.checkout_layout().state, components.__file__)
print(json.dumps([str(place) for place in places]))
"""


def attempt(*command: str | Path, cwd: Path, **variables: str) -> subprocess.CompletedProcess[str]:
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "PYTHON"))}
    environment = {**inherited, **variables}
    return subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, check=False)


def run(*command: str | Path, cwd: Path, **variables: str) -> str:
    done = attempt(*command, cwd=cwd, **variables)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def launch(*words: str, cwd: Path, version: Path = ROOT) -> str:
    return run(sys.executable, "-m", "galera_swarm", *words, cwd=cwd, PYTHONPATH=str(version))


@pytest.fixture(scope="module")
def old(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return released("fdc8343", tmp_path_factory.mktemp("old") / "source")


@pytest.fixture(scope="module", params=["new", "converted", "converted from 0.2.0"])
def project(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a thin project as a colleague gets it from git."""
    place = tmp_path_factory.mktemp("project")
    if "0.2.0" in request.param:
        launch("new", "db", cwd=place, version=request.getfixturevalue("old"))
    else:
        launch("new", "db", *(["--copy"] if request.param == "converted" else []), cwd=place)
    launch("convert", cwd=place / "db")
    (place / "ignored").write_text("*.whl\n")
    git = ("git", "-c", "user.name=a", "-c", "user.email=a@b", "-c", f"core.excludesFile={place}/ignored")
    for words in (["init", "-q"], ["add", "--all"], ["commit", "-qm", "a"], ["clone", "-q", ".", "../my db"]):
        run(*git, *words, cwd=place / "db")
    return place / "my db"


def test_new_writes_at_most_twelve_files(tmp_path: Path) -> None:
    launch("new", "db", cwd=tmp_path)
    files = tree(tmp_path / "db")
    assert len(files) <= 12
    assert {"Pulumi.dev.yaml", "README.md", "__main__.py", "requirements.txt"} < files.keys()


def test_make_and_the_tools_work_without_the_command(project: Path) -> None:
    assert "make up " in run("make", "help", cwd=project)
    assert "make lint" not in run("make", "help", cwd=project)
    run("make", "python", cwd=project)
    assert f"{project}/.pulumi-state" in run("tools/env", cwd=project)
    assert run("git", "status", "--porcelain", cwd=project) == ""


def test_the_users_files_are_in_the_project_and_the_code_is_the_pinned_one(project: Path) -> None:
    places = json.loads(run("tools/run", sys.executable, "-c", PLACES, cwd=project))
    inside = (".pulumi-state", "Pulumi.dev.yaml", ".sandbox", f"{pin.UNPACKED}/components/__init__.py")
    assert places == [str(project / path) for path in inside]
    run("tools/run", sys.executable, "-m", "galera_swarm.settings", "check", "--stack", "dev", cwd=project)


def test_the_command_knows_the_projects_commands(project: Path) -> None:
    assert "preview" in launch("--help", cwd=project / "tools")
    assert "--stack" in launch("up", "--help", cwd=project)


def test_an_outdated_installation_does_not_deploy(project: Path, tmp_path: Path) -> None:
    (tmp_path / ".galera-swarm").mkdir()
    code = (
        f"import galera_swarm.settings, pathlib; settings.load('dev', root=pathlib.Path({str(tmp_path)!r}))"
    )
    assert "run `galera-swarm setup`" in attempt("tools/run", sys.executable, "-c", code, cwd=project).stderr


def test_no_command_takes_its_own_directory_for_the_project(project: Path) -> None:
    """It would look for keys and stacks in `.tools`."""
    source = pin.source(project)
    files = [
        file
        for top in ("client", "commands", "operations", "status")
        for file in (source / top).rglob("*.py")
    ]
    assert [file for file in files if "ROOT = Path(__file__)" in file.read_text()] == []


def test_release_0_2_0_leaves_a_thin_project_alone(project: Path, old: Path) -> None:
    done = attempt(sys.executable, "-m", "galera_swarm", "update", "--back", cwd=project, PYTHONPATH=str(old))
    assert done.returncode == 1
    assert run("git", "status", "--porcelain", cwd=project) == ""


def test_a_copy_of_0_2_0_runs_and_is_updated_to_what_a_new_copy_has(old: Path, tmp_path: Path) -> None:
    launch("new", "old", "--name", "db", cwd=tmp_path, version=old)
    assert "--stack" in launch("up", "--help", cwd=tmp_path / "old")
    launch("update", cwd=tmp_path / "old")
    launch("new", "db", "--copy", cwd=tmp_path)
    assert tree(tmp_path / "old") == tree(tmp_path / "db")


def test_an_old_python_is_left_before_our_code_is_read(project: Path, tmp_path: Path) -> None:
    python(tmp_path, "python3.12", '[ "$1" = -c ] || echo "newer: $*"')
    starter = str(project / "tools" / "run")
    assert started(tmp_path, starter, "--help").stdout == f"newer: {starter} --help\n"
