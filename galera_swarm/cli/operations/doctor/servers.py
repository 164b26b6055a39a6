"""Checks the Docker, swarm, disks, firewall and clocks of deployed servers for `galera-swarm doctor`."""

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.server_clocks import skew
from galera_swarm.cli.client.server_faults import Diagnosis
from galera_swarm.cli.client.server_survey import Survey, backup_directory, survey_host, with_swarm
from galera_swarm.services.agent_common.masking import printable
from providers.server_checks import Finding
from providers.ssh import Session, SshError

_NO_LEADER = "See docs/runbooks/servers.md#the-swarm-has-no-leader"


def diagnose(outputs: Outputs, sessions: Mapping[str, Session]) -> list[Finding]:
    """Return the findings of the servers that the stack runs on.

    A server that fails to answer is a finding.
    """
    deployed = {host["hostname"] for host in outputs.get("access", {}).get("hosts", ())}

    def examine(name: str) -> Survey | Finding:
        if name not in deployed:
            problem = "no `up` has finished on it, so its Docker, disks and firewall were not checked"
            return Finding(name, "checks", problem, "run `galera-swarm up`", is_warning=True)
        try:
            seen = survey_host(sessions[name], backup_directory(outputs, name), is_passive=True)
            return with_swarm(sessions[name], seen)
        except SshError as exc:
            return Finding(name, "login", str(exc), "run this again")

    with ThreadPoolExecutor(max_workers=len(sessions) or 1) as pool:
        results = dict(zip(sessions, pool.map(examine, sessions), strict=True))
    surveys = {name: result for name, result in results.items() if isinstance(result, Survey)}
    unchecked = [result for result in results.values() if isinstance(result, Finding)]
    return [*unchecked, *_findings(Diagnosis(outputs, surveys))]


def _findings(diagnosis: Diagnosis) -> Iterator[Finding]:
    """Yield the diagnosis as findings.

    `status` names a missing leader and differing clocks once for the stack, and `doctor` by server.
    """
    for fault in diagnosis.findings():
        yield replace(fault, text=printable(fault.text))
    for name, seen in diagnosis.surveys.items():
        if seen.local and seen.local.is_leaderless and not diagnosis.manager:
            yield Finding(name, "swarm", "the swarm does not have a leader", _NO_LEADER)
    for text in skew(diagnosis.clocks):
        problem, _, fix = text.partition(". ")
        yield Finding(max(diagnosis.clocks, key=lambda clock: abs(clock.ahead)).server, "clock", problem, fix)
