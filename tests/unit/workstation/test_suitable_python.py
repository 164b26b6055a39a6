"""The starters find a newer Python where python3 is too old."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

from galera_swarm import suitable_python
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import python_packages
from tests.unit.workstation.old_python import AS_OLD, python, started

STARTERS = ("setup", "run", "env")


def test_this_python_is_new_enough() -> None:
    assert suitable_python.suitable() == sys.executable


@pytest.mark.parametrize(
    ("there", "chosen"),
    [
        ({"python3.15": "exit 0"}, "python3.15"),
        ({"python3.15": "exit 0", "python3.17": "exit 0", "python3.9": "exit 0"}, "python3.17"),
        # Like a version manager's shims for a version that is not installed.
        ({"python3.16": "exit 0", "python3.17": "exit 127"}, "python3.16"),
        ({"python3.14": "exit 0", "python3": "exit 0"}, ""),
        ({"python3.17": "exit 1"}, ""),
        ({}, ""),
    ],
)
def test_an_old_one_finds_the_newest_that_works(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, there: dict[str, str], chosen: str
) -> None:
    for name, text in there.items():
        python(tmp_path, name, text)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(sys, "version_info", (3, 10, 12, "final", 0))
    assert suitable_python.suitable() == (str(tmp_path / chosen) if chosen else "")


@pytest.mark.parametrize("name", STARTERS)
def test_a_starter_continues_in_the_newer_python(tmp_path: Path, name: str) -> None:
    starter = str(ROOT / "tools" / name)
    python(tmp_path, "python3.16", f'[ "$1" = -c ] || echo "newer: $*"; exec "{sys.executable}" "$@"')
    done = started(tmp_path, starter, "--help")
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.startswith(f"newer: {starter} --help\nusage: tools/{name}")


@pytest.mark.parametrize("name", STARTERS)
def test_without_a_newer_one_the_remedy_is_named(tmp_path: Path, name: str) -> None:
    done = started(tmp_path, str(ROOT / "tools" / name), "--help")
    assert done.returncode == 1
    assert "needs Python 3.15 or newer; python3 is 3.10" in done.stderr
    assert "put python3.15 on PATH" in done.stderr
    assert "Traceback" not in done.stderr


def test_make_uses_the_newer_one(tmp_path: Path) -> None:
    python(tmp_path, "old", f'exec "{sys.executable}" -c \'{AS_OLD}\' "$@"')
    # It has to be newer than any Python in /usr/bin.
    python(tmp_path, "python3.40", f'[ "$1" = -c ] || echo "newer: $*"; exec "{sys.executable}" "$@"')
    command = ["make", "--no-print-directory", "up", "VERBOSE=perhaps", f"PYTHON={tmp_path / 'old'}"]
    done = subprocess.run(
        command,
        cwd=ROOT,
        env={"PATH": f"{tmp_path}:/usr/bin:/bin"},
        capture_output=True,
        text=True,
        timeout=30,
        check=False,
    )
    assert "newer: ./tools/cli check-make up" in done.stdout, done.stderr


@pytest.mark.parametrize(
    "name",
    [
        *(f"tools/{name}" for name in (*STARTERS, "cli", "checkout.py")),
        "galera_swarm/__init__.py",
        "galera_swarm/suitable_python.py",
    ],
)
def test_an_old_python_can_read_what_runs_before_the_choice(name: str) -> None:
    ast.parse((ROOT / name).read_text(), feature_version=(3, 5))


def install_packages(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *minors: int) -> None:
    """Install under Python 3.30, which lacks wheels, with these minor versions on the PATH."""

    def fake_logged(_log: str, program: str, *words: str, cwd: Path | None = None) -> None:
        if words[1] == "venv":
            (tmp_path / ".venv/lib" / Path(program).name).mkdir(parents=True)
        elif cwd and (tmp_path / ".venv/lib/python3.30").exists():
            message = "no wheel"
            raise ToolError(message, "")

    for minor in minors:
        python(tmp_path, f"python3.{minor}", "exit 0")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(sys, "version_info", (3, 30, 0, "final", 0))
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python3.30"))
    monkeypatch.setattr(python_packages, "VENV", tmp_path / ".venv")
    monkeypatch.setattr(python_packages, "logged", fake_logged)
    python_packages.step().run()


def test_a_future_python_leaves_the_packages_to_a_known_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    install_packages(tmp_path, monkeypatch, 30, 15)
    assert (tmp_path / ".venv/lib/python3.15").exists()


def test_a_future_python_alone_names_the_known_ones(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(ToolError, match=r"pinned for Python 3\.15"):
        install_packages(tmp_path, monkeypatch, 30)


def test_an_environment_of_an_older_python_is_replaced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / ".venv/lib/python3.11").mkdir(parents=True)
    monkeypatch.setattr(python_packages, "_usable", lambda: True)
    install_packages(tmp_path, monkeypatch, 15)
    assert [path.name for path in (tmp_path / ".venv/lib").iterdir()] == ["python3.15"]
