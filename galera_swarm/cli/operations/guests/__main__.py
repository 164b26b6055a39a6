"""`left|begin --stack NAME`: a stack's cloud servers that its state lacks.

`begin` works from the config file alone, before there is a state. Pending orders under the stack's host names
count too. Exit status 0: there are none. 1: the check failed. 3: these are billed, or will be, and `down`
would not cancel them.
"""

import argparse
import sys
from pathlib import Path

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.guests.left import WHAT_TO_DO, before_a_state, left
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError

LEFT = 3


def main(arguments: list[str] | None = None) -> int:
    """Run the command, and return the exit status."""
    options = _parser().parse_args(arguments)
    begins = options.operation == "begin"
    try:
        found = _before(options) if begins else _left(options)
    except (OperationError, ToolError) as exc:
        print(f"guests: {exc}", file=sys.stderr)
        return 1
    if not found:
        return 0
    lines = "\n  ".join(found)
    print(f"of stack {options.stack}, and not in its state:\n  {lines}{'' if begins else WHAT_TO_DO}")
    return LEFT


def _before(options: argparse.Namespace) -> list[str]:
    return before_a_state(options.stack, Path(options.config_file or ROOT / f"Pulumi.{options.stack}.yaml"))


def _left(options: argparse.Namespace) -> list[str]:
    return left(options.stack, ["--config-file", options.config_file] if options.config_file else [])


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m galera_swarm.cli.operations.guests", description=__doc__)
    operations = parser.add_subparsers(dest="operation", required=True)
    for name, what in (
        ("left", "servers of this stack that its state does not know"),
        ("begin", "servers of this stack, while no backend that is asked knows it"),
    ):
        command = operations.add_parser(name, help=what)
        command.add_argument("--stack", default="dev")
        command.add_argument(
            "--config-file", default="", help="the stack's config, where it is not the project's"
        )
    return parser


if __name__ == "__main__":
    sys.exit(main())
