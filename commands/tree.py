"""All commands, and the parser that is built from them."""

import argparse
import os
import re
from collections.abc import Mapping, Sequence
from typing import NoReturn

from commands import (
    backups,
    configuration,
    consistency,
    deployment,
    diagnosis,
    drill,
    etcd,
    inspection,
    maintenance,
    recovery,
    replication,
)
from commands.command import Command, Option, option
from tools.checkout import DEV_STACK
from tools.errors import ToolError

GROUPS: Mapping[str, Sequence[Command]] = {
    "Deploy": deployment.COMMANDS,
    "Configure": configuration.COMMANDS,
    "Inspect and connect": inspection.COMMANDS,
    "Diagnose": diagnosis.COMMANDS,
    "Maintain": (*maintenance.COMMANDS, *drill.COMMANDS),
    "Back up and restore": backups.COMMANDS,
    "Migrate and switch over": replication.COMMANDS,
    "Keep the members equal": consistency.COMMANDS,
    "Recover the cluster": recovery.COMMANDS,
    "etcd": etcd.COMMANDS,
}
COMMANDS = {command.name: command for group in GROUPS.values() for command in group}
#: Former names of commands. The members' logs still advise `consent`.
ALIASES = {"consent": "force-bootstrap"}
STACK = option("-s", "--stack", metavar="NAME", variable="STACK", help="the stack (default: $STACK, or dev)")

_ASSIGNMENT = re.compile(r"([A-Z][A-Z0-9_]*)=(.*)", re.DOTALL)
_NARROWING = {"TABLE", "TABLES", "DATABASE", "DATABASES", "INTO"}
_TRUE, _FALSE = ("1", "true", "yes", "y", "on"), ("", "0", "false", "no", "n", "off")


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        """argparse would exit with 2, which for `status` means an unhealthy cluster."""
        raise ToolError(message, f"{self.prog} --help")


def parser_of(command: Command, *, width: int | None = None) -> argparse.ArgumentParser:
    """The parser of one command."""
    parser = _Parser(
        prog=f"galera-swarm {command.name}",
        description=f"{command.summary}.\n\n{command.details}".strip(),
        formatter_class=lambda prog: argparse.RawDescriptionHelpFormatter(prog, width=width),
        allow_abbrev=False,
    )
    for one in (*command.options, STACK):
        parser.add_argument(*one.names, **one.settings)
    return parser


def parse(words: Sequence[str]) -> tuple[Command, argparse.Namespace]:
    """The command and its options. Raises ToolError for a bad command line, SystemExit after `--help`."""
    before = 2 if words[0] in STACK.names else int(words[0].startswith("--stack="))
    name = words[before] if len(words) > before else ""
    name = ALIASES.get(name, name)
    if name not in COMMANDS:
        message = f"there is no command {name}" if name else "a command is missing"
        raise ToolError(message, "galera-swarm --help")
    command, rest = COMMANDS[name], [*words[:before], *words[before + 1 :]]
    parser = parser_of(command)
    if any(one.settings.get("nargs") == argparse.REMAINDER for one in command.options):
        options = _parse_with_remainder(parser, command, rest)
    else:
        options = parser.parse_intermixed_args(_as_options(command, rest) if command.is_target else rest)
    is_whole = not any(map(vars(options).get, ("table", "database", "into", "differing", "resume")))
    if name in ("restore", "recopy") and is_whole and (unread := sorted(_NARROWING & os.environ.keys())):
        message = f"{unread[0]} is set, but this would {name} everything; nothing was changed"
        raise ToolError(message, "use --table, or unset it")
    options.stack = options.stack or os.environ.get("STACK") or DEV_STACK
    return command, options


def _parse_with_remainder(
    parser: argparse.ArgumentParser, command: Command, words: Sequence[str]
) -> argparse.Namespace:
    """In `ssh db-1 --stack prod uptime` the option is ours: it must never select the wrong stack's server."""
    ours = list(words[: words.index("--")] if "--" in words else words)
    theirs = list(words[len(ours) + 1 :])
    stack = _Parser(prog=parser.prog, add_help=False, allow_abbrev=False)
    stack.add_argument("--stack")
    chosen, others = stack.parse_known_args(ours)
    options = parser.parse_args(others, chosen)
    getattr(options, command.options[-1].names[0]).extend(theirs)
    return options


def _as_options(command: Command, words: Sequence[str]) -> list[str]:
    """The words with make's `NAME=value` turned into options. Other variables go into the environment."""
    known = {one.variable: one for one in (*command.options, STACK) if one.variable}
    takes_value = {name for one in (*command.options, STACK) if not one.is_switch for name in one.names}
    found: list[str] = []
    for previous, word in zip(["", *words], words, strict=False):
        assigned = None if previous in takes_value else _ASSIGNMENT.fullmatch(word)
        if assigned is None:
            found.append(word)
        elif assigned[1] in known:
            found += _as_option(known[assigned[1]], assigned[2])
        else:
            os.environ[assigned[1]] = assigned[2]
    return found


def _as_option(one: Option, value: str) -> list[str]:
    if not value and one.variable in _NARROWING:  # which must not mean everything
        message = f"{one.variable} is set but empty; nothing was changed"
        raise ToolError(message, "give it a value, or unset it")
    if not one.is_switch:
        # FORCE names a member here, and is a switch of `down`; FORCE=0 means the same for both.
        is_unset = value.lower() in (_FALSE if one.variable == "FORCE" else ("",))
        return [] if is_unset else [f"{one.names[-1]}={value}"]
    if value.lower() not in (*_TRUE, *_FALSE):
        message = f"{one.variable}={value} is neither true nor false; nothing was changed"
        raise ToolError(message, f"{one.variable}=1, or {one.variable}=0")
    return [one.names[-1]] if value.lower() in _TRUE else []


def overview() -> str:
    """The list of commands for `--help`."""
    return "\n\n".join(
        "\n".join([f"{title}:", *(f"  {one.name:18} {one.summary}" for one in group)])
        for title, group in GROUPS.items()
    )
