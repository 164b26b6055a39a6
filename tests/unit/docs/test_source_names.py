"""Names in Python say what they hold or do. Comments and messages may still use these words."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

from galera_swarm.carried import own_files

ROOT = Path(__file__).resolve().parents[3]

#: A variable with one of these names could hold anything.
VAGUE = {"one", "ones", "its", "whom"}
#: Parts of names, and what to write instead. `MemberSeat` is stored in states.
FORMER = {
    r"tells?|telling": "report, on_result, RESOURCE_TYPES",
    r"hears?|heard|hearing|ears?": "receive, capture, handle_line",
    r"hindrances?": "problem",
    r"crew": "workers",
    r"whose turn": "active agent",
    r"says?|saying|complains?|talks?|spoken": "print_message, print_error, has_logged, message",
    r"saw": "track",
    r"looks?(?! up| like| typed)|looked|looking": "poll, query, check",
    r"(?<!^member )(un)?seat(s|ed)?": "place, labelled node",
    r"deeds?": "action",
    r"dear|doomed|hurried|unbearable|unwell": "expensive, to delete, fast, intolerable, unhealthy",
    r"blip|stir|whereabouts": "outage, write, location",
}
#: Rewording these would change the images that stacks in the sandbox run.
IMAGES = "sandbox/images/"


def defined_names(source: str) -> Iterator[tuple[ast.stmt | ast.expr | ast.arg, str]]:
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Name(id=name, ctx=ast.Store()) | ast.Attribute(attr=name, ctx=ast.Store()):
                yield node, name
            case ast.arg(arg=name) | ast.ClassDef(name=name):
                yield node, name
            case ast.FunctionDef(name=name) if not name.startswith("test_") and name not in VAGUE:
                yield node, name


def unclear_names(source: str) -> dict[str, str]:
    """Return each unclear name with advice, except aliases that are described as a former name."""
    lines, found = source.split("\n"), {}
    for node, name in defined_names(source):
        words = re.sub(r"_|(?<=[a-z])(?=[A-Z])", " ", name).lower()
        own_lines = lines[node.lineno - 1 : node.lineno + isinstance(node, ast.ClassDef)]
        if "The former name" in "".join(own_lines):
            continue
        if name in VAGUE:
            found[name] = "a name for its content"
        for word, instead in FORMER.items():
            if re.search(rf"\b({word})\b", words):
                found[name] = instead
    return found


def test_unclear_names_are_found_where_they_are_defined() -> None:
    source = """
class SeatedService:
    def search(self, tell, one_line):  # nobody can hear one
        self._heard = [one for one in file.tell()]
class MemberSeat:
    def look(self, look_up): ...
TELLING = RESOURCE_TYPES  # The former name.
"""
    assert sorted(unclear_names(source)) == ["SeatedService", "_heard", "look", "one", "tell"]


def test_names_say_what_they_hold_or_do() -> None:
    paths = [path for path in own_files(ROOT) if path.endswith(".py") and not path.startswith(IMAGES)]
    found = {path: unclear_names((ROOT / path).read_text("utf-8")) for path in paths}
    assert {path: names for path, names in found.items() if names} == {}
