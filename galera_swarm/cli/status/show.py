"""Implements `galera-swarm status`: collects the report, and prints it for a terminal, a pipe or as JSON."""

import json
import time
from collections.abc import Callable

from galera_swarm.cli.client.members import NO_ANSWER
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status.as_json import as_json
from galera_swarm.cli.status.overview import overview
from galera_swarm.cli.status.problems import assess
from galera_swarm.cli.status.report import MEMBERS, Report, collect
from galera_swarm.cli.status.screen import screen
from galera_swarm.cli.status.verdict import state, verdict
from galera_swarm.workstation.terminal.device import Device, device_of
from galera_swarm.workstation.terminal.fitting import fit
from galera_swarm.workstation.terminal.layout import lay_out

_HEALTHY_ROWS = 24
UNHEALTHY = 2
#: How often `--members` checks again while a member's state may pass by itself.
RECHECKS = 20
_PASSING = ("Donor", "Joining", "Joined", "Initialized")
#: For how many seconds it asks a member again that does not answer: each of those checks takes long.
_SILENT_SECONDS = 90


def show(
    stack: DeployedStack, *, json_format: bool = False, members_only: bool = False, everything: bool = False
) -> int:
    """Print the status; returns 0 or UNHEALTHY. With `members_only`, only the members decide which.

    Raises ToolError when the status cannot be determined.
    """
    report = settled(stack) if members_only else collect(stack)
    if json_format:
        print(json.dumps(as_json(report), indent=2))
    else:
        print(rendered(report, device_of(), everything=everything), end="")
    is_unhealthy = MEMBERS in report.problems if members_only else report.problems
    return UNHEALTHY if is_unhealthy else 0


def settled(stack: DeployedStack, awaited: Callable[[Report], list[str]] = lambda _: []) -> Report:
    """Return the report once no member is in a passing state, or after a time limit. Raises ToolError.

    awaited: lists further faults that may pass, as while a load balancer has not yet checked a member.
    """
    report = collect(stack)
    # `up` ends with this check, just as the first backup desyncs its member or a slow one rejoins.
    deadline = time.monotonic() + _SILENT_SECONDS
    for _ in range(RECHECKS):
        is_patient = time.monotonic() < deadline
        passing = (*_PASSING, NO_ANSWER) if is_patient else _PASSING
        is_due = is_patient and awaited(report) and MEMBERS not in report.problems
        if not is_due and not any(member.state.startswith(passing) for member in report.now.members):
            break
        time.sleep(1)
        report = collect(stack)
    return report


def rendered(
    report: Report, device: Device, *, rows: int = 0, everything: bool = False, is_stale: bool = False
) -> str:
    """Return the screen as text.

    A pipe gets every row. A terminal gets what fits into `rows`, and a verdict.
    """
    if not device.is_terminal:
        return "".join(f"{line}\n" for line in lay_out(screen(report), device))
    found = assess(report)
    ending = verdict(report.stack, state(report, is_stale=is_stale), found.problems, len(found.warnings))
    if everything:
        lines = [*lay_out([*screen(report), ""], device), *fit(ending, device, device.rows - 1)]
    else:
        usual = device.rows if found.problems else min(device.rows, _HEALTHY_ROWS)
        lines = fit([*overview(report, found), *ending], device, rows or usual - 1)  # one for the prompt
    return "".join(f"{line}\n" for line in lines)
