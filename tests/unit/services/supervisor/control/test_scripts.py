"""The scripts that the server and Docker run: `notify` and `health`. Each test runs a copy."""

import json
import subprocess
import sys
from importlib.resources import files
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.member import Notified
from galera_swarm.services.supervisor.settings import Paths
from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms
from tests.unit.services.supervisor.lifecycle.members import parts_in, run_fake_server

SCRIPTS = Path(str(files("galera_swarm.services") / "galera"))


@pytest.fixture
def programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakePrograms:
    return FakePrograms(tmp_path, monkeypatch)


def notify(programs: FakePrograms, reply: str, *arguments: str) -> tuple[int, object]:
    """Return the exit status and the request. reply: the body of the fake `ask`."""
    request = programs.directory / "request"
    programs.add("ask", f"cat >{request}; {reply}")
    programs.add("sleep", "")
    script = programs.add("notify", (SCRIPTS / "notify").read_text())
    status = subprocess.run([script, *arguments], check=False).returncode
    (line,) = request.read_text().splitlines()
    return status, json.loads(line)


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["--status", "synced", "--members", "u/galera-1/10.0.0.1:0,v/galera-2/"], None),
        (["--status", "%s $(id) *"], None),
        (["--members", 'u/a"b\\c/'], "--members u/abc/"),
    ],
)
def test_notify_passes_its_arguments_as_one_request(
    programs: FakePrograms, arguments: list[str], words: str | None
) -> None:
    request = {"request": "notify", "words": words or " ".join(arguments)}
    assert notify(programs, "echo '{}'", *arguments) == (0, request)


@pytest.mark.parametrize(
    "reply", ["""echo '{"error": "full"}'""", "exit 0", "exit 1"], ids=["refused", "no reply", "no socket"]
)
def test_an_unconfirmed_notification_fails_with_the_status_that_restarts_the_server(
    programs: FakePrograms, reply: str
) -> None:
    assert notify(programs, reply, "--status", "synced")[0] == 2


def test_health_shows_the_phase_and_stays_well_once_synced(
    tmp_path: Path, programs: FakePrograms, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = (SCRIPTS / "health").read_text()
    assert str(Paths().run) in text
    script = programs.add("health", text.replace(str(Paths().run), str(tmp_path / "run")))
    monkeypatch.setenv("GALERA_WELL_WHEN", "synced")

    def check() -> tuple[int, str]:
        done = subprocess.run([script], capture_output=True, text=True, check=False)
        return done.returncode, done.stdout.strip()

    assert check() == (1, "")
    state = parts_in(tmp_path).state
    assert check() == (1, "recovering")
    run_fake_server(state)
    state.tables = "fit"
    state.record_if_synced()
    assert check() == (0, "primary")
    state.notified = Notified(status="initialized", is_primary=False)
    assert check() == (0, "nonprimary")


def test_the_linter_finds_a_misspelled_variable_in_every_script(tmp_path: Path) -> None:
    """No script shares variables with another, so each is checked on its own."""
    names = sorted(path.name for path in SCRIPTS.iterdir() if path.is_file())
    for name in names:
        (tmp_path / name).write_text(f'{(SCRIPTS / name).read_text()}echo "$misspelled"\n')
    options = [
        "--format=gcc",
        "--extended-analysis=false",
        f"--rcfile={SCRIPTS.parents[2] / '.shellcheckrc'}",
    ]
    command = [Path(sys.executable).with_name("shellcheck"), *options, *names]
    report = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert [
        line.partition(":")[0] for line in report.splitlines() if "misspelled is referenced" in line
    ] == names
