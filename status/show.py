"""Prints the status of a stack once, or again and again."""

import json
import time
from datetime import datetime

from client.members import NO_ANSWER
from client.stack import DeployedStack
from status.as_json import as_json
from status.report import MEMBERS, Report, collect
from status.screen import screen
from tools.errors import ToolError
from tools.terminal.device import Device, device_of
from tools.terminal.layout import lay_out

WATCH_SECONDS = 3.0
UNHEALTHY = 2
#: How often `--members` checks again while a member's state may pass by itself.
RECHECKS = 20
_PASSING = ("Donor", "Joining", "Joined", "Initialized")
#: For how many seconds it asks a member again that does not answer: each of those checks takes long.
_SILENT_SECONDS = 90


def show(stack: DeployedStack, *, json_format: bool = False, members_only: bool = False) -> int:
    """Print the status; returns 0 or UNHEALTHY. With `members_only`, only the members decide which.

    Raises ToolError when the status cannot be determined.
    """
    report = settled(stack) if members_only else collect(stack)
    if json_format:
        print(json.dumps(as_json(report), indent=2))
    else:
        print(rendered(report, device_of()), end="")
    is_unhealthy = MEMBERS in report.problems if members_only else report.problems
    return UNHEALTHY if is_unhealthy else 0


def settled(stack: DeployedStack) -> Report:
    """The report once no member is in a passing state, or after a time limit. Raises ToolError."""
    report = collect(stack)
    # `up` ends with this check, just as the first backup desyncs its member or a slow one rejoins.
    deadline = time.monotonic() + _SILENT_SECONDS
    for _ in range(RECHECKS):
        passing = (*_PASSING, NO_ANSWER) if time.monotonic() < deadline else _PASSING
        if not any(member.state.startswith(passing) for member in report.now.members):
            break
        time.sleep(1)
        report = collect(stack)
    return report


def watch(stack: DeployedStack) -> int:
    """Refresh the screen until Ctrl-C. Raises ToolError if the first query fails."""
    last, at = "", datetime.now()
    try:
        while True:
            try:
                last, at, stale = rendered(collect(stack), device_of()), datetime.now(), ""
            except ToolError as exc:
                if not last:
                    raise
                stale = f"Last updated at {at:%H:%M:%S}; refreshing has failed since: {exc.problem}\n"
            print("\033[2J\033[H" * device_of().can_redraw, end="")
            print(last, f"{stale}{datetime.now():%H:%M:%S}, until Ctrl-C", sep="\n", flush=True)
            time.sleep(WATCH_SECONDS)
    except KeyboardInterrupt:
        return 0


def rendered(report: Report, device: Device) -> str:
    """The screen as text."""
    return "".join(f"{line}\n" for line in lay_out(screen(report), device))
