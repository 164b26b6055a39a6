"""A program that takes a stack's name, and silences its alerts for as long as stdin is open.

`galera-swarm up` starts this as a child process (operations/deploy/silence.py) before its first change. It
writes a line to stdin if it has succeeded; otherwise the silence ends at once.
"""

import sys
from contextlib import suppress
from typing import cast

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.workstation.errors import ToolError


class _UpFailedError(Exception):
    """The `up` has failed, or was killed."""


def main(stack: str) -> None:
    """Return when stdin ends."""
    try:
        outputs = cast("Outputs", DeployedStack(stack).all_outputs())
    except ToolError as exc:
        print(f"warning: alerts are not silenced: {exc.problem}", file=sys.stderr)
        return
    if "monitoring" not in outputs:
        return
    # Lazy: slow to load, and many stacks have no monitoring.
    from galera_swarm.cli.operations.planned_work import planned_work

    with suppress(_UpFailedError), planned_work(outputs, "up"):
        if not sys.stdin.readline():
            raise _UpFailedError


if __name__ == "__main__":
    main(sys.argv[1])
