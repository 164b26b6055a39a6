"""The error texts by which a reader finds a runbook are texts that the code prints."""

import ast
import re
from functools import cache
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


@cache
def sources() -> dict[Path, str]:
    files = (file for name in SOURCES.split() for file in (ROOT / name).rglob("*"))
    code = (file for file in files if file.suffix in ("", ".py", ".sh") and file.is_file())
    return {file: file.read_text(errors="ignore") for file in code}


@cache
def texts_in(file: Path) -> str:
    if file.suffix != ".py":
        return sources()[file]
    nodes = (node for node in ast.walk(ast.parse(sources()[file])) if isinstance(node, ast.Constant))
    return "\n".join(node.value for node in nodes if isinstance(node.value, str))


def is_printed(phrase: str) -> bool:
    """Only files with all its words are parsed. Their source may have it in a comment, or on two lines."""
    words = sorted(re.findall(r"\w+", phrase), key=len, reverse=True)
    files = [file for file, source in sources().items() if all(word in source for word in words)]
    return any(phrase in texts_in(file) for file in sorted(files, key=lambda it: phrase not in sources()[it]))


@pytest.mark.parametrize("page", sorted((ROOT / "docs" / "runbooks").glob("*.md")), ids=name_of)
def test_quoted_errors_are_in_the_code(page: Path) -> None:
    first_cells = re.findall(r"^\|([^|]*)\|", page.read_text(), re.MULTILINE)
    quotations = {code for cell in first_cells for code in re.findall(r"`([^`]+)`", cell)} - FOREIGN
    phrases = {part.strip(" ,;:") for quotation in quotations for part in VALUE.split(quotation)}
    assert sorted(phrase for phrase in phrases if " " in phrase and not is_printed(phrase)) == []
