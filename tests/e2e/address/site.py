"""The stack with a virtual IP, as its tests and measurements use it."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.balancer_clients import behind
from tests.e2e.cloud import bring_images, sandbox
from tests.e2e.cluster import Cluster, Member
from tests.e2e.ledger import Endpoint, Ledger
from tests.e2e.stack import ROOT, Stack, await_condition, temporary_stack

#: Above the addresses that the sandbox hands out.
ADDRESS = "10.141.0.250"
WRITER, READER = Endpoint("virtual IP", ADDRESS, 6446), Endpoint("virtual IP", ADDRESS, 6447)


@dataclass
class Site:
    """The deployed stack."""

    stack: Stack
    outputs: dict[str, Any]
    cluster: Cluster

    def command(self, *words: str) -> list[str]:
        """Return a `galera-swarm` command line."""
        return [str(ROOT / "tools" / "cli"), *words, "--stack", self.stack.name]

    def run(self, *words: str, status: int | None = 0, stdin: str = "") -> str:
        """Return what a command prints; with its errors if it is to fail. Status None accepts any."""
        done = subprocess.run(
            self.command(*words), input=stdin, capture_output=True, text=True, timeout=1500, check=False
        )
        assert status in (None, done.returncode), f"{done.stdout}\n{done.stderr}"
        return done.stdout + (done.stderr if status else "")

    def await_healthy(self) -> None:
        """Wait until `status` succeeds. After a crash of all members, a new backup may have to follow."""

        def is_healthy() -> bool:
            found = json.loads(self.run("status", "--json", status=None))
            print(found["problems"], found["errors"], found["consistency"])
            return bool(found["healthy"])

        await_condition("a healthy status", is_healthy, timeout=300, every=3)

    def holders(self) -> list[Member]:
        """Return the members whose servers have the address."""
        return [
            member
            for member in self.cluster.members
            if self.cluster.on(member, f"ip -o addr show to {ADDRESS}")
        ]

    def writer(self) -> Member:
        """Return the member behind the writer port."""
        name = behind(WRITER, self.cluster.password)
        return next(member for member in self.cluster.members if member.name == name)

    def move_address_to(self, member: Member) -> None:
        """Stop every other keepalived for a moment."""
        others = [other for other in self.cluster.members if other != member]
        for other in others:
            self.cluster.on(other, "galera-swarm-virtual-ip stop")
        await_condition("the address's move", lambda: self.holders() == [member], timeout=60)
        for other in others:
            self.cluster.on(other, "galera-swarm-virtual-ip start")

    @contextmanager
    def writing(self, name: str) -> Iterator[Ledger]:
        """Write to the virtual IP before, during and after the block, and assert that no row is lost."""
        with Ledger([WRITER], self.cluster.password, name=name) as ledger:
            ledger.await_writes(seconds=120)
            yield ledger
            ledger.await_writes(seconds=120)
        print(f"{name}: {len(ledger.refusals)} refusals, longest pause {ledger.longest_pause_seconds:.1f} s")
        for endpoint in self.cluster.endpoints:
            assert ledger.lost_on(endpoint) == set()

    def lose_power(self) -> Ledger:
        """Cut the power of a server that has both the address and the writer, and boot it afterwards."""
        lost = self.writer()
        self.move_address_to(lost)
        with self.writing("power") as ledger:
            try:
                assert sandbox("fault", "node", lost.hostname, "crash").returncode == 0
                ledger.await_writes(seconds=120)
            finally:
                assert sandbox("fault", "node", lost.hostname, "boot").returncode == 0
            self.cluster.await_recovered(timeout=400)
        return ledger


@contextmanager
def deployed(name: str, keys: Path, **more: Any) -> Iterator[Site]:
    """Deploy three servers that trust only their own network. `doctor` needs the config in the checkout."""
    bring_images(LoadBalancer().image)
    changes = {
        "cloud__sshKeyFile": str(keys / "ed25519"),
        "servers__hostnamePrefix": name,
        "host__trustedSubnets": ["10.141.0.0/24"],
        "loadBalancer": {"enabled": True, "virtualIp": ADDRESS},
    }
    try:
        with temporary_stack(name, ROOT, **changes | more) as stack:
            stack.up(timeout=1500)
            outputs = stack.outputs()
            yield Site(stack, outputs, Cluster.of(outputs))
    finally:
        (ROOT / f"Pulumi.{name}.yaml").unlink(missing_ok=True)
