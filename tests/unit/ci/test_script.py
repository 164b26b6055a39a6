"""`.ci/run` from end to end, in a small repository whose make, pytest and sandbox are fakes."""

import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.ci.modules import LAST_RELEASE, MODULES, README, SOAK

ROOT = Path(__file__).resolve().parents[3]
FAKE_MAKE = """echo "make $1" >>calls
[ "$1" != "$FAILS" ] || exit 2
[ "$1" != test ] || printf '%s\\n' 'rest: 100 passed, 2 skipped in 80.11s (0:01:20)' '6 passed in 1.00s'
"""
FAKE_PYTEST = """echo "$*" >>calls
case "$*" in *"$FAILS"*) echo 'E   assert 6 < 5'; echo '== 1 failed, 1 error in 1.00s =='; exit 1 ;; esac
echo '== 1 passed in 1.00s =='
"""
FAKE_PYTHON = f"""[ "$2" != galera_swarm.sandbox ] || {{ echo "$*" >>calls; exit; }}
exec {sys.executable} "$@"
"""
CHANGED = "tests/e2e/galera_service/test_events.py"


def program(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"#!/bin/sh\n{text}")
    file.chmod(0o755)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """Provide a checkout whose only commit changes a member's script, on a machine where apt-get must install
    make.
    """
    for directory in (".ci", "tests/ci"):
        shutil.copytree(ROOT / directory, tmp_path / directory)
    shutil.copy(ROOT / ".gitignore", tmp_path)
    program(tmp_path / "galera_swarm/services/supervisor/events.py", "")
    identity = ("-c", "user.name=t", "-c", "user.email=t@example.com", "-c", "commit.gpgSign=false")
    for words in (("init", "-q"), ("add", "galera_swarm"), (*identity, "commit", "-qm", "events")):
        subprocess.run(["git", *words], cwd=tmp_path, check=True)
    program(tmp_path / "packaged/make", FAKE_MAKE)
    program(tmp_path / "tools/run", FAKE_PYTEST)
    program(tmp_path / "tools/setup", "")
    program(tmp_path / ".venv/bin/python", FAKE_PYTHON)
    program(tmp_path / "bin/python3", FAKE_PYTHON)
    program(tmp_path / "bin/ip", "")
    program(tmp_path / "bin/id", 'echo "$FAKE_USER"\n')
    program(tmp_path / "bin/apt-get", 'case "$*" in install*make*) cp packaged/make bin/ ;; esac\n')
    for name in ("bash", "cp", "dirname", "env", "git", "timeout"):
        (tmp_path / "bin" / name).symlink_to(shutil.which(name) or name)
    (tmp_path / "calls").touch()
    return tmp_path


