"""Collects all `galera-swarm` commands, and parses a command line for commands/main.py."""

import argparse
import os
from collections.abc import Mapping, Sequence
from typing import NoReturn

from galera_swarm.cli.commands import (
    arguments,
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
from galera_swarm.cli.commands.command import STACK, Command, Option
from galera_swarm.workstation.checkout import DEV_STACK
from galera_swarm.workstation.errors import ToolError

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


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        """Raise ToolError. argparse would exit with 2, which for `status` means an unhealthy cluster."""
        raise ToolError(message, f"{self.prog} --help")


def parser_of(command: Command, *, width: int | None = None) -> argparse.ArgumentParser:
    """Return the parser of one command."""
    parser = _Parser(
        prog=f"galera-swarm {command.name}",
        description=f"{command.summary}.\n\n{command.details}".strip(),
        formatter_class=lambda prog: argparse.RawDescriptionHelpFormatter(prog, width=width),
        allow_abbrev=False,
    )
    for option in (*command.options, STACK):
        parser.add_argument(*option.names, **option.settings)
    return parser


def parse(words: Sequence[str]) -> tuple[Command, argparse.Namespace]:
    """Return the command and its options.

    Raises ToolError for a bad command line, SystemExit after `--help`.
    """
    before = 2 if words[0] in STACK.names else int(words[0].startswith("--stack="))
    name = words[before] if len(words) > before else ""
    if name not in COMMANDS:
        message = f"there is no command {name}{arguments.suggestion(name, COMMANDS)}"
        raise ToolError(message if name else "a command is missing", "galera-swarm --help")
    command, rest = COMMANDS[name], [*words[:before], *words[before + 1 :]]
    if any(option.settings.get("nargs") == argparse.REMAINDER for option in command.options):
        options, unknown = _parse_with_remainder(command, rest)
    else:
        rest = arguments.as_options(command, rest) if command.is_target else rest
        options, unknown = parser_of(command).parse_known_intermixed_args(rest)
        arguments.check_values(command, _values_in(command, rest))
    if unknown:
        raise arguments.unknown_word(command, unknown[0])
    if name == "sandbox" and options.words[:1] == ["down"] and options.stack:
        message = "`sandbox down` deletes the servers of all stacks; nothing was changed"
        raise ToolError(message, f"galera-swarm down --stack {options.stack}")
    arguments.check_environment(command, rest, names_stack=bool(options.stack))
    options.stack = options.stack or os.environ.get("STACK") or DEV_STACK
    return command, options


def _values_in(command: Command, words: Sequence[str]) -> list[tuple[Option, str]]:
    """Return every option's values as they were typed.

    The real parser converts them, and keeps only the last.
    """
    flags = [option for option in (*command.options, STACK) if option.names[0].startswith("-")]
    parser = _Parser(add_help=False, allow_abbrev=False)
    for flag in flags:
        parser.add_argument(
            *flag.names, action="append" if flag.takes_value else "count", dest=flag.names[-1]
        )
    found = vars(parser.parse_known_args(words)[0])
    return [(flag, value) for flag in flags if flag.takes_value for value in found[flag.names[-1]] or ()]


def _parse_with_remainder(command: Command, words: Sequence[str]) -> tuple[argparse.Namespace, list[str]]:
    """Parse a command that passes its remaining words on.

    In `ssh db-1 --stack prod uptime` the option is still ours, since ignoring it would select the wrong
    stack's server.
    """
    ours = list(words[: words.index("--")] if "--" in words else words)
    theirs = list(words[len(ours) + 1 :])
    parser = parser_of(command)
    anywhere = _Parser(prog=parser.prog, add_help=False, allow_abbrev=False)
    anywhere.add_argument("--stack", action="append", default=[])
    chosen, others = anywhere.parse_known_args(ours)
    options, unknown = parser.parse_known_args(others)
    stacks = [stack for stack in (*chosen.stack, options.stack) if stack is not None]
    arguments.check_values(command, [(STACK, stack) for stack in stacks])
    options.stack = stacks[-1] if stacks else None
    getattr(options, command.options[-1].names[0]).extend(theirs)
    return options, unknown


def overview() -> str:
    """Return the list of commands for `--help`."""
    return "\n\n".join(
        "\n".join([f"{title}:", *(f"  {command.name:18} {command.summary}" for command in group)])
        for title, group in GROUPS.items()
    )
