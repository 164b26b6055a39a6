"""The one list of checks of a deployed server, which `status`, `doctor`, `up` and `rejoin` share."""

from collections.abc import Callable
from dataclasses import dataclass

from galera_swarm.cli.client import server_host_checks as host
from galera_swarm.cli.client import server_swarm_checks as swarm
from galera_swarm.cli.client.server_findings import Fault, Remedy, Server, Severity

_BROKEN, _PROBLEM, _WARNING = Severity.BROKEN, Severity.PROBLEM, Severity.WARNING


@dataclass(frozen=True)
class Check:
    """One check of a server.

    find: returns the finding, or an empty text. remedy: the advice, and whether `up` repairs the fault.
    severity: BROKEN (the server is no working node), PROBLEM (the stack is unhealthy) or WARNING.
    """

    topic: str
    find: Callable[[Server], str]
    severity: Severity
    remedy: Remedy

    def run(self, server: Server) -> Fault | None:
        """Return the finding; None if the server passes."""
        if not (problem := self.find(server)):
            return None
        is_broken = self.severity is _BROKEN
        return Fault(
            server.name,
            self.topic,
            problem,
            self.remedy.advice(server.name),
            is_warning=self.severity is _WARNING,
            remedy=self.remedy,
            is_broken=is_broken,
            stops_containers=is_broken or self.find in (host.missing_chains, host.no_forwarding),
        )


#: Only the first finding that makes a server broken is reported. So a cause stands before its consequences,
#: and a special case before the general one.
CHECKS = (
    Check("disk", host.awaited_mount, _BROKEN, Remedy.MOUNT),
    Check("disk", host.unusable_disk, _BROKEN, Remedy.REJOIN),
    Check("disk", host.read_only_system, _BROKEN, Remedy.REMOUNT),
    Check("disk", host.full_disk, _BROKEN, Remedy.SPACE),
    Check("Docker", swarm.damaged_store, _BROKEN, Remedy.RESET),
    Check("Docker", swarm.no_answer, _BROKEN, Remedy.REJOIN),
    Check("swarm", swarm.stopped_manager, _BROKEN, Remedy.RESTART),
    Check("swarm", swarm.failed_state, _BROKEN, Remedy.REJOIN),
    Check("swarm", swarm.cannot_join, _BROKEN, Remedy.BY_HAND),
    Check("swarm", swarm.has_left, _BROKEN, Remedy.UP),
    Check("swarm", swarm.removed, _BROKEN, Remedy.REJOIN),
    Check("swarm", swarm.being_patched, _BROKEN, Remedy.PATCH),
    Check("swarm", swarm.unavailable, _BROKEN, Remedy.ACTIVATE),
    Check("swarm", swarm.no_contact, _BROKEN, Remedy.REJOIN),
    Check("Docker", swarm.damaged_image, _BROKEN, Remedy.RESET),
    Check("Docker", swarm.lost_task, _BROKEN, Remedy.RESTART),
    Check("Docker", swarm.lost_port, _BROKEN, Remedy.RESTART),
    Check("swarm", swarm.undeclared, _BROKEN, Remedy.UP),
    Check("firewall", host.open_firewall, _PROBLEM, Remedy.FIREWALL),
    Check("chains", host.missing_chains, _PROBLEM, Remedy.RESTART),
    Check("kernel", host.no_forwarding, _PROBLEM, Remedy.FORWARD),
    Check("disk", host.full_backup_disk, _PROBLEM, Remedy.MORE_SPACE),
    Check("disk", host.lost_mount, _PROBLEM, Remedy.BOOT),
    Check("disk", host.filling_disk, _WARNING, Remedy.MORE_SPACE),
    Check("memory", host.low_memory, _WARNING, Remedy.MEMORY),
    Check("kernel", host.forwarding_at_risk, _WARNING, Remedy.FORWARD),
    Check("reboot", host.no_return, _WARNING, Remedy.BOOT),
    Check("checks", host.stopped_watchdog, _WARNING, Remedy.WATCHDOG),
    Check("checks", host.unknown, _WARNING, Remedy.INSPECT),
)
