"""The page of a member's interface names each request and each published file, and no other."""

import ast
import inspect
import re
from dataclasses import fields
from pathlib import Path

from galera_swarm.services.supervisor import run_files
from galera_swarm.services.supervisor.control.accounts import Accounts
from galera_swarm.services.supervisor.control.recovery import Operator
from galera_swarm.services.supervisor.control.status import Status
from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume
from galera_swarm.services.supervisor.wiring import life
from tests.unit.docs.pages import ROOT


def table_under(heading: str) -> list[list[list[str]]]:
    """Return the names in backticks, by row and cell."""
    page = (ROOT / "docs/internals/member-files.md").read_text()
    section = page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    rows = re.findall(r"(?m)^\|( `.*)\|$", section)
    return [[re.findall("`([^`]+)`", cell) for cell in row.split("|")] for row in rows]


def served_requests() -> dict[str, list[str]]:
    """Return each one's arguments. The wiring is read, since running it would open ports."""
    methods = {**vars(Operator), **vars(Status), **vars(Notifications), **vars(Accounts)}
    (handlers,) = (
        node
        for node in ast.walk(ast.parse(inspect.getsource(life)))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "Requests"
    )
    return {
        request: list(inspect.signature(methods[method]).parameters)[1:]
        for request, method in re.findall(r"'([\w-]+)': [\w.]+\.(\w+)", ast.unparse(handlers))
    }


def test_the_page_lists_the_requests_with_their_arguments() -> None:
    documented = {request: arguments for (request,), arguments, _ in table_under("Requests")}
    assert "status" in documented
    assert documented == served_requests()


def test_the_page_lists_the_published_files(tmp_path: Path) -> None:
    published = {value for name, value in vars(run_files).items() if name.isupper()}
    state = State("galera-1", Volume(tmp_path), tmp_path / "log", lambda name, _text: published.add(name))
    for each in fields(state):
        setattr(state, each.name, getattr(state, each.name))
    assert {file for files, *_ in table_under("Published files") for file in files} == published
