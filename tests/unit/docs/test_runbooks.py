"""The error texts by which a reader finds a runbook are texts that the code prints."""

import ast
import re
from pathlib import Path

import pytest

from tests.unit.docs.pages import ROOT, name_of

SOURCES = "components galera_swarm providers tools"
#: Printed by MariaDB, Docker, pip, pipx or the shell.
FOREIGN = {
    "Temporary failure in sending state UUID",
    "WSREP has not yet prepared node",
    "Galera replication not supported",
    "Record has changed since last read",
    "last inactive check more than",
    "self-signed certificate in certificate chain",
    "Connections using insecure transport are prohibited",
    "Upgrade after a crash is not supported",
    "The swarm does not have a leader",
    "certificate has expired",
    "no suitable node",
    "Unable to parse package spec: git+file:///…",
    "requires a different Python",
    "Cannot find command 'git'",
    "galera-swarm: command not found",
    "No module named 'components'",
}
#: What a quotation has where the message has a value.
VALUE = re.compile(r"…|\b[A-Z]\b|\b[a-z]+-\d\b|\d+(?:\.\d+)?|[^\s…]*\.\w+|\b(?:up|paused)$")


def texts_in(file: Path) -> str:
    text = file.read_text(errors="ignore")
    if file.suffix != ".py":
        return text
    constants = (node.value for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Constant))
    return "\n".join(value for value in constants if isinstance(value, str))


@pytest.fixture(scope="module")
def printed() -> str:
    files = (file for name in SOURCES.split() for file in (ROOT / name).rglob("*") if file.is_file())
    return "\n".join(texts_in(file) for file in files if file.suffix in ("", ".py", ".sh"))


@pytest.mark.parametrize("page", sorted((ROOT / "docs" / "runbooks").glob("*.md")), ids=name_of)
def test_quoted_errors_are_in_the_code(page: Path, printed: str) -> None:
    first_cells = re.findall(r"^\|([^|]*)\|", page.read_text(), re.MULTILINE)
    quotations = {code for cell in first_cells for code in re.findall(r"`([^`]+)`", cell)} - FOREIGN
    phrases = {part.strip(" ,;:") for quotation in quotations for part in VALUE.split(quotation)}
    assert sorted(phrase for phrase in phrases if " " in phrase and phrase not in printed) == []