def ci(checkout: Path, *words: str, fails: str = "nothing", user: int = 0) -> tuple[int, list[str], str]:
    """Return its exit status, its lines, and the commands that it ran."""
    done = subprocess.run(
        [checkout / "bin/bash", checkout / ".ci/run", *words],
        env={"PATH": str(checkout / "bin"), "FAILS": fails, "FAKE_USER": str(user), "HOME": os.devnull},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout.splitlines(), (checkout / "calls").read_text()


def paths(lines: list[str], start: str) -> set[str]:
    words = (word.rstrip(":") for line in lines if line.startswith(start) for word in line.split())
    return {word for word in words if word.startswith("tests/e2e/")}


def test_it_runs_what_it_planned_and_accounts_for_every_module(checkout: Path) -> None:
    status, planned, calls = ci(checkout, "--plan")
    assert (status, calls) == (0, "")
    assert planned[2].split() == [CHANGED, "(changed)"]

    status, lines, calls = ci(checkout)
    assert status == 0
    assert calls.startswith(
        "make setup\n-m galera_swarm.sandbox down --others\nmake lint\n"
        "make test\nmake test-scripts\nmake test-story\n"
    )
    assert calls.endswith("-m galera_swarm.sandbox down\n")
    assert (
        paths(lines, "ran")
        == {SOAK, README, LAST_RELEASE, *paths(planned, " ")}
        == paths(calls.splitlines(), "python -m pytest")
    )
    assert paths(lines, "left") == {module.path for module in MODULES} - paths(lines, "ran")
    assert lines[-1] == f"{106 + calls.count('-m pytest')} passed, 0 failed, 2 skipped"


def test_the_selected_modules_run_by_themselves(checkout: Path) -> None:
    status, lines, calls = ci(checkout, "--selected")
    assert status == 0
    assert CHANGED in paths(lines, "ran")
    assert "make test" not in calls


def test_a_failed_module_fails_the_run_and_the_others_still_run(checkout: Path) -> None:
    status, lines, calls = ci(checkout, fails=CHANGED)
    assert status == 1
    assert paths(lines, "FAILED") == {CHANGED}
    assert paths(lines, "ran")
    assert lines[-3] == "cause  E   assert 6 < 5"
    assert lines[-1] == f"{105 + calls.count('-m pytest')} passed, 2 failed, 2 skipped"


@pytest.mark.parametrize("target", ["setup", "lint", "test", "test-scripts"])
def test_a_failed_step_ends_the_run(checkout: Path, target: str) -> None:
    status, lines, calls = ci(checkout, fails=target)
    before = (
        "106 passed, 1 failed, 2 skipped" if target == "test-scripts" else "0 passed, 1 failed, 0 skipped"
    )
    assert (status, lines[-1]) == (1, before)
    assert "pytest" not in calls


def test_without_a_history_it_fails(checkout: Path) -> None:
    status, lines, _ = ci(checkout, "--revision", "missing")
    assert (status, lines[-1]) == (1, "0 passed, 1 failed, 0 skipped")


def test_only_root_installs_a_missing_make(checkout: Path) -> None:
    assert ci(checkout, user=1000) == (1, ["0 passed, 1 failed, 0 skipped"], "")


def complete(
    checkout: Path, *words: str, fails: str = "nothing", **variables: str
) -> tuple[int, str, list[str]]:
    (checkout / "calls").write_text("")
    done = subprocess.run(
        [sys.executable, "-m", "tests.ci.complete", *words],
        cwd=checkout,
        env={"PATH": str(checkout / "bin"), "FAILS": fails, "HOME": os.devnull, **variables},
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # a background job ignores it
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout, (checkout / "calls").read_text().splitlines()


@pytest.mark.parametrize(("summary", "shown"), [("1 failed, 2 passed", "FAILED"), ("2 passed", "not run")])
def test_an_interrupted_part_keeps_its_failure_and_has_not_passed(checkout, summary, shown) -> None:
    # More output than a pipe holds, so that the runner is reading it when the signal arrives.
    output = f"printf '%9999999s\\n' ''; echo '{summary} in 1.00s'"
    program(checkout / "bin/make", f"{output}; kill -INT $PPID; exec /bin/sleep 60")
    assert f"make test: {shown}" in complete(checkout)[1][-20000:]


@pytest.mark.parametrize("variable", ["E2E", "PYTEST_ADDOPTS"])
def test_a_complete_run_refuses_a_selection(checkout, variable) -> None:
    assert complete(checkout, **{variable: "-k one"}) == (2, "", [])


def test_a_complete_run_repeats_only_what_has_not_passed_on_the_same_source(checkout: Path) -> None:
    program(checkout / "bin/make", FAKE_MAKE + "echo '1 passed in 1.00s'\n")
    status, shown, calls = complete(checkout, fails=CHANGED)
    assert (status, calls[:2]) == (1, ["make test", "make test-scripts"])
    assert calls[-2:] == ["make faults", "make test-vm"]
    assert paths(calls, "python") == {README, LAST_RELEASE} | {
        module.path for module in MODULES if "percona" not in module.name
    }
    assert f"{CHANGED}: FAILED" in shown
    assert "make test: passed WITH SKIPS (" in shown
    assert "make faults: passed (" in shown
    assert shown.endswith(", 1 with skipped tests\n")

    status, shown, calls = complete(checkout)
    assert (status, len(calls), paths(calls, "python")) == (1, 1, {CHANGED})
    assert f"{CHANGED}: FLAKY\n  FAILED (" in shown
    assert "E   assert 6 < 5\n  passed (" in shown
    assert complete(checkout)[::2] == (1, []), "repeating it does not help"

    assert complete(checkout, "--cause", "make faults", "it never failed")[0] == 2
    assert "cause: the disk was full" in complete(checkout, "--cause", CHANGED, "the disk was full")[1]
    assert complete(checkout, "--status")[::2] == (0, [])

    (checkout / "test_new.py").touch()
    assert complete(checkout, "--status")[0] == 1
    (checkout / "test_new.py").unlink()

    program(checkout / "galera_swarm/services/supervisor/events.py", "changed")
    status, shown, calls = complete(checkout, "--status")
    assert (status, calls) == (1, [])
    assert f"{CHANGED}: not run" in shown


@pytest.mark.parametrize(
    ("target", "status_of_recovery", "succeeds"),
    [
        ("test-recovery", 0, True),
        ("test-recovery", 5, False),
        ("test-e2e", 0, True),
        ("test-e2e", 1, False),
        ("test-e2e", 5, False),
    ],
)
def test_a_selection_that_matches_no_test_fails(tmp_path, target, status_of_recovery, succeeds) -> None:
    """The real Makefile, with a fake pytest that selects nothing (status 5) in all parts but one."""
    shutil.copy(ROOT / "Makefile", tmp_path)
    (tmp_path / "hatch_build.py").touch()
    program(tmp_path / "tools/setup", "")
    program(tmp_path / "tools/run", f"case $5 in *recovery.py) exit {status_of_recovery} ;; esac; exit 5")
    command = ["make", target, "E2E=-k name", "PYTHON=true"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode == 0) is succeeds, done.stderr


def test_each_file_of_unit_and_contract_tests_runs_in_one_part() -> None:
    command = ["make", "--dry-run", "test", "test-scripts", "WORKERS=1"]
    shown = subprocess.check_output(command, cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True)
    found = []
    for words in re.findall(r"-m pytest .*?(tests/.*?) \|", shown):
        ignored = [ROOT / path for path in re.findall(r"--ignore (\S+)", words)]
        for path in (ROOT / word for word in re.sub(r"--ignore \S+", "", words).split()):
            files = [path] if path.is_file() else path.rglob("test_*.py")
            found += [file for file in files if not any(map(file.is_relative_to, ignored))]
    assert sorted(found) == sorted(
        file for name in ("unit", "contract") for file in (ROOT / "tests" / name).rglob("test_*.py")
    )
