"""Every command that the manual or the workflow prints is accepted by the parser that would get it."""

import os
import re
import shlex
from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path
from unittest import mock

import click
import pytest

from galera_swarm.cli.commands.tree import COMMANDS, parse
from galera_swarm.launcher import command_line
from galera_swarm.sandbox.cli import parser as sandbox
from galera_swarm.workstation.errors import ToolError
from tests.unit.docs.pages import PAGES, ROOT, name_of

_CODE = re.compile(r"^ *```(\w*)\n(.*?)^ *```|^    (galera-swarm [a-z][^\n]*)|`([^`\n]+)`", re.M | re.S)
_START = re.compile(r"(?<![\w/.-])(galera-swarm|tools/cli|make|python -m(?= sandbox)) (?=[a-z-])")
_SHELL = ("", "sh")


def commands_in(script: str) -> Iterator[list[str]]:
    """Yield the words of each command, up to a comment, pipe or redirection."""
    script = script.replace("\\\n", " ")
    for start in _START.finditer(script):
        lexer = shlex.shlex(script[start.end() :] + "\n", posix=True, punctuation_chars="();<>|&\n#")
        lexer.whitespace, lexer.whitespace_split, lexer.commenters = " ", True, ""
        words = list(takewhile(lambda word: not word or word.strip(lexer.punctuation_chars), lexer))  # noqa: B023
        if start[1] != "make" or words[0] in COMMANDS:
            yield words


def printed(markdown: str) -> Iterator[list[str]]:
    for language, block, indented, inline in _CODE.findall(markdown):
        for words in commands_in(block + indented + inline) if language in _SHELL else ():
            if not inline or len(words) > 1 or words[0] not in (*COMMANDS, *command_line.OWN):
                yield words  # a sentence may name a command without its arguments


def is_accepted(words: list[str]) -> bool:
    try:
        with mock.patch.dict(os.environ):
            if words[0] in command_line.OWN:
                command_line.OWN[words[0]].read(words[1:])
            elif words != ["--help"] and parse(words)[0].name == "sandbox":
                sandbox.parse(words[1:])
    except SystemExit as ended:
        return not ended.code
    except ToolError, click.UsageError:
        return False
    return True


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_the_manuals_commands(page: Path) -> None:
    assert [words for words in printed(page.read_text()) if not is_accepted(words)] == []


def test_the_workflows_commands() -> None:
    found = list(commands_in((ROOT / ".github/workflows/published.yml").read_text()))
    assert ["drill", "--yes"] in found
    assert [words for words in found if not is_accepted(words)] == []


@pytest.mark.parametrize(
    "markdown",
    [
        "`galera-swarm nothing`",
        "`galera-swarm update --forth`",
        "`galera-swarm sandbox fault node db-1 melt`",
        "`make restore YES=maybe`",
        "```sh\ngalera-swarm logs  # it's incomplete\n```",
        "1. Run\n\n    ```sh\n    cat x | galera-swarm sql -e 'a;\nb' \\\n  -Z >out\n    ```",
        '```sh\nx="$(galera-swarm output a b)"\n```',
    ],
)
def test_a_wrong_command_is_found(markdown: str) -> None:
    assert [is_accepted(words) for words in printed(markdown)] == [False]
