"""The manual has every reason code that a member can report, and its tables have no other."""

import ast
import re
from collections.abc import Iterator

import pytest

from galera_swarm.services.supervisor.stalls.activity import Cause
from tests.unit.docs.pages import ROOT

REFERENCE = ROOT / "docs/reference/member.md"
#: What takes a code, and as which argument.
_TAKES_CODE = {
    "report": 0,
    "set_reason": 0,
    "set_reason_or_full": 0,
    "clear_reason": 0,
    "record_incident": 0,
    "own_bootstrap": 0,
    "Verdict": 1,
}


def codes_in(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if name in _TAKES_CODE:
            given = [
                *node.args[_TAKES_CODE[name] :][:1],
                *(k.value for k in node.keywords if k.arg == "code"),
            ]
            for part in (part for argument in given for part in ast.walk(argument)):
                if isinstance(part, ast.Constant) and isinstance(part.value, str):
                    yield part.value
        case ast.Constant(value=str(text)):
            yield from re.findall(r"\[v1 ([a-z-]+)", text)


@pytest.fixture(scope="module")
def codes() -> set[str]:
    modules = (ROOT / "galera_swarm/services/supervisor").rglob("*.py")
    nodes = (node for module in modules for node in ast.walk(ast.parse(module.read_text())))
    return {code for node in nodes for code in codes_in(node)} | {cause.value for cause in Cause}


def test_every_code_is_documented(codes: set[str]) -> None:
    manual = "".join(page.read_text() for page in (REFERENCE, *(ROOT / "docs/runbooks").glob("*.md")))
    assert {"disk-full", "member-unreachable", "election", "server-exited"} <= codes
    assert {code for code in codes if f"`{code}`" not in manual} == set()


def test_every_code_in_a_table_can_be_reported(codes: set[str]) -> None:
    manual = REFERENCE.read_text() + (ROOT / "docs/runbooks/cluster.md").read_text()
    tables = "".join(re.findall(r"(?m)^\| (?:Code|Reason code) \|.*\n((?:\|.*\n)+)", manual))
    documented = set(re.findall("`([^`]+)`", "".join(re.findall(r"(?m)^\|([^|]*)\|", tables))))
    assert {"working", "no-data", "stalled-lock"} <= documented
    assert documented - codes == set()
