"""The build runs in parallel with the rest of setup, and ends with it."""

import sys
from pathlib import Path

import pytest

from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import background_build
from galera_swarm.workstation.install.background_build import BackgroundBuild
from galera_swarm.workstation.install.steps import Step

#: A fake build: prints its steps, and exits with the status in a file once the test has written it.
COMPILER = """
import pathlib, sys, time
print("makes", *sys.argv[2:], flush=True)
file = pathlib.Path(sys.argv[1])
while not file.exists():
    time.sleep(0.01)
sys.exit(int(file.read_text() or 0))
"""


@pytest.fixture
def end(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the file that ends the fake build."""
    file = tmp_path / "end"
    monkeypatch.setattr(
        background_build, "_command", lambda names: [sys.executable, "-c", COMPILER, str(file), *names]
    )
    return file


def steps(*undone: str) -> list[Step]:
    def step(name: str) -> Step:
        return Step(
            name=name, what=name, usual_seconds=1, key=lambda: "", present=lambda: False, run=lambda: "made"
        )

    made = [step(name) for name in ("ssh", "venv", "engine", "plugins", "docker")]
    for build in made:
        object.__setattr__(build, "is_done", lambda name=build.name: name not in undone)
    return made


def test_other_steps_continue_during_the_build(end: Path, capfd: pytest.CaptureFixture[str]) -> None:
    with BackgroundBuild(steps("engine", "plugins", "venv", "docker")) as compiling:
        assert compiling.is_busy
        assert [step.name for step in compiling.others()] == ["ssh", "venv", "docker"]
        end.touch()
        compiling.finish()
    assert capfd.readouterr().out == "makes engine venv plugins\n"


@pytest.mark.parametrize("is_terminal", [True, False])
def test_its_output_replaces_a_live_progress_line(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], is_terminal: bool
) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    background_build._print_lines(["engine: done\n"])
    assert capsys.readouterr().out == ("\r\033[K" if is_terminal else "") + "engine: done\n"


@pytest.mark.parametrize("undone", [(), ("venv", "docker")])
def test_without_anything_to_compile_there_is_no_second_process(end: Path, undone: tuple[str, ...]) -> None:
    with BackgroundBuild(steps(*undone)) as compiling:
        assert not compiling.is_busy
        compiling.finish()
    assert not end.exists()


def test_a_failed_build_fails_setup(end: Path) -> None:
    end.write_text("1")
    with (
        BackgroundBuild(steps("engine")) as compiling,
        pytest.raises(ToolError, match="could not be installed"),
    ):
        compiling.finish()


def test_a_failure_of_another_step_stops_the_build(end: Path) -> None:
    compiling = BackgroundBuild(steps("engine"))
    with pytest.raises(ZeroDivisionError), compiling:
        _ = 1 / 0
    assert compiling._process is not None
    assert compiling._process.returncode is not None
    assert not end.exists()
