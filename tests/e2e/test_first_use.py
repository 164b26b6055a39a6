"""Servers with their owners' firewalls, and three releases of Docker. The tests run in order.

db-1: Debian 12 with systemd, a sudo user, `ufw limit ssh`, no Docker.
db-2: Debian's testing suite behind a jump host, `ufw limit ssh`; `up` installs Docker 26, and `patch` 28.
db-3: Debian's testing suite, firewalld, and the owner's Docker with the containerd image store.
"""

import json
import os
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from components.host import DiskPlan
from components.preflight.facts import facts_script
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.image_sources import FORKY
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from providers.server_checks import Facts
from tests.e2e.cloud import bring_images, docker, sandbox
from tests.e2e.ledger import Ledger, endpoints_of, synced
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

NAME = "test-first-use"
SHAPES = {
    "db-1": ("--user=deploy", "--systemd"),
    "db-2": (f"--behind={NAME}-jump", f"--os={FORKY.os_code}"),
    "db-3": (f"--os={FORKY.os_code}",),
}
LIMITED = ("db-1", "db-2")
OWNER = Path(__file__).with_name("owner.sh").read_text()
SETUP = {
    "db-1": "start_ufw PEERS",
    "db-2": "start_ufw PEERS; offer_docker_26",
    "db-3": "start_firewalld PEERS; start_docker_with_containerd_store",
}
CONFLICT = r"""
mkdir -p /tmp/p/DEBIAN; cd /tmp
printf 'Package: containerd.io\nVersion: 1\nArchitecture: all\nConflicts: containerd\n' >p/DEBIAN/control
dpkg-deb --build p p.deb 2>&1; dpkg -i p.deb 2>&1
"""
DEAD_SOURCE = "echo deb file:/no-such-source stable main >/etc/apt/sources.list.d/zz.list"
REJECTED = "iptables -L ufw-user-limit -nvx | awk '/REJECT/ { print $1 }'"
ACCEPTED = "iptables -L ufw-user-limit-accept -nvx | awk '/ACCEPT/ { print $1 }'"
MEMBER = "$(docker ps -q --filter name=galera-[0-9])"
RUNNING = "cat /run/docker.pid; docker ps -q --filter name=galera-"


