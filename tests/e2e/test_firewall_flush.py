"""The service on a server closes the ports again after a flush: real servers and tools, without a stack."""

import socket
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from components.host import ExistingPlan, FirewallPlan, HostFacts
from components.host.engine import engine_control
from components.host.firewall import firewall
from components.host.plan import EnginePlan
from components.host.priority import priority
from components.host.script import render
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import docker, sandbox
from tests.e2e.stack import ROOT, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

NAME = "test-firewall-flush"
#: The sandbox publishes it from a container.
PORT = 8080
EXISTING = ExistingPlan(user="root", peer_ports=("2377/tcp",), client_ports=(f"{PORT}/tcp",))
INSTALL_NFT = "apt-get install -y -qq --no-install-recommends nftables"
FLUSHES = {
    "iptables": "iptables -P FORWARD ACCEPT; iptables -F; iptables -X",
    "iptables-restore": r"printf '*filter\nCOMMIT\n' | iptables-restore",
    "nft": "nft flush ruleset",
    "the service nftables": "if [ -d /run/systemd/system ]; then systemctl reload-or-restart nftables;"
    " else nft -f /etc/nftables.conf; fi",
}
#: The service takes this lock before each check.
UNDISTURBED = "exec 8</var/lib/galera-swarm; flock 8"


@dataclass(frozen=True)
class Server:
    container: str
    facts: HostFacts

    def run(self, script: str) -> str:
        line = ["docker", "exec", "-i", self.container, "bash", "-es"]
        done = subprocess.run(line, input=script, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def prepare(self, existing: ExistingPlan | None) -> None:
        parts = [engine_control(EnginePlan()), firewall(FirewallPlan(), self.facts, existing), priority()]
        self.run(render(host=NAME, parts=parts, closing="true"))

    def is_open(self, port: int) -> bool:
        try:
            socket.create_connection((str(self.facts.public_ip), port), timeout=1).close()
        except OSError:
            return False
        return True

    def has_rules(self) -> bool:
        return "-A INPUT -j GALERA-SWARM-INPUT" in self.run("iptables -w -S INPUT")


@pytest.fixture(scope="module", params=[(), ("--systemd",)], ids=["sysvinit", "systemd"])
def server(
    running_sandbox: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Server]:
    key, layout = tmp_path_factory.mktemp("keys") / "key", checkout_layout()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)], check=True)
    try:
        done = sandbox("plain", "add", NAME, f"--key={key}.pub", "--reinstall", "--docker", *request.param)
        assert done.returncode == 0, done.stderr
        found = plain_servers(Docker(), layout)[NAME]
        addresses = {"private_ip": found.private_ip, "public_ip": found.public_ip}
        facts = HostFacts(hostname=NAME, domain="test", datacenter="", instance_type="", **addresses)
        made = Server(layout.container(found.guest_id), facts)
        made.run(f"{{ {INSTALL_NFT} || {{ apt-get update -qq && {INSTALL_NFT}; }}; }} </dev/null")
        assert made.is_open(PORT)
        yield made
    finally:
        sandbox("plain", "remove", NAME)


@pytest.mark.parametrize("existing", [None, EXISTING], ids=["ordered", "existing"])
def test_the_ports_close_again_after_every_flush(server: Server, existing: ExistingPlan | None) -> None:
    # Without Docker's rules, its proxy answers on the server itself, as for a member.
    server.run("iptables -w -t nat -F")
    server.prepare(existing)
    for tool, flush in FLUSHES.items():
        assert "GALERA" not in server.run(f"{UNDISTURBED}; {flush}; iptables -w -S"), tool
        await_condition(f"the rules after {tool}", server.has_rules, 30)
        assert (server.is_open(PORT), server.is_open(22)) == (False, True), tool
    assert ("inet galera-swarm" in server.run("nft list tables")) == bool(existing)


def test_uninstall_ends_it(server: Server) -> None:
    server.prepare(EXISTING)
    server.run("cd /var/lib/galera-swarm; mkdir -p before; touch claim before/engine before/daemon-json")
    server.run("set +e\n" + (ROOT / "providers/existing/uninstall.sh").read_text())
    assert server.is_open(PORT)
    assert "galera" not in server.run("iptables -w -S; nft list tables").lower()
    assert not server.run("find /etc /usr/local /var/lib /var/log /run -maxdepth 3 -name '*galera-swarm*'")
    assert "galera-swarm" not in docker("top", server.container, "-o", "pid,args")
