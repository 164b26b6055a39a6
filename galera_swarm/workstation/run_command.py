"""Runs a command in the environment of a stack: `tools/run pulumi preview`, `tools/run slcli vs list`.

The stack is that of the command's own `--stack`, else STACK, else for Pulumi the selected one, else dev.
Before an engine command that changes a stack, what a killed run left behind is cleared.
"""

import os
import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import takewhile
from pathlib import Path

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.operations.deploy.recovery import recover
from galera_swarm.cli.operations.deploy.stack_config import effective_config, project_directory
from galera_swarm.workstation.checkout import DEV_STACK, stack_config
from galera_swarm.workstation.environment import (
    TAKING_ALL_AWAY,
    backend_url,
    checkout_backend,
    for_the_engine,
    stack_environment,
    use_project_passphrase,
)
from galera_swarm.workstation.errors import ToolError, explained

#: Pulumi commands that take the stack's lock.
_CHANGING = frozenset({"up", "update", "destroy", "down", "dn", "refresh"})
#: Pulumi commands that destroy a whole stack, unless an option narrows them.
_DESTROYING = frozenset({"destroy", "down", "dn"})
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
    config = option(command, "--config-file", None)
    try:
        verb, source = engine_verb(command), option(command, "--copy-config-from", None)
        named = source or _named_stack(command, verb)
        stack = named or DEV_STACK
        _refuse_another_file(stack, config if verb in _CONFIGURED else None)
        environment = stack_environment(stack, Path(config) if config else None)
        if verb:
            environment = for_the_engine(environment) | ({"PULUMI_STACK": named} if named else {})
        if verb in _CHANGING:
            recover(stack, environment)
        if takes_all_away(command):
            environment |= TAKING_ALL_AWAY
        in_checkout = backend_url(stack, Path(config) if config else None) == checkout_backend()
        if verb in _CONFIGURED and config is None and in_checkout:
            command += ["--config-file", str(effective_config(stack))]
        if verb == "stack" and "init" in command and in_checkout and not source:
            return _create_stack(command, environment)
    except Exception as exc:  # noqa: BLE001 - no command ends in a traceback
        print(f"tools/run: {explained(exc)}", file=sys.stderr)
        return 1
    try:
        os.execvpe(command[0], command, environment)  # noqa: S606
    except FileNotFoundError:
        remedy = "galera-swarm setup" if command[0] in _OF_THE_SETUP else None
        print(f"tools/run: {ToolError(f'there is no command {command[0]}', remedy)}", file=sys.stderr)
        return 127
    except OSError as exc:
        print(f"tools/run: {command[0]} cannot be started: {exc.strerror}", file=sys.stderr)
        return 126


def _named_stack(command: Sequence[str], verb: str) -> str | None:
    """Return the stack that the command line or environment names, or else None.

    For a Pulumi command that reads the stack file, the result is never None, so that file and stack match.
    """
    given = option(command, "--stack", "-s")
    if verb in _CHANGING and (os.environ.get("STACK") if given is None else given) == "":
        message = "the stack's name is set but empty; nothing was changed"
        raise ToolError(message, "pass --stack NAME")
    named = given or os.environ.get("STACK") or os.environ.get("PULUMI_STACK")
    if named or verb not in _CONFIGURED:
        return named
    return _selected(stack_environment(DEV_STACK)) or DEV_STACK


def _selected(environment: Mapping[str, str], *options: str) -> str:
    with suppress(ToolError):
        return pulumi(environment, "stack", "--show-name", *options).strip()
    return ""


def _refuse_another_file(stack: str, config: str | None) -> None:
    owner = re.fullmatch(r"Pulumi\.(.+)\.ya?ml", Path(config or "").name)
    if owner and owner[1] != stack.rpartition("/")[2]:
        message = f"{owner[0]} is the file of stack {owner[1]}, and is not applied to stack {stack}"
        raise ToolError(message, f"pass --stack {owner[1]}")


def _create_stack(command: Sequence[str], environment: dict[str, str]) -> int:
    """Run `stack init` beside the state, which keeps its salt out of the shared file. Selects it here too."""
    where = ["--cwd", str(project_directory())]
    environment.pop("PULUMI_STACK", None)
    words = command[command.index("init") + 1 :]
    if name := next((word for word in words if stack_config(word).exists()), None):
        use_project_passphrase(environment, name)
    status = subprocess.run([*command, *where], env=environment, check=False).returncode
    if status == 0 and not {"--no-select", "--help", "-h"} & {*command}:
        pulumi(environment, "stack", "select", _selected(environment, *where))
    return status


def option(command: Sequence[str], long: str, short: str | None) -> str | None:
    """Return the value of an option of a command line.

    Pulumi also takes `-sprod` and `-ys prod`; the last wins.
    """
    words = list(takewhile(lambda word: word != "--", command))
    forms = [f"{long}(?:=|$)"]
    if short:
        forms.append(f"-[dfjryeQ]*{short[1]}=?" if engine_verb(command) else f"{short}$")
    value = None
    for word, following in zip(words, [*words[1:], None], strict=True):
        if found := re.match("|".join(forms), word):
            value = word[found.end() :] or ("" if word.endswith("=") else following)
    return value


def engine_verb(command: Sequence[str]) -> str:
    """Return the verb of a Pulumi command line; empty for any other command."""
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
    """Return whether this is a Pulumi command that destroys a whole stack."""
    narrowed = any(word.startswith(_NARROWING) for word in command)
    return engine_verb(command) in _DESTROYING and not narrowed
