"""`check`: validates the stack file against what the stack already runs."""

import io

from operations.deploy.engine_run import EngineStack
from settings.validation import validate
from tools.checkout import ROOT
from tools.errors import ToolError


def check(stack: str) -> int:
    """Print all problems; returns 1 if one of them is an error."""
    try:
        state = io.StringIO(EngineStack.open(stack).state())
    except ToolError as exc:
        print(f"The stack's state cannot be read, so it is checked as a new stack: {exc.problem}")
        state = None
    return validate(stack, ROOT, state)
