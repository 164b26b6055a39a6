"""The installed command: starting a project's commands, help, and the remedy for each bad input."""

import errno
import json
import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from galera_swarm.launcher import carried, command_line, projects, record, renewal
from galera_swarm.launcher.command_line import main
from galera_swarm.launcher.errors import CommandError
from tests.unit.launcher.repository import FILES, put

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return an empty directory with a blank in its path, where the package carries the small repository."""
    put(tmp_path / "source", dict(FILES))
    monkeypatch.setattr(carried, "source", lambda: tmp_path / "source")
    monkeypatch.setattr(command_line, "version", lambda: "1.2.0")
    (tmp_path / "my home").mkdir()
    monkeypatch.chdir(tmp_path / "my home")
    return tmp_path / "my home"


@pytest.fixture
def project(here: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    assert main(["new", "--copy", "my db"]) == 0
    monkeypatch.chdir(here / "my db")
    return here / "my db"


def output(capsys: pytest.CaptureFixture[str]) -> str:
    shown = capsys.readouterr()
    return shown.out + shown.err


@pytest.mark.parametrize(("user", "first_step"), [(0, "galera-swarm up\n"), (1000, "cp Pulumi.prod")])
def test_new_makes_a_project_and_says_how_to_go_on(here, capsys, monkeypatch, user, first_step) -> None:
    monkeypatch.setattr(sys, "platform", "linux")
    monkeypatch.setattr(os, "geteuid", lambda: user)
    assert main(["new", "--copy", "my db"]) == 0
    assert (here / "my db" / "Pulumi.yaml").read_text().startswith("name: my-db\n")
    assert f"  cd 'my db'\n  {first_step}" in output(capsys)
    assert main(["new", "other", "--name", "shop"]) == 0
    assert (here / "other" / "Pulumi.yaml").read_text().startswith("name: shop\n")


def test_new_takes_a_fresh_repository_for_empty(here: Path) -> None:
    subprocess.run(["git", "init", "-q", "."], check=True)
    assert main(["new", "."]) == 0
    assert (here / "Makefile").exists()


@pytest.mark.parametrize(
    ("words", "problem", "remedy"),
    [
        (["new", "full"], "exists, and is not an empty directory", "galera-swarm new '{here}/full-2'"),
        (["new", "file"], "exists, and is not an empty directory", "galera-swarm new '{here}/file-2'"),
        (["new", "my db"], "is a project already", "cd '{here}/my db' && galera-swarm update"),
        (["new", "x", "--name", "a/b"], "'a/b' cannot be a project's name", "galera-swarm new x --name db"),
        (["up"], "is not in a galera-swarm project", "galera-swarm new db && cd db"),
        (["-C", "nowhere", "up"], "nowhere: No such file or directory", ""),
    ],
)
def test_bad_input_is_reported_with_a_remedy(
    here: Path, capsys: pytest.CaptureFixture[str], words: list[str], problem: str, remedy: str
) -> None:
    assert main(["new", "--copy", "my db"]) == 0
    put(here, {"full/notes": "mine", "file": "mine"})
    capsys.readouterr()
    assert main(words) == 1
    shown = output(capsys)
    assert problem in shown
    assert remedy.format(here=here) in shown
    assert (here / "full" / "notes").read_text() == "mine"


def test_an_interrupted_new_is_resumed(here: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    real = renewal.replace

    def full(file: Path, content: bytes, *, executable: bool) -> None:
        if file.name == "Pulumi.yaml":
            raise OSError(errno.ENOSPC, "No space left on device", str(file))
        real(file, content, executable=executable)

    monkeypatch.setattr(renewal, "replace", full)
    assert main(["new", "--copy", "my db", "--name", "shop"]) == 1
    assert (here / "my db" / "Makefile").exists()
    monkeypatch.setattr(renewal, "replace", real)
    assert main(["new", "--copy", "my db", "--name", "shop"]) == 0
    assert (here / "my db" / "Pulumi.yaml").read_text().startswith("name: shop\n")
    assert main(["-C", "my db", "update"]) == 0


def test_a_file_that_was_lost_comes_back(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (project / "tools" / "cli").unlink()
    assert main(["up"]) == 1
    assert re.search(r"tools/cli is missing.*\n  to fix it:  galera-swarm update", output(capsys))
    assert main(["update"]) == 0
    assert (project / "tools" / "cli").read_text() == FILES["tools/cli"]


def test_a_half_updated_program_is_not_run(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    known = record.read(project)
    assert known is not None
    record.write(project, record.Record(known.version, "2.0.0", known.files))
    assert main(["up"]) == 1
    assert "to version 2.0.0 was interrupted" in output(capsys)


def test_a_command_runs_in_the_project_with_its_values_as_they_are(project: Path) -> None:
    (project / "docs").mkdir(exist_ok=True)
    words = ["up", "--stack", "prod", "--raw", "FILE=a $b 'c'"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(
        [sys.executable, "-m", "galera_swarm", *words],
        cwd=project / "docs",
        env=environment,
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stdout == f"{project}|up|--stack|prod|--raw|FILE=a $b 'c'\n"


def test_help_lists_the_own_commands_and_those_of_the_project(
    project: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["--help"]) == 0
    overview = output(capsys)
    assert f"  new                {command_line.OWN['new'].summary}\n" in overview
    assert f"{project}|--help\n" in overview
    assert main([]) == 2
    for own in command_line.OWN:
        with pytest.raises(SystemExit, match="0"):
            main([own, "--help"])


def test_make_help_needs_only_programs_that_macos_has(tmp_path: Path) -> None:
    for name in ("make", "awk", "getconf"):
        (tmp_path / name).symlink_to(shutil.which(name) or name)
    command = ["make", "--no-print-directory", "help"]
    done = subprocess.run(
        command, cwd=ROOT, env={"PATH": str(tmp_path)}, capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("target", ["test", "lint", "bench"])
def test_a_project_says_what_needs_the_repository(tmp_path: Path, target: str) -> None:
    shutil.copy(ROOT / "Makefile", tmp_path)
    done = subprocess.run(["make", target], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode != 0
    assert f"make {target} works in a clone of the repository" in done.stderr
    listed = subprocess.run(["make", "help"], cwd=tmp_path, capture_output=True, text=True, check=True).stdout
    assert "make up " in listed
    assert f"make {target} " not in listed


def test_update_reports_what_it_did(
    project: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    put(project, {"__main__.py": "mine()\n"})
    put(tmp_path / "source", {"__main__.py": "deploy(1)\n", "components/stack.py": "two = 2\n"})
    capsys.readouterr()
    assert main(["update", "--dry-run"]) == 0
    assert f"{project} would be of version 1.2.0: 1 replaced" in output(capsys)
    assert (project / "components" / "stack.py").read_text() == "one = 1\n"
    assert main(["update"]) == 0
    shown = output(capsys)
    assert f"{project} is of version 1.2.0: 1 replaced" in shown
    assert "  diff -u __main__.py .galera-swarm/new/__main__.py\n" in shown


def test_a_downgrade_needs_back(
    project: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(command_line, "version", lambda: "1.1.9")
    assert main(["update"]) == 1
    assert "newer than the installed 1.1.9" in output(capsys)
    assert main(["update", "--back"]) == 0
    assert f"{project} is of version 1.1.9" in output(capsys)
    known = record.read(project)
    assert known is not None
    record.write(project, record.Record(known.version, "2.0.0", known.files))
    assert main(["update"]) == 1
    assert "is of version 2.0.0, newer than the installed 1.1.9" in output(capsys)


@pytest.mark.parametrize(
    ("more", "remedy"),
    [
        ({".git/HEAD": "", "requirements-dev.txt": ""}, "git pull"),
        ({"requirements-dev.txt": ""}, "galera-swarm new '{here}/a copy-2' --name shop"),
        ({".git/HEAD": ""}, "galera-swarm new '{here}/a copy-2' --name shop"),
    ],
    ids=["a clone of any release", "by pulumi new", "its record is lost"],
)
def test_a_project_without_a_record_is_not_updated(
    here: Path, more: dict[str, str | None], remedy: str
) -> None:
    copy = here / "a copy"
    put(copy, {**FILES, "Pulumi.yaml": "name: shop\n", **more})
    before = sorted(copy.rglob("*"))
    with pytest.raises(CommandError) as caught:
        projects.update(copy, "9.9.9", dry_run=False, back=False)
    assert str(caught.value.remedy) == remedy.format(here=here)
    assert sorted(copy.rglob("*")) == before


def locked(project: Path, pid: int, host: str) -> None:
    lock = ".pulumi-state/.pulumi/locks/organization/my-db/dev/1.json"
    put(project, {lock: json.dumps({"pid": pid, "hostname": host})})


def test_update_is_refused_while_pulumi_runs(project: Path, tmp_path: Path) -> None:
    put(tmp_path, {"bin/pulumi": "#!/bin/sh\necho runs\nread -r word\n"})
    command = [tmp_path / "bin" / "pulumi"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as engine:
        assert engine.stdout is not None
        assert engine.stdout.readline() == b"runs\n"
        locked(project, engine.pid, socket.gethostname())
        with pytest.raises(CommandError, match=f"stack dev is being changed by process {engine.pid}"):
            projects.update(project, "1.2.0", dry_run=False, back=False)
        projects.update(project, "1.2.0", dry_run=True, back=False)


@pytest.mark.parametrize(
    ("host", "pid"),
    [(socket.gethostname(), 2**22 + 1), (socket.gethostname(), os.getpid()), ("elsewhere", 1)],
    ids=["killed", "killed, and its number is another's", "elsewhere"],
)
def test_a_stale_lock_does_not_block_update(project: Path, host: str, pid: int) -> None:
    locked(project, pid, host)
    projects.update(project, "1.2.0", dry_run=False, back=False)
