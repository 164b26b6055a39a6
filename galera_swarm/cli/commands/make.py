"""Checks make's whole command line. The Makefile calls this before a `galera-swarm` target runs.

Make itself accepts any `NAME=value`, and notices an unknown target only when it has built those before it:
`make down prod` would destroy the stack `dev`, and then fail.
"""

import os
import re
import subprocess
from collections.abc import Sequence
from difflib import get_close_matches
from fnmatch import fnmatchcase
from pathlib import Path

from galera_swarm.cli.commands import variables
from galera_swarm.cli.commands.arguments import NOT_NARROWING, as_options, can_destroy
from galera_swarm.cli.commands.command import Command
from galera_swarm.cli.commands.tree import COMMANDS
from galera_swarm.launcher.parsing import suggestion
from galera_swarm.workstation.errors import ToolError

_TARGETS = {name: command for name, command in COMMANDS.items() if command.is_target}
#: The variables that limit a destructive command, such as TABLE. Ignoring one would destroy too much.
_NARROWING = {name for target in _TARGETS.values() if can_destroy(target) for name in target.variables}
_NARROWING -= NOT_NARROWING
_MAKES_OWN = ("SHELL", "MAKEFLAGS", "MAKEOVERRIDES")


def check(target: str, goals: Sequence[str], typed: Sequence[str], makefiles: Sequence[str]) -> None:
    """Raise ToolError for a goal that does not exist, or a variable that would be ignored.

    `target` is about to run. `typed` names the variables on the command line; make exports their values.
    """
    if target not in _TARGETS:  # the user's own shim, whose arguments the command tree checks
        return
    commands = [_TARGETS[name] for name in (target, *goals) if name in _TARGETS]
    other_goals = [goal for goal in goals if goal not in _TARGETS]
    if other_goals and len(goals) > 1:
        _check_goals(other_goals, commands, makefiles[0])
    text = "".join(Path(file).read_text(errors="replace") for file in makefiles if Path(file).is_file())
    for name in typed:
        if not variables.is_read(name) and name not in _MAKES_OWN:
            reference = rf"(\$[({{$]|ifn?def ){re.escape(name)}(?![\w-])"
            is_referenced = re.search(reference, text) is not None
            _check_variable(name, commands, is_referenced=is_referenced, has_other_goal=bool(other_goals))
    for command in commands:
        as_options(
            command,
            [
                f"{variable}={os.environ.get(variable, '')}"
                for variable in typed
                if variable in command.variables
            ],
        )


def _check_variable(
    name: str, commands: Sequence[Command], *, is_referenced: bool, has_other_goal: bool
) -> None:
    if is_referenced and (has_other_goal or name not in _NARROWING):
        return  # the user's own rules read it
    assignment = f"{name}="
    is_taken = any(name in command.variables for command in commands)
    if get_close_matches(name.upper(), _NARROWING, cutoff=0.8):
        for command in commands:
            if can_destroy(command) and name not in command.variables:
                raise command.unknown(assignment)
    # A calling make passes all its variables on, and the user's own targets may start programs that read any.
    is_nested = int(os.environ.get("MAKELEVEL", "1")) > 1
    if not (is_taken or has_other_goal or is_nested):
        raise commands[0].unknown(assignment)


def _check_goals(goals: Sequence[str], commands: Sequence[Command], makefile: str) -> None:
    known = _targets_in(makefile)
    for goal in goals:
        if goal == "help" and any(map(can_destroy, commands)):
            message = "`help` cannot be combined with a target that changes the stack; nothing was changed"
            raise ToolError(message, "make help")
        if not any(fnmatchcase(goal, target.replace("%", "*")) for target in known):
            options = [f"{name}=" for command in commands for name in command.variables]
            message = f"there is no target {goal}{suggestion(goal, [*known, *options])}; nothing was changed"
            raise ToolError(message, "make help; options are written NAME=value, such as STACK=prod")


def _targets_in(makefile: str) -> set[str]:
    """Return the targets in make's own database, which has the user's rules too.

    A catch-all rule is no target.
    """
    command = ["make", "--print-data-base", "--question", "--no-builtin-rules", "-f", makefile, "python"]
    listed = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout
    return set(re.findall(r"^([^\s#:=]+)::?(?: |$)", listed, re.MULTILINE)) - {"%"}
