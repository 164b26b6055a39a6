"""The page of a member's run-time files names every file that the scripts keep state in, and no other."""

import re

from tests.unit.docs.pages import ROOT

#: Temporary files have an extension, or one of these names.
TEMPORARY = {"errors", "home", "login", "refusal"}


def test_the_page_matches_the_scripts() -> None:
    scripts = "\n".join(
        path.read_text() for path in (ROOT / "galera_swarm/services/galera").rglob("*") if path.is_file()
    )
    used = set(re.findall(r'\$(?:run|keep)_dir"?/([\w-]+)(?![\w.-])', scripts)) - TEMPORARY
    tables = (ROOT / "docs/internals/member-files.md").read_text().partition("## ")[2]
    assert set(re.findall(r"`([\w-]+)`", tables)) - {"lb-door"} == used
