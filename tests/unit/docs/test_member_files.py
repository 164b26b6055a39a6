"""The page of a member's run-time files names every file of its scripts and supervisor, and no other."""

import re

from galera_swarm.services.supervisor import run_files
from tests.unit.docs.pages import ROOT

#: Temporary files have an extension, or one of these names.
TEMPORARY = {"errors", "home", "login", "refusal"}
#: The supervisor names a file in a call of RunFiles, in a path, or in a constant of run_files.py.
_IN_PYTHON = r'(?:\b(?:files|self)\.(?:read|lines|has|flag|write)\(|\.(?:run|keep)_dir / )"([\w-]+)"'


def supervisors_files() -> set[str]:
    directory = ROOT / "galera_swarm/services/supervisor"
    code = "\n".join(path.read_text() for path in directory.rglob("*.py"))
    constants = {value for name, value in vars(run_files).items() if name.isupper()}
    return {name for name in constants if re.fullmatch(r"[\w-]+", name)} | set(re.findall(_IN_PYTHON, code))


def test_the_page_matches_the_scripts_and_the_supervisor() -> None:
    scripts = "\n".join(
        path.read_text() for path in (ROOT / "galera_swarm/services/galera").rglob("*") if path.is_file()
    )
    used = set(re.findall(r'\$(?:run|keep)_dir"?/([\w-]+)(?![\w.-])', scripts)) - TEMPORARY
    tables = (ROOT / "docs/internals/member-files.md").read_text().partition("## ")[2]
    assert set(re.findall(r"`([\w-]+)`", tables)) == used | supervisors_files()
