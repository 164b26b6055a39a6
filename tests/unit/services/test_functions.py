"""The functions that tests extract are the same that the service's own programs source."""

import subprocess
from pathlib import Path

import pytest

from tests.unit.services.functions import functions
from tests.unit.services.galera.shell import PARTS
from tests.unit.services.galera.tables import SERVICE

#: All functions, and the names of all variables but bash's own.
SHOW = "\ndeclare -f; compgen -v | grep -vE '^(BASH|FUNCNAME|PIPESTATUS|_$)'"


@pytest.mark.parametrize("flavor", ["", "percona/"])
def test_functions_and_variables_are_those_of_the_files(flavor: str, tmp_path: Path) -> None:
    own = [SERVICE / f"{flavor}{part}.sh" for part in PARTS]
    files = [file if file.exists() else SERVICE / file.name for file in own]
    sourced = "".join(f". {file}\n" for file in files)
    script = tmp_path / "script"  # from a pipe, bash would read it byte by byte
    shown = []
    for text in (sourced, functions(*files).all()):
        script.write_text(text + SHOW)
        shown.append(subprocess.run(["bash", script], capture_output=True, text=True, check=True))
    assert shown[0].stdout == shown[1].stdout
    assert shown[0].stderr == shown[1].stderr == ""
