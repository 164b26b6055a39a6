"""A server made of a network namespace, with a neighbour on both sides."""

import shutil
import subprocess
from collections.abc import Collection
from pathlib import Path

from components.host import ExistingPlan, FirewallPlan, HostFacts
from components.host.firewall import firewall_program
from components.host.script import STATE_DIR
from tests.namespaces import Namespaces
from tests.unit.components.host.samples import FACTS

PUBLIC, PRIVATE = str(FACTS.public_ip), FACTS.private_ip


def can_make_namespaces() -> bool:
    """Return whether this machine lets a test have networks and packet filters of its own."""
    probe = "ip link add gs0 type veth peer name gs1 && iptables -S INPUT"
    return (
        all(shutil.which(tool) for tool in ("unshare", "nsenter", "ip", "iptables", "perl"))
        and subprocess.run(["unshare", "-n", "sh", "-c", probe], capture_output=True, check=False).returncode
        == 0
    )


class FakeHost(Namespaces):
    """A server with the addresses of FACTS, and its neighbours: `internet` (203.0.113.99) on its public
    interface, `office` (10.9.0.9, also 10.8.0.8) on its private one.
    """

    def __init__(self, room: Path) -> None:
        super().__init__()
        self.room = room
        self.add("host")
        self.run("host", "echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter")
        self.connect("internet", "pub0", f"{PUBLIC}/24", "203.0.113.99/24")
        self.connect("office", "priv0", f"{PRIVATE}/8", "10.9.0.9/8")
        self.run("office", "ip addr add 10.8.0.8/8 dev eth0")

    def connect(self, name: str, interface: str, near: str, far: str) -> None:
        """Connect a neighbour of that name: its eth0 leads to the host's `interface`, whose address is
        `near`.
        """
        self.run(
            "host",
            f"ip link add {interface} type veth peer name eth0 netns {self.add(name)}; "
            f"ip addr add {near} dev {interface}; ip link set {interface} up",
        )
        self.run(name, f"ip addr add {far} dev eth0; ip link set eth0 up")

    def apply(
        self,
        plan: FirewallPlan,
        facts: HostFacts = FACTS,
        argument: str = "",
        existing: ExistingPlan | None = None,
    ) -> None:
        """Runs the program that `plan` gives."""
        program = firewall_program(plan, facts, existing).replace(STATE_DIR, str(self.room))
        program = program.replace("\nPATH=", f"\nPATH={self.room}/fake-bin:")
        (self.room / "program").write_text(program)
        self.run("host", f"sh {self.room}/program {argument}")

    def keep(self, checksum: str) -> subprocess.CompletedProcess[str]:
        """Return one of the checks that the service on each server makes with the program."""
        return self.run("host", f"sh {self.room}/program keep '{checksum.strip()}'")

    def answers(self, where: str, address: str, ports: Collection[int], source: str = "") -> set[int]:
        """Return the ports that take a connection from there, which comes from the address `source`."""
        return {port for _, port in self.reached(where, [(address, port) for port in ports], source)}

    def rules(self, command: str = "iptables") -> list[str]:
        """Return all rules of the filter table."""
        return self.run("host", f"{command} -S").stdout.splitlines()
