"""The script tests behave the same whether or not this machine has database programs."""

import subprocess
from pathlib import Path

import pytest

from tests.unit.services.image import system_programs


def test_this_machines_database_programs_are_not_on_the_images_path(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("mariadb", "mysqld", "gosu", "somebody"):
        (tmp_path / name).write_text("#!/bin/sh\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    script = "for one in mariadb mysqld gosu somebody sed; do command -v $one; done"
    found = subprocess.run(
        ["bash", "-c", script], env={"PATH": system_programs()}, capture_output=True, text=True, check=False
    )
    assert [Path(line).name for line in found.stdout.split()] == ["somebody", "sed"]
