"""Runs a command in the environment of a stack: `tools/run pulumi preview`, `tools/run slcli vs list`.

The stack is that of the command's own `--stack`, else STACK, else dev. Before an engine command that changes
a stack, what a killed run left behind is cleared.
"""

import importlib.util
import os
import sys
from collections.abc import Sequence
from pathlib import Path

from operations.deploy.recovery import recover
from operations.deploy.stack_config import effective_config, project_directory
from tools.checkout import DEV_STACK, VENV
from tools.environment import (
    TAKING_ALL_AWAY,
    backend_url,
    checkout_backend,
    for_the_engine,
    stack_environment,
)
from tools.errors import ToolError, of_another_user

#: Pulumi commands that take the stack's lock.
_CHANGING = frozenset({"up", "update", "destroy", "down", "refresh"})
#: Pulumi commands that destroy a whole stack, unless an option narrows them.
_DESTROYING = frozenset({"destroy", "down"})
_NARROWING = ("--target", "-t", "--exclude")
#: Pulumi commands that read the stack's config.
_CONFIGURED = _CHANGING | {"preview", "watch"}

#: Commands that need setup to have run.
_OF_THE_SETUP = frozenset({"python", "pulumi", "slcli"})
_GLOBAL_OPTIONS_WITH_VALUE = frozenset(
    {"-C", "--cwd", "--color", "-v", "--verbose", "--tracing", "--profiling"}
)


def main(arguments: Sequence[str] | None = None) -> int:
    """Replace this process with the command. Returns only if it cannot be started."""
    command = list(sys.argv[1:] if arguments is None else arguments)
    if not command or command[0] in {"-h", "--help"}:
        print(f"usage: tools/run COMMAND [ARGUMENT …]\n\n{__doc__}")
        return 0 if command else 2
    stack = option(command, "--stack", "-s") or os.environ.get("STACK") or DEV_STACK
    config = option(command, "--config-file", None)
    try:
        if command[0] in _OF_THE_SETUP:
            _refuse_without_packages()
        environment = stack_environment(stack, Path(config) if config else None)
        verb = engine_verb(command)
        if verb:
            environment = for_the_engine(environment)
        if verb in _CHANGING:
            recover(stack, environment)
        if takes_all_away(command):
            environment |= TAKING_ALL_AWAY
        in_checkout = backend_url(stack, Path(config) if config else None) == checkout_backend()
        if verb in _CONFIGURED and config is None and in_checkout:
            command += ["--config-file", str(effective_config(stack))]
        if verb == "stack" and "init" in command and in_checkout:
            command[1:1] = ["--cwd", str(project_directory())]
    except (ToolError, PermissionError) as exc:
        why = of_another_user(exc) if isinstance(exc, PermissionError) else exc
        print(f"tools/run: {why}", file=sys.stderr)
        return 1
    try:
        os.execvpe(command[0], command, environment)  # noqa: S606
    except FileNotFoundError:
        remedy = "galera-swarm setup" if command[0] in _OF_THE_SETUP else None
        print(f"tools/run: {ToolError(f'there is no command {command[0]}', remedy)}", file=sys.stderr)
        return 127


def _refuse_without_packages() -> None:
    """Raises ToolError where nothing was set up, unless the user's own environment has the packages."""
    if not (VENV / "bin" / "python").exists() and importlib.util.find_spec("pulumi") is None:
        message = "the program's Python packages are not installed here yet"
        raise ToolError(message, "galera-swarm setup")


def option(command: Sequence[str], long: str, short: str | None) -> str | None:
    """The value of an option of a command line, in either of its forms."""
    for index, word in enumerate(command):
        if word == "--":
            return None
        if word in {long, short} and index + 1 < len(command):
            return command[index + 1]
        if word.startswith(f"{long}="):
            return word.removeprefix(f"{long}=")
    return None


def engine_verb(command: Sequence[str]) -> str:
    """The verb of a Pulumi command line; empty for any other command."""
    if Path(command[0]).name != "pulumi":
        return ""
    words = iter(command[1:])
    for word in words:
        if word in _GLOBAL_OPTIONS_WITH_VALUE:
            next(words, None)
        elif not word.startswith("-"):
            return word
    return ""


def takes_all_away(command: Sequence[str]) -> bool:
    """Whether this is a Pulumi command that destroys a whole stack."""
    narrowed = any(word.startswith(_NARROWING) for word in command)
    return engine_verb(command) in _DESTROYING and not narrowed
