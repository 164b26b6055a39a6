"""Collects all `galera-swarm` commands, and parses a command line for commands/main.py."""

import os
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import Any

import click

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
from galera_swarm.cli.commands.command import STACK, Command, Namespace
from galera_swarm.launcher.parsing import Tree, suggestion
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
#: `--help` ends with these, so that they are on the screen when it has scrolled.
_EVERYDAY = ("up", "preview", "status", "doctor", "sql", "connect", "logs", "config", "backups", "down")
TREE = Tree(
    {title: [each for each in group if each.name not in _EVERYDAY] for title, group in GROUPS.items()}
    | {"Every day": [COMMANDS[name] for name in _EVERYDAY]}
)


def parse(words: Sequence[str]) -> tuple[Command, Namespace]:
    """Return the command and its options.

    Raises ToolError for a bad command line, SystemExit after `--help`.
    """
    before = 2 if words[0] in STACK.opts else int(words[0].startswith("--stack="))
    name = words[before] if len(words) > before else ""
    if name not in COMMANDS:
        message = f"there is no command {name}{suggestion(name, COMMANDS)}"
        raise ToolError(message if name else "a command is missing", "galera-swarm --help")
    command, rest = COMMANDS[name], [*words[:before], *words[before + 1 :]]
    try:
        rest = arguments.as_options(command, rest) if command.is_target else rest
        options = Namespace(**(_read_around(command, rest) if command.passes_on else command.read(rest)))
        arguments.check_environment(command, rest, names_stack=bool(options.stack))
    except click.UsageError as error:  # click would exit with 2, which for `status` means unhealthy
        raise ToolError(error.format_message(), f"galera-swarm {name} --help") from error
    if name == "sandbox" and options.words[:1] == ["down"] and options.stack:
        message = "`sandbox down` deletes the servers of all stacks; nothing was changed"
        raise ToolError(message, f"galera-swarm down --stack {options.stack}")
    options.stack = options.stack or os.environ.get("STACK") or DEV_STACK
    return command, options


def _read_around(command: Command, words: Sequence[str]) -> dict[str, Any]:
    """Read the line of a command that passes its remaining words on.

    In `ssh db-1 --stack prod uptime` the option is still ours, since ignoring it would select the wrong
    stack's server. What follows `--` never is.
    """
    stacks: list[str] = []
    others: list[str] = []
    rest = iter(words)
    for word in takewhile(lambda word: word != "--", rest):
        if word == "--stack":
            stacks += [word, next(rest, "")]
        else:
            (stacks if word.startswith("--stack=") else others).append(word)
    values = command.read([*stacks, *others])
    return values | {"words": [*values["words"], *rest]}
