"""Implements `galera-swarm doctor`: runs the read-only checks on every server, and prints the findings."""

import functools
import io
import json
from collections.abc import Callable, Mapping, Sequence

from components.preflight import Survey, survey_existing, survey_ordered
from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.doctor.servers import diagnose
from galera_swarm.settings import Settings
from galera_swarm.settings.validation import checked
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.environment import program_lists_servers
from galera_swarm.workstation.terminal.device import device_of
from galera_swarm.workstation.terminal.layout import show
from providers.server_checks import Finding
from providers.ssh import Session

INVALID, UNHEALTHY = 1, 2


def doctor(stack: str, *, json_format: bool, conclude: Callable[[Sequence[Finding]], None]) -> int:
    """Return 0 without problems, 2 with some, 1 when the configuration is invalid. Raises ToolError.

    conclude: prints the verdict that ends the output in a terminal.
    """
    engine = EngineStack.open(stack)
    settings = checked(
        stack, ROOT, io.StringIO(engine.state()), recorded_servers=program_lists_servers(stack)
    )
    if settings is None:
        return INVALID
    names, found = _examine(settings)
    if json_format:
        print(json.dumps(document(names, found), indent=2))
    else:
        show(*screen(names, found))
        if names and device_of().is_terminal:
            conclude(found.findings)
    return UNHEALTHY if found.problems else 0


def _examine(settings: Settings) -> tuple[list[str], Survey]:
    deployed = DeployedStack(settings.stack)
    if entries := settings.config.servers.existing:
        found = survey_existing(settings, entries, diagnose=functools.partial(_diagnose_existing, deployed))
        return [entry.name for entry in entries], found
    if "access" not in deployed.all_outputs():
        return [], Survey(findings=[])
    outputs = deployed.outputs()
    logins = {name: host.login for name, host in hosts(outputs).items()}
    addresses = {server["hostname"]: server["privateIp"] for server in outputs["servers"]}
    return list(logins), survey_ordered(settings, logins, addresses, functools.partial(diagnose, outputs))


def _diagnose_existing(deployed: DeployedStack, sessions: Mapping[str, Session]) -> list[Finding]:
    """Diagnose the existing servers that are deployed.

    Before the first `up` there is no session, and the stack may not exist.
    """
    is_deployed = sessions and "access" in deployed.all_outputs()
    return diagnose(deployed.outputs() if is_deployed else {}, sessions)


def screen(names: list[str], found: Survey) -> list[str]:
    """Return each server with its findings, and a summary."""
    if not names:
        return [
            "The configuration is valid. There are no servers to check before the first `galera-swarm up`."
        ]
    lines = []
    for name in names:
        own = sorted(
            (finding for finding in found.findings if finding.server == name),
            key=lambda finding: finding.is_warning,
        )
        lines.append(f"{name}:" if own else f"{name}: ok")
        for finding in own:
            lines.append(
                f"  {'warning' if finding.is_warning else 'PROBLEM'}  {finding.check}: {finding.text}"
            )
            lines.append(f"           fix: {finding.fix}")
    counts = (_counted(len(found.problems), "problem"), _counted(len(found.warnings), "warning"))
    return [*lines, "", f"{_counted(len(names), 'server')} checked: {', '.join(counts)}"]


def document(names: list[str], found: Survey) -> dict[str, object]:
    """Return the findings as JSON."""
    findings = [
        {
            "server": finding.server,
            "check": finding.check,
            "problem": finding.text,
            "fix": finding.fix,
            "severity": "warning" if finding.is_warning else "problem",
        }
        for finding in found.findings
    ]
    return {"format": 1, "healthy": not found.problems, "servers": names, "findings": findings}


def _counted(number: int, noun: str) -> str:
    return f"{number or 'no'} {noun}{'' if number == 1 else 's'}"
