"""Completes the diagnosis of the servers in `galera-swarm status` with the swarm's nodes and tasks.

That takes further queries of the managers, so it is done only if the status shows a sign of damage.
"""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace

from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.server_faults import Diagnosis
from galera_swarm.cli.client.server_survey import Survey, with_swarm
from galera_swarm.cli.status.live import PATIENCE_SECONDS, StackNow
from galera_swarm.services.agent_common.masking import printable
from providers.ssh import SshError, connect


def diagnosed(outputs: Outputs, now: StackNow) -> StackNow:
    """Return the status with its complete `diagnosis`, and with the servers' warnings in `upkeep`."""
    diagnosis = now.diagnosis or Diagnosis(outputs, {})
    managers = {
        name: seen for name, seen in diagnosis.surveys.items() if seen.local and seen.local.is_manager
    }
    if managers and (diagnosis.faults() or not _seems_healthy(outputs, now)):
        with ThreadPoolExecutor(max_workers=len(managers)) as pool:
            listed = pool.map(_with_swarm, [hosts(outputs)[name] for name in managers], managers.values())
        diagnosis = Diagnosis(outputs, {**diagnosis.surveys, **dict(zip(managers, listed, strict=True))})
    warnings = (printable(str(fault)) for fault in diagnosis.findings() if fault.is_warning)
    return replace(now, diagnosis=diagnosis, upkeep=(*warnings, *now.upkeep))


def _seems_healthy(outputs: Outputs, now: StackNow) -> bool:
    nodes = {node["ID"]: node for node in now.nodes}
    for host in outputs["access"]["hosts"]:
        node = nodes.get(host.get("nodeId"), {})
        is_manager = host["hostname"] in outputs["swarm"]["managers"]
        has_role = node.get("ManagerStatus") in (("Leader", "Reachable") if is_manager else ("",))
        if not has_role or (node["Status"], node["Availability"]) != ("Ready", "Active"):
            return False
    counts = (service["Replicas"].split()[0].split("/") for service in now.services)
    are_running = all(running == wanted for running, wanted in counts)
    return are_running and all(member.state in ("Synced", "Donor/Desynced") for member in now.members)


def _with_swarm(host: Host, seen: Survey) -> Survey:
    with suppress(SshError), connect(host.target(), deadline_seconds=PATIENCE_SECONDS) as session:
        return with_swarm(session, seen)
    return seen
