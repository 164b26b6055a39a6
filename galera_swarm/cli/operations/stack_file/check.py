"""`galera-swarm check`: validates `Pulumi.<stack>.yaml`, also against what the stack already runs."""

import io

from galera_swarm.cli.client.state_file import state_directory
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.settings.validation import validate
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.environment import program_lists_servers
from galera_swarm.workstation.errors import PartlyDoneError, ToolError


def check(stack: str) -> int:
    """Print all problems; returns 1 if one of them is an error. Raises PartlyDoneError."""
    engine, missing = None, []
    try:
        engine = EngineStack.open(stack)
        state = io.StringIO(engine.state())
    except ToolError as exc:
        print(f"The stack's state cannot be read, so it is checked as a new stack: {exc.problem}")
        state = None
        # A state in a directory is read without Pulumi, so such a stack really is new.
        if not (engine and state_directory(engine.environment.get("PULUMI_BACKEND_URL"))):
            missing.append("it was not checked against the running stack, whose state cannot be read")
    status = validate(stack, ROOT, state, recorded_servers=program_lists_servers(stack))
    if missing and not status:
        done = "the configuration is valid for a new stack"
        raise PartlyDoneError(done, missing)
    return status
