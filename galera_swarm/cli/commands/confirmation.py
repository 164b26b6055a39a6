"""Asks the operator to type a name before a command destroys data. `--yes` skips the question.

Stacks in the sandbox, the local imitation of SoftLayer, need less confirmation than real ones.
"""

import sys

from galera_swarm.cli.commands.command import Namespace
from galera_swarm.workstation.errors import ToolError


def needs_confirmation(options: Namespace) -> bool:
    """Return whether `confirm_outside_sandbox` asks, or refuses for lack of a terminal."""
    return not options.yes and not _in_sandbox(options)


def confirm_outside_sandbox(options: Namespace, consequence: str) -> None:
    """Raise ToolError unless the operator agrees to `consequence`, or the stack is in the sandbox."""
    if needs_confirmation(options):
        print(consequence, file=sys.stderr)
        if not agrees(options, options.stack, "continue"):
            message = "nothing was changed"
            raise ToolError(message)


def agrees(options: Namespace, name: str, action: str, *, destroys: bool = True) -> bool:
    """Return whether the operator types `name`. Without a terminal, the command needs `--yes`.

    Outside the sandbox, a command that `destroys` data also needs the stack's name.
    """
    if options.yes:
        return True
    if sys.stdin is None or not sys.stdin.isatty():
        message = "there is no terminal to ask for confirmation; nothing was changed"
        raise ToolError(message, "add --yes, or YES=1 on make's command line")
    if not _typed(name, action):
        return False
    is_enough = not destroys or name == options.stack or _in_sandbox(options)
    return is_enough or _typed(options.stack, "confirm the stack")


def _in_sandbox(options: Namespace) -> bool:
    from galera_swarm.workstation.environment import is_local

    return is_local(options.stack)


def _typed(name: str, action: str) -> bool:
    # On stderr, so that the question is seen when the output is redirected.
    print(f"\nType {name} to {action}: ", end="", file=sys.stderr, flush=True)
    return sys.stdin.readline().strip() == name
