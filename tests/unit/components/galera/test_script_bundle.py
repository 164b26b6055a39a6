"""Scripts bundled into one: laid down as they were, and the named one takes over."""

import ast
import os
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given
from hypothesis import strategies as st

from components.galera.script_bundle import bundle, without_docstrings

START = '#!/bin/bash\nprintf "%s\\n" "$$" "$@" "${0%/*}" "$PWD"\n'
NAMES = st.from_regex(r"[a-z][a-z_-]{0,8}(\.sh)?", fullmatch=True)
#: What a shell would take for more than text, beside text of any kind without NULs and lone CRs.
TEXTS = st.lists(
    st.sampled_from(["$HOME", "`id`", "\\", "'", '"', "%s", "-v", "$(exit 3)", "\n", "é\t"])
    | st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0\r")),
    max_size=8,
).map("".join)


def unpack(scripts: dict[str, str], into: Path, *arguments: str) -> list[str]:
    """Return what the started script says: the arguments that reached it, its own directory, and the current
    one.
    """
    program = into.parent / "program.sh"
    program.write_text(bundle(scripts, into=str(into), start="start"))
    with subprocess.Popen(
        ["bash", str(program), *arguments], stdout=subprocess.PIPE, text=True, cwd=into.parent
    ) as process:
        output = (process.communicate()[0]).splitlines()
        assert process.returncode == 0
        assert output.pop(0) == str(process.pid), "the script takes the process over, and with it its signals"
    return output


@given(st.dictionaries(NAMES, TEXTS, max_size=4))
def test_every_script_arrives_as_it_was(scripts: dict[str, str]) -> None:
    scripts["start"] = START
    with TemporaryDirectory() as directory:
        into = Path(directory) / "a place"
        output = unpack(scripts, into, "one", "two words")
        assert output == ["one", "two words", str(into), directory]
        assert {path.name: path.read_bytes() for path in into.iterdir()} == {
            name: text.encode() for name, text in scripts.items()
        }


def test_scripts_are_executable_and_nobodys_to_change(tmp_path: Path) -> None:
    into = tmp_path / "scripts"
    unpack({"start": START, "part.sh": "true\n"}, into)
    assert {path.stat().st_mode & 0o777 for path in into.iterdir()} == {0o555}


def test_a_file_that_is_there_already_is_left_alone(tmp_path: Path) -> None:
    """Docker mounts other configs and secrets at the same place."""
    into = tmp_path / "scripts"
    into.mkdir()
    (into / "authority.pem").write_text("its own")
    os.chmod(into / "authority.pem", 0o400)
    unpack({"start": START}, into)
    assert (into / "authority.pem").stat().st_mode & 0o777 == 0o400


def test_a_stop_while_unpacking_is_handled(tmp_path: Path) -> None:
    """Death by the signal, which Python reports as -15, would not happen to PID 1."""
    program = bundle({"start": START}, into=str(tmp_path), start="start")
    stopped = subprocess.run(["bash", "-c", f"mkdir() {{ kill $$; }}\n{program}"], check=False)
    assert stopped.returncode == 143
    assert not (tmp_path / "start").exists()


def test_the_order_of_the_scripts_makes_no_difference() -> None:
    first = bundle({"a": "1\n", "start": "2\n"}, into="/x", start="start")
    assert first == bundle({"start": "2\n", "a": "1\n"}, into="/x", start="start")


@pytest.mark.parametrize("agent", ["checks", "replication"])
def test_an_agent_loses_only_its_docstrings_and_keeps_its_line_numbers(agent: str) -> None:
    paths = list((Path(__file__).parents[4] / "galera_swarm" / "services" / agent).rglob("*.py"))
    assert paths
    for path in paths:
        source = path.read_text("utf-8")
        expected, bundled = ast.parse(source), ast.parse(without_docstrings(source))
        for node in ast.walk(expected):
            if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef) and ast.get_docstring(node):
                node.body[0].value.value = ""
        assert ast.compare(bundled, expected), path
        lines = [[getattr(node, "lineno", 0) for node in ast.walk(tree)] for tree in (bundled, expected)]
        assert lines[0] == lines[1], path
