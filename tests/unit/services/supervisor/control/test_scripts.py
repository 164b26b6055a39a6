"""`make lint` checks the members' scripts together, so it finds a misspelled variable in any of them."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

from tests.member_scripts import SOURCE

ROOT = SOURCE.parents[2]
SHELLCHECK = Path(sys.executable).with_name("shellcheck")


def test_an_unassigned_variable_is_reported_in_every_sourced_file(tmp_path: Path) -> None:
    copy = shutil.copytree(SOURCE, tmp_path / "galera_swarm/services/galera")
    shutil.copy(ROOT / ".shellcheckrc", tmp_path)
    # Init scripts source stock.sh, so it is checked on its own.
    scripts = [copy / "entrypoint", *(path for path in copy.rglob("*.sh") if path.name != "stock.sh")]
    for number, script in enumerate(scripts):
        script.write_text(f'{script.read_text()}echo "$misspelled_{number}"\n')

    report = ""
    for arguments in re.findall(r"shellcheck (--check-sourced .*)", (ROOT / "Makefile").read_text()):
        command = [str(SHELLCHECK), "--format=gcc", "--extended-analysis=false", *arguments.split()]
        report += subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    reported = set(map(int, re.findall(r"misspelled_(\d+) is referenced but not assigned", report)))
    assert [script for number, script in enumerate(scripts) if number not in reported] == []
