"""Lets the installed `galera-swarm` run the targets of a project's Makefile as commands.

This covers the targets that the project's command tree (`tools/cli`) lacks: all in a project of release
0.2.0, and otherwise the developers' and the user's own.

A comment such as `## make a member Primary (MEMBER=name, YES=1)` names the variables of a target. They are
options here: `--member NAME`, and `--yes`, since a 1 stands for a switch.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.launcher.errors import CommandError

_TARGET = re.compile(r"^([a-z0-9-]+):.*?## (.*)$")
_VARIABLE = re.compile(r"\b([A-Z][A-Z0-9_]*)=(\"[^\"]*\"|[^\s,;:)]+)")
_ASSIGNMENT = re.compile(r"([A-Z][A-Z0-9_]*)=(.*)", re.DOTALL)
_SHIM = "\t@$(CLI)"
#: A variable that every target accepts, although no comment names it.
_STACK = {"STACK": "name"}


@dataclass(frozen=True)
class MakeCommand:
    """A make target. `words` is its line in `make help`, and `variables` maps each variable to an example.

    `here` is false for a target that works only in a clone of the repository.
    """

    name: str
    words: str
    variables: Mapping[str, str]
    here: bool = True

    @property
    def meaning(self) -> str:
        """Return the help text, with variables written as options and `make up` as `up`."""

        def as_option(found: re.Match[str]) -> str:
            return f"{_option(found[1])} {found[2]}" if found[2] != "1" else _option(found[1])

        return _VARIABLE.sub(as_option, self.words).replace("`make ", "`")

    def options(self) -> Iterator[tuple[str, str]]:
        """Yield each option with an example value, which is empty for a switch."""
        for variable, example in self.variables.items():
            yield _option(variable), "" if example == "1" else example

    def values(self, words: Sequence[str]) -> dict[str, str]:
        """Return the variables that a command line sets, as options or as NAME=value.

        Raises CommandError for an unknown argument.
        """
        takes = dict(self.options())
        found: dict[str, str] = {}
        rest = list(words)
        while rest:
            word = rest.pop(0)
            assigned = _ASSIGNMENT.fullmatch(word)
            if assigned:
                found[assigned.group(1)] = assigned.group(2)
                continue
            option, given, value = word.partition("=")
            if option not in takes or (given and not takes[option]):
                known = ", ".join(f"{option} {value}".strip() for option, value in takes.items())
                message = f"{self.name} does not know {word}; it knows {known}"
                raise CommandError(message, f"galera-swarm {self.name} --help")
            if takes[option] and not given:
                if not rest:
                    message = f"{option} needs a value"
                    raise CommandError(message, f"galera-swarm {self.name} {option} {takes[option]}")
                value = rest.pop(0)
            found[option[2:].upper().replace("-", "_")] = value if takes[option] else "1"
        return found


def _option(variable: str) -> str:
    return f"--{variable.lower().replace('_', '-')}"


def commands(project: Path) -> dict[str, MakeCommand]:
    """Return the commands of the project in this directory, by name. Raises CommandError when it has none."""
    makefile = project / "Makefile"
    if not makefile.is_file():
        message = f"{project} has no Makefile any more"
        raise CommandError(message, "galera-swarm update")
    found = {}
    is_here = True
    lines = makefile.read_text().splitlines()
    for line, recipe in zip(lines, [*lines[1:], ""]):
        if line.startswith("ifneq ($(wildcard galera_swarm)"):
            is_here = (project / "galera_swarm").is_dir()
        elif line == "else":
            is_here = True
        target = _TARGET.match(line)
        if target and not recipe.startswith(_SHIM):
            name, words = target.groups()
            found[name] = MakeCommand(name, words, {**dict(_VARIABLE.findall(words)), **_STACK}, is_here)
    return found


def tree(source: Path) -> list[str] | None:
    """Return the command line that starts the command tree in `source`; None for a release without it."""
    starter = source / "tools" / "cli"
    return [base_python(), str(starter)] if starter.is_file() else None


def base_python() -> str:
    """Return the base interpreter of the virtual environment that `galera-swarm` is installed in."""
    return str(getattr(sys, "_base_executable", None) or sys.executable)


def stacks(project: Path) -> list[str]:
    """Return the stacks that have a config file."""
    files = sorted(project.glob("Pulumi.*.yaml"))
    return [file.name[len("Pulumi.") : -len(".yaml")] for file in files]
