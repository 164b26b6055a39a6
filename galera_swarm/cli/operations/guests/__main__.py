"""Searches the cloud account for a stack's servers that its state lacks, as `down` does at its end."""

import sys
from collections.abc import Sequence

import click

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.guests.left import WHAT_TO_DO, left
from galera_swarm.launcher.parsing import Argument, Option, Strict
from galera_swarm.workstation.errors import ToolError

FAILED, BAD_USAGE, LEFT = 1, 2, 3


def _left(stack: str, config_file: str) -> int:
    found = left(stack, ["--config-file", config_file] if config_file else [])
    if not found:
        return 0
    lines = "\n  ".join(found)
    print(f"of stack {stack}, and not in its state:\n  {lines}{WHAT_TO_DO}")
    return LEFT


_COMMAND = Strict(
    "run python -m galera_swarm.cli.operations.guests",
    "List the stack's servers and pending orders that its state does not know",
    "Exit status 0: there are none. 1: the search failed. 3: these are billed, or will be, and `down` would"
    " not cancel them.",
    [
        Argument("operation", "what to list", type=click.Choice(["left"]), expose_value=False),
        Option("--stack", default="dev", help="the stack (default: dev)"),
        Option("--config-file", default="", metavar="FILE", help="its stack file, if not the project's"),
    ],
    _left,
)


def main(arguments: Sequence[str]) -> int:
    """Run the command, and return the exit status."""
    try:
        return _left(**_COMMAND.read(arguments))
    except click.UsageError as error:
        print(f"guests: {error.format_message()}", file=sys.stderr)
        return BAD_USAGE
    except (OperationError, ToolError) as error:
        print(f"guests: {error}", file=sys.stderr)
        return FAILED


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
