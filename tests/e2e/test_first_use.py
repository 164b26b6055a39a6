"""Servers as a cloud delivers them: no Docker, and `ufw limit ssh`. The tests run in order.

db-1 has a sudo user and the limit, db-2 has the limit behind a jump host, and db-3 has no firewall.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest

from components.host import DiskPlan
from components.preflight.facts import Facts, facts_script
from sandbox.nodes.docker_cli import Docker
from sandbox.nodes.layout import checkout_layout
from sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import docker, sandbox
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

NAME = "test-first-use"
SHAPES = {"db-1": ("--user=deploy", "--systemd"), "db-2": (f"--behind={NAME}-jump",), "db-3": ()}
LIMITED = ("db-1", "db-2")
UFW = """
install='apt-get install -y -qq --no-install-recommends ufw'
$install || { apt-get update -qq && $install; }
sed -i 's/^IPV6=.*/IPV6=no/; s/^IPT_SYSCTL=.*/IPT_SYSCTL=/' /etc/default/ufw
ufw logging off; ufw limit 22/tcp
for address in PEERS; do ufw allow from $address; done
ufw --force enable
"""
CONFLICT = r"""
mkdir -p /tmp/p/DEBIAN; cd /tmp
printf 'Package: containerd.io\nVersion: 1\nArchitecture: all\nConflicts: containerd\n' >p/DEBIAN/control
dpkg-deb --build p p.deb 2>&1; dpkg -i p.deb 2>&1
"""
DEAD_SOURCE = "echo deb file:/no-such-source stable main >/etc/apt/sources.list.d/zz.list"
REJECTED = "iptables -L ufw-user-limit -nvx | awk '/REJECT/ { print $1 }'"
ACCEPTED = "iptables -L ufw-user-limit-accept -nvx | awk '/ACCEPT/ { print $1 }'"
RUNNING = "cat /run/docker.pid; docker ps -q --filter name=galera-"


@dataclass
class Site:
    """The servers and the stack file."""

    key: Path
    file: Stack

    def start(self, command: str, *words: str) -> "subprocess.CompletedProcess[str]":
        environment = {**os.environ, "GALERA_SWARM_BACKEND": "file"}
        environment.pop("SSH_AUTH_SOCK", None)
        line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
        return subprocess.run(
            line, cwd=ROOT, env=environment, input="", capture_output=True, text=True, check=False
        )

    def run(self, command: str, *words: str, status: int = 0) -> str:
        done = self.start(command, *words)
        assert done.returncode == status, f"galera-swarm {command}: {done.stdout}\n{done.stderr}"
        return done.stdout

    def add(self, name: str, *shape: str) -> dict[str, str]:
        done = sandbox("plain", "add", f"{NAME}-{name}", f"--key={self.key}.pub", "--reinstall", *shape)
        assert done.returncode == 0, done.stderr
        return {**json.loads(done.stdout), "name": name, "keyFile": str(self.key)}

    def container(self, name: str) -> str:
        layout = checkout_layout()
        return layout.container(plain_servers(Docker(), layout)[f"{NAME}-{name}"].guest_id)

    def on(self, name: str, command: str) -> str:
        return docker("exec", self.container(name), "bash", "-ec", command).strip()

    def assert_never_rejected(self) -> None:
        assert [self.on(name, REJECTED) for name in LIMITED] == ["0", "0"]

    def await_health(self) -> None:
        await_condition("a healthy stack", lambda: self.start("status").returncode == 0, 500, every=3)


@pytest.fixture(scope="module")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    config = {section: dev_config()[section] for section in ("host", "database")}
    file = Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=config)
    made = Site(tmp_path_factory.mktemp("keys") / "key", file)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", made.key], check=True)
    try:
        made.add("jump")
        with ThreadPoolExecutor() as pool:
            entries = list(pool.map(lambda name: made.add(name, *SHAPES[name]), SHAPES))
            peers = " ".join(one.get("privateIp", one["host"]) for one in entries)
            list(pool.map(lambda name: made.on(name, UFW.replace("PEERS", peers)), LIMITED))
        file.set("servers.existing", entries)
        yield made
    finally:
        forget = file.command("rm", "--yes", "--force")
        environment = {**os.environ, "GALERA_SWARM_BACKEND": "file"}
        subprocess.run(forget, cwd=ROOT, env=environment, capture_output=True, check=False)
        file.config_file.unlink(missing_ok=True)
        sandbox("plain", "remove", *(f"{NAME}-{name}" for name in ("jump", *SHAPES)))


def test_the_preflight_asks_apt_whether_docker_can_be_installed(site: Site) -> None:
    def facts_after(change: str) -> Facts:
        site.on("jump", change)
        command = ["docker", "exec", "-i", site.container("jump"), "bash", "-s"]
        script = facts_script(DiskPlan(filesystem="none"), [])
        return Facts.parse(subprocess.check_output(command, input=script, text=True))

    fresh = facts_after(f"apt-get clean; rm -r /var/lib/apt/lists/*; {CONFLICT}")
    assert re.fullmatch(r"\d+\.\d+\.\d+", fresh.one("offered"))
    obstacles = [fresh.one(key) for key in ("conflict", "no-source", "kernel-lacks", "counted")]
    assert obstacles == ["containerd.io", "", "", ""]
    assert site.on("jump", "ls /var/lib/apt/lists") == ""
    assert "no-such-source" in facts_after(DEAD_SOURCE).one("no-source")


def test_doctor_refuses_a_limit_whose_connection_cannot_be_shared(site: Site) -> None:
    assert "let root log in from the server's own address too" in site.run("doctor", status=2)
    own = " ".join(f"root@{address}" for address in site.on("db-2", "hostname -I").split())
    site.on("db-2", f"echo AllowUsers {own} >/etc/ssh/sshd_config.d/30-own.conf; service ssh reload")


def test_doctor_up_and_the_daily_commands_stay_below_the_limit(site: Site) -> None:
    assert "no problems" in site.run("doctor")
    assert "3 of 3 members Synced" in site.run("up")
    site.run("sql", "--member=galera-1", "-e", "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 7 AS id")
    at_once = [("ssh", "db-1", "sleep", "5")] * 4 + [("status",), ("sql", "-e", "DO 1"), ("doctor",)]
    with ThreadPoolExecutor(len(at_once)) as pool:
        list(pool.map(lambda words: site.run(*words), at_once))
    assert "would change nothing" in site.run("preview")
    site.assert_never_rejected()
    # A slow machine spreads connections out, so their total counts too. A pause of a minute costs one more.
    totals = [int(site.on(name, ACCEPTED)) for name in LIMITED]
    print(f"connections from the workstation: {totals}")
    assert all(0 < total < 12 for total in totals)


def test_docker_is_upgraded_as_the_manual_says_and_a_later_up_leaves_it_running(site: Site) -> None:
    site.on("db-1", Path(__file__).with_name("repack_docker.sh").read_text())
    page = (ROOT / "docs/how-to/upgrade-docker.md").read_text()
    lines = re.findall(r"^galera-swarm (.*)", page, re.MULTILINE)
    for line in lines:
        site.run(*line.split())
    site.on("db-1", "DEBIAN_FRONTEND=noninteractive dpkg --purge docker.io 2>&1; ls /var/lib/docker/volumes")
    site.run(*lines[-1].split())
    site.await_health()
    assert site.run("sql", "--member=galera-1", "-e", "SELECT id FROM demo.kept").split()[-1] == "7"
    before = [site.on(name, RUNNING) for name in SHAPES]
    site.file.set("host.trustedSubnets", ["10.0.0.0/8"])
    assert "3 of 3 members Synced" in site.run("up")
    assert "10.0.0.0/8" in site.on("db-1", "cat /usr/local/sbin/galera-swarm-firewall")
    assert [site.on(name, RUNNING) for name in SHAPES] == before
    assert site.on("db-1", "dpkg -S /usr/sbin/dockerd").startswith("docker-ce:")
    site.assert_never_rejected()


@pytest.mark.long
def test_the_shared_connection_comes_back_after_a_reboot(site: Site) -> None:
    started = ("inspect", "--format={{.State.StartedAt}}", site.container("db-1"))
    before = docker(*started)
    site.start("ssh", "db-1", "systemctl", "--no-block", "reboot")
    await_condition("the reboot", lambda: docker(*started) != before, 300, every=1)
    site.await_health()
    assert site.run("ssh", "db-1", "ufw", "status").startswith("Status: active")


def test_down_removes_only_the_docker_that_up_installed(site: Site) -> None:
    engine = site.on("db-1", "cat /run/docker.pid")
    site.run("down", "--yes")
    assert site.on("db-1", "docker info >/dev/null; cat /run/docker.pid") == engine
    assert [site.on(name, "command -v dockerd || true") for name in ("db-2", "db-3")] == ["", ""]
    assert (
        site.on("db-3", "cd /var/lib/docker; ls -d volumes/galera-data nuke* || true")
        == "volumes/galera-data"
    )
    assert site.on("db-2", REJECTED) == "0"
    sockets = ROOT / ".pulumi-home/tunnels"
    assert sockets.stat().st_mode & 0o777 == 0o700
