"""Checks a `galera-swarm` command line for commands/tree.py, and refuses words that would be ignored.

An ignored word is dangerous because most options narrow a command: without `--table`, `restore` takes the
whole cluster. Commands that are also make targets accept an option as a variable too, such as `TABLE=a.b`.
"""

import os
import re
from collections.abc import Iterable, Sequence
from difflib import get_close_matches

from galera_swarm.cli.commands import variables
from galera_swarm.cli.commands.command import STACK, Command, Option
from galera_swarm.workstation.checkout import DEV_STACK
from galera_swarm.workstation.errors import ToolError

_READ_ONLY = frozenset(
    {"preview", "check", "status", "watch", "doctor", "output", "connect", "logs", "top-queries", "report"}
    | {"backups", "check-consistency"}
)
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
#: What users mean by words whose spelling is far from the option's.
_SYNONYMS = {"DB": "DATABASE", "Y": "YES", "ENV": "STACK", "PULUMI_STACK": "STACK", "HOST": "SERVER"}
_ASSIGNMENT = re.compile(r"([A-Za-z_][\w-]*)=(.*)", re.DOTALL)
_TRUE, _FALSE = ("1", "true", "yes", "y", "on"), ("", "0", "false", "no", "n", "off")


def changes_anything(command: Command) -> bool:
    """Return True unless the command is known only to read."""
    return command.name not in _READ_ONLY


def can_destroy(command: Command) -> bool:
    """Return whether this make target can stop a service or delete data; true unless it is known not to."""
    return command.is_target and changes_anything(command) and command.name not in _ADDITIVE


def variables_of(command: Command) -> dict[str, Option]:
    """Return the command's options by the `NAME` of `NAME=value`."""
    return {option.variable: option for option in (*command.options, STACK) if option.variable}


def _flags_of(command: Command) -> dict[str, Option]:
    return {
        name: option for option in (*command.options, STACK) for name in option.names if name.startswith("-")
    }


def suggestion(word: str, candidates: Iterable[str]) -> str:
    """Return ` (did you mean …?)` with the candidate nearest to `word`, or nothing if none is near."""

    def plain(text: str) -> str:
        return text.lstrip("-").upper().replace("-", "_")

    by_spelling = {plain(candidate): candidate for candidate in candidates}
    intended = _SYNONYMS.get(plain(word), plain(word))
    nearest = get_close_matches(intended, by_spelling, n=1)
    nearest += [spelling for spelling in by_spelling if intended and spelling.startswith(intended)]
    return f" (did you mean {by_spelling[nearest[0]]}?)" if nearest else ""


def unknown_word(command: Command, word: str) -> ToolError:
    """Return the error for a word that the command does not take.

    It omits the value, which may be a secret.
    """
    name, equals, _ = word.partition("=")
    remedy = f"galera-swarm {command.name} --help"
    if equals and command.is_target and not name.startswith("-"):
        candidates = list(variables_of(command))
        hint = suggestion(name, [*candidates, *variables.NAMES])
        if not hint and "DRY" not in name.upper():
            remedy += f"; if your own program reads {name}, set it in the environment"
    else:
        candidates = [flag for flag in _flags_of(command) if flag.startswith("--")]
        hint = suggestion(name, [*candidates, "--help"])
        if not command.is_target and not name.startswith("-"):
            name = "a further argument"  # such as the second half of an unquoted password
    if command.name == "up" and "DRY" in name.upper():
        remedy = "galera-swarm preview"
    hint = hint or f" (it takes {', '.join(candidates)})"
    message = f"{command.name} does not take {name or 'an empty argument'}{hint}; nothing was changed"
    return ToolError(message, remedy)


def as_options(command: Command, words: Sequence[str]) -> list[str]:
    """Return the words with `NAME=value` turned into options, or put into the environment.

    Raises ToolError.
    """
    known = variables_of(command)
    takes_value = {name for name, option in _flags_of(command).items() if option.takes_value}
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
            raise unknown_word(command, word)
    for candidate in switched_off:
        if changes_anything(command) and _is_given(candidate, found):
            raise _given_twice(candidate.variable)
    return found


def _given_twice(name: str) -> ToolError:
    return ToolError(f"{name} is given twice, with different values; nothing was changed", "give it once")


def _as_option(command: Command, option: Option, value: str) -> list[str]:
    _refuse_empty(command, option.variable, value)
    if option.takes_value:
        # FORCE names a member here, and is a switch of `down`; FORCE=0 means the same for both.
        is_unset = value.lower() in (_FALSE if option.variable == "FORCE" else ("",))
        return [] if is_unset else [f"{option.names[-1]}={value}"]
    if value.lower() not in (*_TRUE, *_FALSE):
        message = f"{option.variable}={value} is neither true nor false; nothing was changed"
        raise ToolError(message, f"{option.variable}=1, or {option.variable}=0")
    return [option.names[-1]] if value.lower() in _TRUE else []


def _refuse_empty(command: Command, name: str, value: str) -> None:
    """Refuse an empty value if the command changes anything.

    An empty value usually comes from a script's unset variable, and must not mean the default.
    """
    if changes_anything(command) and not value.strip():
        message = f"{name} is set but empty; nothing was changed"
        raise ToolError(message, "give it a value, or leave it out")


def check_values(command: Command, given: Sequence[tuple[Option, str]]) -> None:
    """Refuse empty values, and two values of which only the last would count."""
    first: dict[str, str] = {}
    for option, value in given:
        name = option.names[-1]
        _refuse_empty(command, name, value)
        is_repeatable = option.settings.get("action") == "append"
        if changes_anything(command) and not is_repeatable and first.setdefault(name, value) != value:
            raise _given_twice(name)


def check_environment(command: Command, words: Sequence[str], *, names_stack: bool) -> None:
    """Refuse if the environment asks for less than the command would do, or for another stack."""
    if not names_stack and "STACK" in os.environ:
        _refuse_empty(command, "STACK", os.environ["STACK"])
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
    known = variables_of(command)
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
        raise ToolError(message, f"use {instead.names[-1]}, or unset {name}" if instead else f"unset {name}")


def _is_given(option: Option, words: Sequence[str]) -> bool:
    return any(word.partition("=")[0] in option.names for word in words)
