"""Comments are removed from the members' scripts, and nothing else is."""

import ast
import re
import subprocess
from pathlib import Path

import pymysql
import pytest

from components.galera.member_files import script_texts, supervisor_texts
from components.galera.script_bundle import pymysql_texts
from components.galera.script_comments import without_comments

SERVICES = Path(__file__).parents[4] / "galera_swarm" / "services"
SHIPPED = sorted(filter(Path.is_file, (SERVICES / "galera").iterdir()))


def parsed(text: str) -> str:
    """Return the program as bash understands it."""
    text = f"whole() {{\n{text}\n}}\ndeclare -f whole"
    return subprocess.run(["bash"], input=text, capture_output=True, text=True, check=True).stdout


def test_shipped_python_keeps_its_meaning() -> None:
    installed = Path(pymysql.__file__).parents[1]
    for root, texts in ((SERVICES.parents[1], supervisor_texts()), (installed, pymysql_texts())):
        for name in (name for name in texts if name.endswith(".py")):
            both = (texts[name], (root / name).read_text())
            assert ast.compare(*(ast.parse(text, optimize=2) for text in both)), name  # without docstrings


@pytest.mark.parametrize("path", SHIPPED, ids=lambda path: str(path.relative_to(SERVICES)))
def test_a_shipped_script_loses_its_comments_and_keeps_its_meaning(path: Path) -> None:
    text = path.read_text()
    stripped = without_comments(path.name, text)
    assert parsed(stripped) == parsed(text)
    assert stripped.startswith("#!") == text.startswith("#!")
    assert not re.findall(r"^\s*# .*", stripped, re.M)


@pytest.mark.parametrize(
    ("name", "text", "stripped"),
    [
        ("a.py", "# it's\n\nx = ' # a'  # b\n", "x = ' # a'\n"),
        ("a.py", 'x = """\n# a\n\n"""\n', 'x = """\n# a\n\n"""\n'),
        ("a.py", "x = [\n    1,  # a\n    # b\n\n]\n", "x = [\n\t1,\n]\n"),
        ("a.py", 'if x:\n    f"""\n    {x}\n    a"""\n    y\n', 'if x:\n\tf"""\n    {x}\n    a"""\n\ty\n'),
        ("a.py", 'async def f():\n    """One.\n\n    Two.\n    """\n', 'async def f():\n\t""\n'),
        ("a.py", "# a\n", "\n"),
        ("a.sql", "-- it's\n--\nSELECT 1\n  -- a\n--1, ' -- b';\n", "SELECT 1\n--1, ' -- b';\n"),
    ],
)
def test_python_and_sql_keep_what_only_looks_like_a_comment(name: str, text: str, stripped: str) -> None:
    assert without_comments(name, text) == stripped


@pytest.mark.parametrize("path", SHIPPED, ids=lambda path: path.name)
def test_editing_a_comment_changes_nothing_that_members_get(path: Path) -> None:
    edited = re.sub(r"^( *# .*)", r"\1 isn't\n# the same", path.read_text(), flags=re.M)
    assert edited != path.read_text()
    assert without_comments(path.name, edited) == script_texts()[path.name]


def test_editing_the_supervisors_comments_and_docstrings_changes_nothing_that_members_get() -> None:
    for name, shipped in supervisor_texts().items():
        text = (SERVICES.parents[1] / name).read_text()
        edited = re.sub(r"^( *(?:#:?|--) )(.*)", r"\1\2 isn't\n\1the same", text, flags=re.M)
        edited = re.sub(r'^( *""")(?=\w)', r"\1Edited.\n\n", edited, flags=re.M)
        assert edited != text, name
        assert without_comments(name, edited) == shipped, name
