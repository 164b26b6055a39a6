"""Starts our substitute for Pulumi's plugin `command`. Pulumi passes its own address as the argument."""

import sys
from pathlib import Path


def main() -> None:
    """Serve Pulumi until it exits."""
    sys.path[0] = str(Path(__file__).absolute().parents[2])
    from checkout import find_code

    find_code()
    from galera_swarm.workstation.plugins.command.server import serve

    arguments = [argument for argument in sys.argv[1:] if not argument.startswith("-")]
    serve(arguments[0] if arguments else None)


if __name__ == "__main__":
    main()
