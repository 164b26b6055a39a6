"""Extracts shell functions, so that a test script gets only those that it can reach.

Sourcing all parts of a service takes ten times as long as starting bash, and makes every fork slower.
"""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from tests.member_scripts import program_dir

_BEGINS = re.compile(r"(\w+)\(\) [{(]")
_COMMENT = re.compile(r"\s+# .*")
_SOURCES = re.compile(r'\. "\$\{BASH_SOURCE\[0\]%/\*\}/(.+)"')
_AS_PROGRAM = re.compile(r'^if \[\[ \$\{BASH_SOURCE\[0\]\} == "\$0" \]\]; then\n.*?^fi$', re.M | re.S)
_READS = re.compile(r"\$program_dir/([\w./-]+)")
_WORD = re.compile(r"\w+")


class Functions:
    """The definitions that result from sourcing these files in order."""

    def __init__(self, files: tuple[Path, ...]) -> None:
        self._statements: list[str] = []
        self._texts: dict[str, str] = {}
        for file in files:
            self._add(file)
        self._calls = {name: self._named(text) for name, text in self._texts.items()}

    def all(self) -> str:
        """Return all definitions."""
        return self.for_script(" ".join(self._texts))

    def for_script(self, script: str) -> str:
        """Return the definitions that a script may need, directly or through what it sources and calls."""
        files = (Path(*found.groups()) for found in _READS.finditer(script))
        reached = set[str]()
        ahead = self._named(" ".join([script, *self._statements, *map(_text_of_service, files)]))
        while ahead:
            name = ahead.pop()
            reached.add(name)
            ahead |= self._calls[name] - reached
        texts = (text for name, text in self._texts.items() if name in reached)
        return "\n".join([*texts, *self._statements, ""])

    def _named(self, text: str) -> set[str]:
        return self._texts.keys() & _WORD.findall(text)

    def _add(self, file: Path) -> None:
        lines = iter(_AS_PROGRAM.sub("", file.read_text()).splitlines())
        for line in lines:
            if begins := _BEGINS.match(line):
                self._texts[begins[1]] = "\n".join(_definition(line, lines))
            elif sources := _SOURCES.fullmatch(line):
                self._add(file.parent / sources[1])
            elif line and not line.startswith("#"):
                self._statements.append(line)


def _definition(line: str, following: Iterator[str]) -> Iterator[str]:
    yield line
    if not _COMMENT.sub("", line).endswith((" }", ")")):
        for next_line in following:
            yield next_line
            if next_line.startswith(("}", ")")):
                return


@cache
def functions(*files: Path) -> Functions:
    """Return the files' functions, parsed once for all tests."""
    return Functions(files)


@cache
def _text_of_service(file: Path) -> str:
    """Return the text of a service file that a script sources itself, and of the other files in its
    directory.
    """
    service = program_dir()
    beside = (service / file).parent.glob("*.sh") if len(file.parts) > 1 else ()
    return "\n".join(path.read_text() for path in (service / file, *beside) if path.is_file())
