"""Prints the summary with which `galera-swarm doctor` ends in a terminal.

`doctor` checks only the servers, so this collects the stack's status too, and merges it with those findings.
"""

from collections.abc import Sequence
from dataclasses import replace

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status.problems import Problem, assess
from galera_swarm.cli.status.report import collect
from galera_swarm.cli.status.verdict import state, verdict
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.device import device_of
from galera_swarm.workstation.terminal.fitting import Block, fit
from providers.server_checks import Finding


def conclude(stack: DeployedStack, findings: Sequence[Finding]) -> None:
    """Print whether the database accepts writes, what is wrong, and the next command."""
    device = device_of()
    print("\n".join(["", *fit(_blocks(stack, findings), device, device.rows // 2)]))


def _blocks(stack: DeployedStack, findings: Sequence[Finding]) -> list[Block]:
    problems = [finding for finding in findings if not finding.is_warning]
    warnings = len(findings) - len(problems)
    try:
        report = collect(stack)
    except ToolError as exc:
        heading = [f"No database is known to accept writes: {exc.problem}."]
        return verdict(stack.name, heading, _counted(problems), warnings, otherwise="up")
    found = assess(report)
    # What follows `doctor` is the repair, and then a check of its result.
    causes = [
        replace(problem, command="status") if problem.command == "doctor" else problem
        for problem in found.problems
    ]
    unexplained = [problem for problem in problems if problem.server not in found.servers]
    return verdict(stack.name, state(report), [*causes, *_counted(unexplained)], warnings)


def _counted(problems: Sequence[Finding]) -> list[Problem]:
    """Summarise the failed checks as one problem. They were already printed with their fixes."""
    checks = ", ".join(dict.fromkeys(problem.check for problem in problems))
    servers = ", ".join(dict.fromkeys(problem.server for problem in problems))
    cause = f"Checks fail on {servers}: {checks}. Apply the fixes above."
    return [Problem(cause, command="doctor")] if problems else []
