"""`python -m operations.state_copy store|listed STACK`, for `up`, which runs without our packages.

`store [--everywhere] [--keep-stack-file]` renews the copy.
`listed` prints the existing servers of the stack file as JSON.
"""

import json
import sys

from operations.errors import OperationError
from tools.errors import ToolError


def main(action: str, stack: str, *options: str) -> int:
    """Returns the exit status."""
    try:
        if action == "store":
            from operations.state_copy.store import store

            store(stack, everywhere="--everywhere" in options, keep_stack_file="--keep-stack-file" in options)
        else:
            from operations.state_copy.first_contact import listed

            print(json.dumps([{"hostname": name, **one.as_output()} for name, one in listed(stack).items()]))
    except (OperationError, ToolError) as exc:
        print(f"warning: the state was not copied to the servers: {exc}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
