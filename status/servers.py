"""Takes a closer look at the servers if the status shows a sign of damage. A healthy stack is spared it."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace

from client.hosts import Host, hosts
from client.outputs import Outputs
from client.server_faults import Diagnosis
from client.server_survey import Survey, survey
from providers.ssh import SshError, connect
from status.live import PATIENCE_SECONDS, StackNow


def diagnosed(outputs: Outputs, now: StackNow) -> StackNow:
    """The status with its `diagnosis`, if it needs one."""
    if not now.declared.services or _looks_well(outputs, now):
        return now
    reached = [host for name, host in hosts(outputs).items() if name in now.answering]
    with ThreadPoolExecutor(max_workers=len(reached) or 1) as pool:
        surveys = zip(reached, pool.map(_survey, reached), strict=True)
    return replace(now, diagnosis=Diagnosis(outputs, {host.name: one for host, one in surveys if one}))


def _looks_well(outputs: Outputs, now: StackNow) -> bool:
    nodes = {one["ID"]: one for one in now.nodes}
    for host in outputs["access"]["hosts"]:
        node = nodes.get(host.get("nodeId"), {})
        is_manager = host["hostname"] in outputs["swarm"]["managers"]
        has_role = node.get("ManagerStatus") in (("Leader", "Reachable") if is_manager else ("",))
        if not has_role or (node["Status"], node["Availability"]) != ("Ready", "Active"):
            return False
    counts = (one["Replicas"].split()[0].split("/") for one in now.services)
    are_running = all(running == wanted for running, wanted in counts)
    return are_running and all(one.state in ("Synced", "Donor/Desynced") for one in now.members)


def _survey(host: Host) -> Survey | None:
    with suppress(SshError), connect(host.target(), deadline_seconds=PATIENCE_SECONDS) as session:
        return survey(session)
    return None
