"""The types of a server's diagnosis: the input of a check, the severity of its finding, and the remedy.

server_checks.py lists the checks, and server_faults.py runs them for `status`, `doctor`, `up` and `rejoin`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

from galera_swarm.cli.client.server_survey import StuckTask, Survey
from providers.server_checks import Finding
from providers.swarm.docker_view import Node

RUNBOOK = "docs/runbooks/servers.md#a-server-is-broken"
_REJOIN = "galera-swarm rejoin --server {server}"
_SPACE = "Free some space (docs/runbooks/servers.md#a-disk-is-filling-up)"
_BOOT = "docs/runbooks/servers.md#a-server-would-not-return-after-a-reboot"


class Severity(Enum):
    """How serious a finding is. `status` and `doctor` exit with 2 for all but a warning."""

    #: The server is no working node. Only its first such finding is reported, since it causes the others.
    BROKEN = "broken"
    PROBLEM = "problem"
    WARNING = "warning"


class Remedy(Enum):
    """The action that ends a fault. The value is the advice for the user."""

    UP = "Run `galera-swarm up`."
    RESTART = "Run `galera-swarm up`, which restarts Docker there."
    REJOIN = f"If that lasts, run `{_REJOIN}`."
    RESET = f"Run `{_REJOIN} --reset-docker`."
    ACTIVATE = f"Undo that on a manager (docker node update --availability active NODE), or run `{_REJOIN}`."
    PATCH = "Unless `galera-swarm patch` is still running, run it again."
    SPACE = f"{_SPACE}, then run `galera-swarm up`."
    MORE_SPACE = f"{_SPACE}."
    REMOUNT = "Look for the cause with `dmesg` there, repair the filesystem, and reboot the server."
    MOUNT = "Attach or unlock the disk, and mount it (docs/how-to/encrypted-disks.md)."
    BY_HAND = f"The other servers cannot carry the stack while it rejoins: see {RUNBOOK}"
    FIREWALL = "Run `galera-swarm up`, which loads them again."
    FORWARD = "Run `sudo sysctl -w net.ipv4.ip_forward=1` there, and set it to 1 in your hardening rules."
    MEMORY = "Stop other programs there, lower database.bufferPoolMb, or use a larger server."
    BOOT = f"Correct that before its next reboot: see {_BOOT}"
    WATCHDOG = "Run `sudo systemctl enable --now galera-swarm-priority` there."
    INSPECT = "If that lasts, look for the cause with `galera-swarm ssh {server}`."

    def advice(self, server: str) -> str:
        """Return the advice for that server."""
        return self.value.format(server=server)

    @property
    def is_repaired_by_up(self) -> bool:
        """Return whether `up` ends the fault without another step."""
        return self in (Remedy.UP, Remedy.RESTART, Remedy.FIREWALL)


@dataclass(frozen=True, kw_only=True)
class Fault(Finding):
    """A finding on a deployed server, with what `up` and `rejoin` need to act on it. `fix` is a sentence.

    is_broken: see `Severity`. stops_containers: it explains why members, services and addresses there fail.
    """

    remedy: Remedy
    is_broken: bool
    stops_containers: bool

    def __str__(self) -> str:
        return f"{self.server}: {self.text}. {self.fix}"


@dataclass(frozen=True, kw_only=True)
class Server:
    """The facts about one server that a check can use.

    seen: what the server itself reports. has_leader: the swarm has a leader, so a manager could list it.
    node, tasks: the server's node and stuck tasks in that list.
    role: "manager" or "worker", as declared. recorded_node: the node ID in the stack's outputs.
    """

    name: str
    seen: Survey
    has_leader: bool
    node: Node | None
    tasks: Sequence[StuckTask]
    role: str
    recorded_node: str | None
