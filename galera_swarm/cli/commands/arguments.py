"""Checks a `galera-swarm` command line for commands/tree.py, and refuses words that would be ignored.

An ignored word is dangerous because most options narrow a command: without `--table`, `restore` takes the
whole cluster. Commands that are also make targets accept an option as a variable too, such as `TABLE=a.b`.
"""

import os
import re
from collections.abc import Sequence

from galera_swarm.cli.commands import variables
from galera_swarm.cli.commands.command import Command
from galera_swarm.launcher.parsing import Option
from galera_swarm.workstation.checkout import DEV_STACK
from galera_swarm.workstation.errors import ToolError

#: Commands that change something, but stop no service and delete no data.
_ADDITIVE = frozenset({"setup", "test-alert", "backup", "verify-backup", "backup-copy", "etcd-snapshot"})
#: Variables that format the output, skip a safeguard or ask for more work. A command that ignores them does
#: less than was asked. Every other option's variable, also a future one, is taken to narrow its command.
NOT_NARROWING = frozenset(
    {"VERBOSE", "JSON", "RAW", "YES", "FORCE", "KEPT", "DELETE_DATA", "ALL", "REBOOT", "ALLOW_DOWNTIME"}
    | {"KEEP_EVENTS", "SKIP_CHECK", "TAKE_OVER", "CREATE", "STALE", "RESET_DOCKER", "ERASE_DISK"}
)
#: Alternative ways to select a part of the data, with the plurals that users try.
_SCOPES = frozenset({"TABLE", "TABLES", "DATABASE", "DATABASES", "INTO", "DIFFERING", "RESUME"})
_ASSIGNMENT = re.compile(r"([A-Za-z_][\w-]*)=(.*)", re.DOTALL)
_TRUE, _FALSE = ("1", "true", "yes", "y", "on"), ("", "0", "false", "no", "n", "off")


def can_destroy(command: Command) -> bool:
    """Return whether this make target can stop a service or delete data; true unless it is known not to."""
    return command.is_target and command.changes_anything and command.name not in _ADDITIVE


def as_options(command: Command, words: Sequence[str]) -> list[str]:
    """Return the words with `NAME=value` turned into options, or put into the environment.

    Raises ToolError.
    """
    known = command.variables
    takes_value = {name for name, option in command.flags.items() if option.takes_value}
    found: list[str] = []
    switched_off: list[Option] = []
    for previous, word in zip(["", *words], words, strict=False):
        assigned = None if previous in takes_value else _ASSIGNMENT.fullmatch(word)
        if assigned is None:
            found.append(word)
        elif assigned[1] in known:
            option = _as_option(command, known[assigned[1]], assigned[2])
            found += option
            switched_off += [] if option else [known[assigned[1]]]
        elif variables.is_read(assigned[1]):
            os.environ[assigned[1]] = assigned[2]
        else:
            raise command.unknown(word)
    for candidate in switched_off:
        if _is_given(candidate, found):
            command.check_values(candidate.variable, ["off", "on"])
    return found


def _as_option(command: Command, option: Option, value: str) -> list[str]:
    command.check_values(option.variable, [value])
    if option.takes_value:
        # FORCE names a member here, and is a switch of `down`; FORCE=0 means the same for both.
        is_unset = value.lower() in (_FALSE if option.variable == "FORCE" else ("",))
        return [] if is_unset else [f"{option.opts[-1]}={value}"]
    if value.lower() not in (*_TRUE, *_FALSE):
        message = f"{option.variable}={value} is neither true nor false; nothing was changed"
        raise ToolError(message, f"{option.variable}=1, or {option.variable}=0")
    return [option.opts[-1]] if value.lower() in _TRUE else []


def check_environment(command: Command, words: Sequence[str], *, names_stack: bool) -> None:
    """Refuse if the environment asks for less than the command would do, or for another stack."""
    if not names_stack and "STACK" in os.environ:
        command.check_values("STACK", [os.environ["STACK"]])
    if not can_destroy(command):
        return
    _refuse_limits(command)
    if not names_stack:
        _refuse_other_stack(command)
    _refuse_unread_variables(command, words)


def _refuse_limits(command: Command) -> None:
    """Refuse Pulumi's variables for `--target` and `--exclude`."""
    for name in filter(variables.NARROWING.fullmatch, os.environ):
        if os.environ[name]:
            message = f"{name} is set, but {command.name} cannot be limited like that; nothing was changed"
            raise ToolError(message, f"unset {name}")


def _refuse_other_stack(command: Command) -> None:
    """Refuse to fall back to the dev stack while PULUMI_STACK names another."""
    intended = os.environ.get("PULUMI_STACK") or DEV_STACK
    if "STACK" not in os.environ and intended != DEV_STACK:
        message = f"PULUMI_STACK is set, but {command.name} would act on {DEV_STACK}; nothing was changed"
        raise ToolError(message, f"add --stack {intended}, or STACK={intended} on make's command line")


def _refuse_unread_variables(command: Command, words: Sequence[str]) -> None:
    """Refuse variables that are named like the command's options, since it would ignore them."""
    known = command.variables
    given = {name for name, option in known.items() if _is_given(option, words)}
    unread = {*known, "DRY_RUN"} - NOT_NARROWING - {"STACK"} - given
    if "TABLE" in known:
        unread = unread - _SCOPES if given & _SCOPES else unread | _SCOPES
    for name in sorted(unread & os.environ.keys()):
        is_switch = name == "DRY_RUN" or (name in known and not known[name].takes_value)
        if is_switch and os.environ[name].lower() in _FALSE:
            continue
        effect = f"this would {command.name} everything"
        if name not in _SCOPES:
            effect = f"{command.name} does not read it from the environment"
        message = f"{name} is set, but {effect}; nothing was changed"
        instead = known.get(name.removesuffix("S"))
        raise ToolError(message, f"use {instead.opts[-1]}, or unset {name}" if instead else f"unset {name}")


def _is_given(option: Option, words: Sequence[str]) -> bool:
    return any(word.partition("=")[0] in option.opts for word in words)