@dataclass
class Site:
    """The servers and the stack file."""

    key: Path
    file: Stack

    def start(self, command: str, *words: str) -> subprocess.CompletedProcess[str]:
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
        return docker("exec", self.container(name), "bash", "-ec", command, timeout=600).strip()

    def answers(self, name: str, side: str, port: int) -> bool:
        address = getattr(plain_servers(Docker(), checkout_layout())[f"{NAME}-{name}"], f"{side}_ip")
        try:
            socket.create_connection((address, port), timeout=1).close()
        except OSError:
            return False
        return True

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Write during the block. Afterwards all members must be Synced and have every acknowledged row."""
        outputs = json.loads(self.run("output", "--json", "--show-secrets"))
        members, password = endpoints_of(outputs), outputs["databaseRootPassword"]
        with Ledger(members, password) as ledger:
            await_condition("the first rows", lambda: len(ledger.acknowledged) > 20, 60)
            yield
            await_condition("all members Synced", lambda: synced(members, password), 400, every=1)
        print(f"{len(ledger.acknowledged)} rows, longest pause {ledger.longest_pause_seconds:.1f} s")
        assert [ledger.lost_on(member) for member in members] == 3 * [set()]

    def assert_never_rejected(self) -> None:
        assert [self.on(name, REJECTED) for name in LIMITED] == ["0", "0"]

    def await_health(self) -> None:
        await_condition("a healthy stack", lambda: self.start("status").returncode == 0, 500, every=3)


@pytest.fixture(scope="module")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    config = {section: dev_config()[section] for section in ("host", "database")} | {
        "backup": {"enabled": False}
    }
    file = Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=config)
    made = Site(tmp_path_factory.mktemp("keys") / "key", file)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", made.key], check=True)
    try:
        bring_images(systems=[FORKY.os_code], timeout=1500)
        made.add("jump")
        with ThreadPoolExecutor() as pool:
            entries = list(pool.map(lambda name: made.add(name, *SHAPES[name]), SHAPES))
            peers = " ".join(entry.get("privateIp", entry["host"]) for entry in entries)
            list(pool.map(lambda name: made.on(name, OWNER + SETUP[name].replace("PEERS", peers)), SHAPES))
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


def test_patch_upgrades_docker_26_to_28(site: Site) -> None:
    version = "docker version -f '{{.Server.Version}} {{.Client.Version}}'"
    assert re.fullmatch(r"26\S+ 26\S+", site.on("db-2", version))
    site.on("db-2", "rm /etc/apt/preferences.d/docker")
    with site.writing():
        assert "1 of 1 servers patched, 1 rebooted" in site.run("patch", "--server=db-2")
    print(upgraded := site.on("db-2", version))
    assert [int(setting.partition(".")[0]) >= 28 for setting in upgraded.split()] == [True, True]


@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("db-2", "ufw reload | grep reloaded; ufw disable"),
        ("db-2", "ufw --force enable"),
        ("db-3", "firewall-cmd --reload"),
        # With a direct rule, firewalld 2 empties iptables as the earlier releases always do.
        (
            "db-3",
            # The lock keeps the rules from returning before their loss is seen.
            "firewall-cmd --direct --add-rule ipv4 filter INPUT 0 -p tcp --dport 9 -j DROP;"
            " flock /var/lib/galera-swarm sh -c 'firewall-cmd --reload; ! iptables -S | grep GALERA'",
        ),
    ],
    ids=["ufw off", "ufw on", "firewalld", "firewalld with a direct rule"],
)
def test_the_ports_stay_restricted_while_the_owners_firewall_reloads(
    site: Site, name: str, change: str
) -> None:
    before = site.on(name, RUNNING)
    with ThreadPoolExecutor() as pool:
        changing = pool.submit(site.on, name, change)
        while not changing.done():
            assert not site.answers(name, "public", 3306)
        changing.result()
    await_condition("the published port", lambda: site.answers(name, "private", 3306), 60)
    assert [site.answers(name, "public", 3306), site.answers(name, "private", 2377)] == [False, False]
    assert site.on(name, RUNNING) == before


def test_only_the_stacks_rules_close_the_published_port_under_firewalld(site: Site) -> None:
    site.await_health()
    assert "no problems" in site.run("doctor")
    site.on("db-3", "galera-swarm-firewall remove")
    try:
        assert site.answers("db-3", "public", 3306)
        assert "firewall rules are gone" in site.run("doctor", status=2)
    finally:
        site.on("db-3", "galera-swarm-firewall")


def test_all_members_are_killed_and_come_back(site: Site) -> None:
    assert "io.containerd.snapshotter" in site.on("db-3", "docker info")
    with site.writing(), ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: site.on(name, f"docker kill {MEMBER}"), SHAPES))
    site.await_health()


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
    engine = "docker info >/dev/null; cat /run/docker.pid"
    before = [site.on(name, engine) for name in ("db-1", "db-3")]
    site.run("down", "--yes")
    assert [site.on(name, engine) for name in ("db-1", "db-3")] == before
    assert site.on("db-2", "command -v dockerd docker || true") == ""
    assert site.on("db-3", "{ nft list tables; iptables -S; } 2>&1 | grep -i galera || true") == ""
    assert (
        site.on("db-2", "cd /var/lib/docker; ls -d volumes/galera-data nuke* || true")
        == "volumes/galera-data"
    )
    assert site.on("db-2", REJECTED) == "0"
    sockets = ROOT / ".pulumi-home/tunnels"
    assert sockets.stat().st_mode & 0o777 == 0o700
