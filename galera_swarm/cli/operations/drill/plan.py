"""Chooses the failures that `galera-swarm drill` injects into a stack, and each one's allowed write pause."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.readiness import fragile
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.database import SILENCE_VARIABLE

#: The allowed seconds of paused writes (docs/explanation/guarantees.md) when one member or server fails, when
#: it fails in a stack with long timeouts, and when all members crash.
FAST_SECONDS, TOLERANT_SECONDS, OUTAGE_SECONDS = 3.0, 10.0, 45.0
#: The alerts of the services that `fragile` names.
QUORUM_ALERTS = {
    "the swarm": "SwarmWithoutQuorum",
    "etcd": "EtcdWithoutQuorum",
    "Consul": "ConsulWithoutLeader",
}


@dataclass(frozen=True)
class Step:
    """One step of a drill.

    skipped: why it does not run. target: the allowed write pause in seconds.
    stops: the database loses its quorum. endangers: other services that may lose theirs.
    """

    name: str
    skipped: str = ""
    target: float | None = None
    stops: bool = False
    endangers: Sequence[str] = ()


def plan(
    outputs: Outputs,
    environments: Sequence[Mapping[str, Any]],
    *,
    safe: bool,
    logs_commits: bool = True,
    only_copy: str = "",
) -> list[Step]:
    """Return all steps in their order. Raises OperationError.

    environments: the variables of each member's service. logs_commits: a commit survives SIGKILL.
    only_copy: other data that a server's reboot would delete.
    """
    if not any(environments):
        message = "the state does not show whether the members' data survives a kill; run `galera-swarm up`"
        raise OperationError(message)
    counts = {name: len(host.members) for name, host in hosts(outputs).items()}
    total = sum(counts.values())
    is_tolerant = any(SILENCE_VARIABLE in environment for environment in environments)
    is_ephemeral = any(environment.get("GALERA_STORAGE") == "ephemeral" for environment in environments)
    caution = "--safe was given" if safe else "database.storage is ephemeral" if is_ephemeral else ""

    def failure(name: str, lost: int, lacking: str = "") -> Step:
        """Return a step that takes `lost` members down. `lacking` is a reason to skip it."""
        if lacking:
            return Step(name, lacking)
        if 2 * lost < total:
            return Step(name, target=TOLERANT_SECONDS if is_tolerant else FAST_SECONDS)
        if caution:
            return Step(name, f"the database would lose its quorum, and {caution}")
        return Step(name, target=OUTAGE_SECONDS if name == "kill-all" else None, stops=True)

    alone = "the stack has one member" if total == 1 else ""
    # Any server may hold the virtual IP by then.
    weak = sorted({service for services in fragile(outputs).values() for service in services})
    no_reboot = "" if outputs.get("loadBalancer", {}).get("virtualIp") else "the stack has no virtual IP"
    # A swarm that regains its quorum may replace containers, and ephemeral data goes with them.
    if caution and weak and not no_reboot:
        no_reboot = f"{' and '.join(weak)} cannot spare a server, and {caution}"
    if only_copy and not no_reboot:
        no_reboot = f"it could delete the only copy of {only_copy}"
    reboot = failure("reboot", max(counts.values()), no_reboot)
    lossy = "" if logs_commits else "with innodb_flush_log_at_trx_commit = 0 it would lose your last commits"
    is_mariadb = "checks" in outputs or "MariaDB" in outputs["database"].get("version", "")
    return [
        failure("kill-reader", 1, alone),
        failure("kill-writer", 1, alone),
        failure("kill-all", total, lossy),
        reboot if reboot.skipped else replace(reboot, endangers=weak),
        Step("restore-table", "" if outputs.get("backup", {}).get("agents") else "backups are off"),
        Step("compare", alone or ("" if is_mariadb else "the comparison needs MariaDB")),
    ]


def warning(stack: str, steps: Sequence[Step]) -> str:
    """Return the warning that the operator has to confirm."""
    due = [step for step in steps if not step.skipped]
    lines = [f"The drill runs these steps on stack {stack}: {', '.join(step.name for step in due)}."]
    if any(step.name.startswith("kill") for step in due):
        lines.append("Killing a member breaks its clients' connections, and pauses all writes.")
    if any(step.name == "reboot" for step in due):
        lines.append("The server with the virtual IP reboots, with everything else that runs on it.")
    if weak := [service for step in due for service in step.endangers]:
        lines.append(f"That may stop {' and '.join(weak)} until the server is back.")
    if stopping := [step.name for step in due if step.stops]:
        lines.append(f"THE DATABASE WILL BE DOWN during {', '.join(stopping)}; --safe leaves that out.")
    return "\n".join(lines)
