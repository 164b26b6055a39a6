"""Which steps suit a stack, and their targets from docs/explanation/guarantees.md."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from client.hosts import hosts
from client.outputs import Outputs
from client.readiness import fragile

#: Seconds of paused writes: one member or server fails, the same with long timeouts, and all members crash.
FAST_SECONDS, TOLERANT_SECONDS, OUTAGE_SECONDS = 3.0, 10.0, 45.0


@dataclass(frozen=True)
class Step:
    """skipped: why it does not run. stops: the database loses its quorum."""

    name: str
    skipped: str = ""
    target: float | None = None
    stops: bool = False


def plan(outputs: Outputs, environments: Sequence[Mapping[str, Any]], *, safe: bool) -> list[Step]:
    """All steps in their order. environments: of the members' services, as deployed."""
    counts = {name: len(host.members) for name, host in hosts(outputs).items()}
    total = sum(counts.values())
    is_tolerant = any("GALERA_EXTRA_SILENCE_SECONDS" in one for one in environments)
    is_ephemeral = any(one.get("GALERA_STORAGE") == "ephemeral" for one in environments)

    def failure(name: str, lost: int, lacking: str = "") -> Step:
        if lacking:
            return Step(name, lacking)
        if 2 * lost < total:
            return Step(name, target=TOLERANT_SECONDS if is_tolerant else FAST_SECONDS)
        if safe or is_ephemeral:
            why = "--safe was given" if safe else "database.storage is ephemeral"
            return Step(name, f"the database would lose its quorum, and {why}")
        return Step(name, target=OUTAGE_SECONDS if name == "kill-all" else None, stops=True)

    alone = "the stack has one member" if total == 1 else ""
    # Any server may hold the virtual IP by then.
    weak = sorted({service for services in fragile(outputs).values() for service in services})
    no_reboot = "" if outputs.get("loadBalancer", {}).get("virtualIp") else "the stack has no virtual IP"
    if safe and weak and not no_reboot:
        no_reboot = f"{' and '.join(weak)} cannot spare a server, and --safe was given"
    is_mariadb = "checks" in outputs or "MariaDB" in outputs["database"].get("version", "")
    return [
        failure("kill-reader", 1, alone),
        failure("kill-writer", 1, alone),
        failure("kill-all", total),
        failure("reboot", max(counts.values()), no_reboot),
        Step("restore-table", "" if outputs.get("backup", {}).get("agents") else "backups are off"),
        Step("compare", alone or ("" if is_mariadb else "the comparison needs MariaDB")),
    ]


def warning(stack: str, steps: Sequence[Step]) -> str:
    """What the operator agrees to."""
    due = [one for one in steps if not one.skipped]
    lines = [f"The drill runs these steps on stack {stack}: {', '.join(one.name for one in due)}."]
    if any(one.name.startswith("kill") for one in due):
        lines.append("Killing a member breaks its clients' connections, and pauses all writes.")
    if any(one.name == "reboot" for one in due):
        lines.append("The server with the virtual IP reboots, with everything else that runs on it.")
    if stopping := [one.name for one in due if one.stops]:
        lines.append(f"THE DATABASE WILL BE DOWN during {', '.join(stopping)}; --safe leaves that out.")
    return "\n".join(lines)
