"""Declares `galera-swarm drill`, which injects failures into a healthy stack while a client writes."""

import json
import sys
from contextlib import redirect_stdout

from galera_swarm.cli.commands.command import JSON, YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees
from galera_swarm.launcher.parsing import switch
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.layout import show


def _drill(options: Namespace) -> int:
    from galera_swarm.cli.operations.drill import report
    from galera_swarm.cli.operations.drill.access import Access
    from galera_swarm.cli.operations.drill.plan import plan, warning
    from galera_swarm.cli.operations.drill.run import drill
    from galera_swarm.cli.operations.last_copy import volatile_data
    from galera_swarm.cli.operations.patch.rolling import SETTLE_SECONDS, await_ready
    from galera_swarm.cli.status.readiness import Watch
    from galera_swarm.settings.default_tls import member_environments
    from galera_swarm.settings.last_copy import judge_restart

    stack = stack_of(options)
    outputs = stack.outputs(show_secrets=True)
    watch = Watch(outputs)
    await_ready(lambda: watch.fitness(stack.name), SETTLE_SECONDS)
    access = Access(outputs, outputs["databaseRootPassword"])
    environments = member_environments(stack.resources())
    # Find the in-memory Aerospike data that a reboot would lose. `plan` itself protects the members' data.
    records = [volatile for volatile in volatile_data(stack, outputs) if volatile.kind == "aerospike"]
    only_copy = max(judge_restart(records, [server["hostname"]]).lost for server in outputs["servers"])
    steps = plan(
        outputs, environments, safe=options.safe, logs_commits=access.logs_commits(), only_copy=only_copy
    )
    if all(step.skipped for step in steps):
        message = "no step suits this stack: " + "; ".join(f"{step.name}: {step.skipped}" for step in steps)
        raise ToolError(message)
    print(warning(stack.name, steps), file=sys.stderr)
    if not agrees(options, stack.name, "start the drill"):
        message = "nothing was changed"
        raise ToolError(message)
    with redirect_stdout(sys.stderr):
        result = drill(stack.name, access, steps, lambda: watch.readiness(None))
    if options.json:
        print(json.dumps(report.document(stack.name, result.outcomes), indent=2))
    else:
        show("", *report.screen(result.outcomes))
    return report.exit_status(result.outcomes) or int(not result.is_clean)


COMMANDS = (
    Command(
        name="drill",
        summary="Kill members, reboot a server and restore a table, and measure write pauses and lost rows",
        details="It causes an outage unless --safe is given, and writes only to a database of its own.\n"
        "Exit code 0: no row was lost. 2: a row was lost, or a step did not recover. 1: it could not finish.",
        options=(switch("--safe", "run only the steps that keep every quorum", "SAFE"), JSON, YES),
        run=_drill,
    ),
)
