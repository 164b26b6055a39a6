"""The entry point of `python -m galera_swarm.sandbox`; the commands are in `sandbox/cli`."""

import sys

from galera_swarm.sandbox.api.driver import NodeError
from galera_swarm.sandbox.cli.control import ControlError
from galera_swarm.sandbox.cli.parser import parse
from galera_swarm.streams import is_write_failure, run_with_streams


def main(arguments: list[str] | None = None) -> int:
    """Run one command and return its exit status. An error becomes one line on standard error."""
    return run_with_streams("sandbox", lambda: _run(arguments))


def _run(arguments: list[str] | None) -> int:
    options = parse(arguments)
    try:
        status: int = options.run(options)
    except (NodeError, ControlError) as exc:
        print(f"sandbox: {exc}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    except Exception as exc:  # no command ends in a traceback
        if is_write_failure(exc):
            raise
        print(f"sandbox: unexpected {type(exc).__name__}: {exc}", file=sys.stderr)
        return 1
    return status


if __name__ == "__main__":
    sys.exit(main())
