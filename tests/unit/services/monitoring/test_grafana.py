"""The start of Grafana's container, with a fake `grafana` that records its arguments."""

import subprocess
from pathlib import Path

import pytest

from tests.unit.components.stacks import ROOT

START = ROOT / "galera_swarm" / "services" / "monitoring" / "grafana.sh"


@pytest.fixture
def place(tmp_path: Path) -> Path:
    """Return a directory with programs that record their arguments, and the password file."""
    for name in ("grafana", "run.sh"):
        program = tmp_path / name
        program.write_text(f'#!/bin/sh\necho "{name} $* $(cat)" >>{tmp_path}/noted\nexit "$FAILS"\n')
        program.chmod(0o755)
    (tmp_path / "word").write_text("a-word")
    return tmp_path


def started(place: Path, *, fails: int = 0) -> tuple[list[str], str]:
    """Return the recorded calls, and the script's output."""
    script = START.read_text().replace("/run.sh", f"{place}/run.sh")
    script = script.replace("/run/secrets/monitoring_grafana_password", f"{place}/word")
    paths = {"GF_PATHS_DATA": str(place), "GF_PATHS_HOME": "/home-of-it", "GF_PATHS_CONFIG": "/its.ini"}
    environment = {"PATH": f"{place}:/usr/bin:/bin", "FAILS": str(fails), **paths}
    done = subprocess.run(
        ["sh", "-c", script],
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    return (place / "noted").read_text().splitlines(), done.stderr


def test_the_first_start_creates_the_account(place: Path) -> None:
    assert started(place) == (["run.sh  "], "")


def test_a_later_start_sets_the_current_password(place: Path) -> None:
    (place / "grafana.db").write_text("accounts")
    reset = "--homepath /home-of-it --config /its.ini admin reset-admin-password --password-from-stdin"
    assert started(place) == ([f"grafana cli {reset} a-word", "run.sh  "], "")


def test_grafana_starts_even_if_that_fails(place: Path) -> None:
    (place / "grafana.db").write_text("accounts")
    asked, output = started(place, fails=1)
    assert asked[-1] == "run.sh  "
    assert "stays as it was" in output
