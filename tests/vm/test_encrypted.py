"""An existing server with two LUKS devices that are unlocked by hand after a reboot. The tests run in order.

One is its `dataDisk`. Later the owner moves the volumes to a bind mount of the other, which is in neither
crypttab nor fstab.
"""

import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from galera_swarm.sandbox.api.driver import NodeSpec
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.image_sources import TRIXIE, VIRTUAL_MACHINE
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import PlainServer, Shape
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.settings.model.database import Database
from galera_swarm.workstation.install import packages
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.existing_site import Site
from tests.e2e.ledger import ask, synced
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config
from tests.vm.machine import (
    BOOT_SECONDS,
    DISK_DELAY_SECONDS,
    HOST_NUMBER,
    QEMU,
    VirtualMachine,
    is_open,
    timed,
)

pytestmark = [pytest.mark.vm, pytest.mark.timeout(5400)]

NAME = "test-encrypted"
SERVER = PlainServer(name="db-1", number=HOST_NUMBER, shape=Shape())
DEVICES = {"data": "/dev/vdb", "volumes": "/root/volumes.img"}
VOLUMES = "/var/lib/docker/volumes"
MOUNT, BIND = "mount /dev/mapper/volumes /mnt", f"mkdir -p /mnt/kept; mount --bind /mnt/kept {VOLUMES}"
NODE = "docker info -f '{{.Swarm.NodeID}} {{.Swarm.LocalNodeState}}'"


@dataclass
class Server:
    """The machine, as its owner reaches it."""

    machine: VirtualMachine
    key: Path

    def ssh(self, command: str) -> str:
        options = ("BatchMode=yes", "LogLevel=ERROR", f"UserKnownHostsFile={self.key}.hosts")
        login = ["-F", "/dev/null", "-i", str(self.key), f"root@{SERVER.private_ip}"]
        words = ["ssh", *(f"-o{option}" for option in (*options, "StrictHostKeyChecking=accept-new")), *login]
        return subprocess.run(
            [*words, f"set -e; {command}"], stdout=subprocess.PIPE, text=True, timeout=600, check=True
        ).stdout.strip()

    def encrypt(self, name: str) -> None:
        fast = "--pbkdf pbkdf2 --pbkdf-force-iterations 1000"
        self.ssh(f"echo secret | cryptsetup -q luksFormat {fast} {DEVICES[name]}")
        self.unlock(name)

    def unlock(self, name: str) -> None:
        self.ssh(f"echo secret | cryptsetup open {DEVICES[name]} {name}")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    packages.provide("qemu", [QEMU, "mke2fs"])
    room = tmp_path_factory.mktemp("vm")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", room / "key"], check=True)
    spec = NodeSpec(
        guest_id=SERVER.guest_id,
        hostname=SERVER.name,
        domain="sandbox.test",
        public_ip=SERVER.public_ip,
        private_ip=SERVER.private_ip,
        memory_mb=4096,
        cpus=1,
        disks_gb=(25, 10),
        ssh_public_keys=((room / "key.pub").read_text(),),
        user_data="",
        os_code=TRIXIE.os_code,
        post_install_uri=None,
    )
    with sandbox_up():
        bring_images(Database().effective_image)
        image = Images(Docker(), checkout_layout(), Progress()).ensure(VIRTUAL_MACHINE)
        machine = VirtualMachine(image, room, ("cryptsetup-bin", "docker-cli", "docker.io", "e2fsprogs"))
        try:
            with timed("first boot"):
                machine.create(spec)
            yield Server(machine, room / "key")
        finally:
            machine.remove()


@pytest.fixture(scope="module")
def site(server: Server) -> Iterator[Site]:
    dev = dev_config()
    config = {"host": dev["host"], "database": dev["database"], "backup": {"enabled": False}}
    file = Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=config)
    entry = {"host": SERVER.private_ip, "keyFile": str(server.key), "dataDisk": "/dev/mapper/data"}
    site = Site(file, {SERVER.name: entry})
    site.configure(SERVER.name)
    try:
        yield site
    finally:
        file.run("rm", "--yes", "--force", check=False)
        file.config_file.unlink(missing_ok=True)


def test_up_on_an_opened_device(server: Server, site: Site) -> None:
    server.encrypt("data")
    server.ssh(f"systemctl start docker; echo '/dev/mapper/other {VOLUMES} ext4 noauto' >>/etc/fstab")
    assert f"{VOLUMES} is in /etc/fstab but not mounted" in site.run("galera-swarm doctor", status=2)
    server.ssh("sed -i /other/d /etc/fstab")
    with timed("up"):
        assert "1 of 1 members Synced" in site.run("galera-swarm up")
    assert server.ssh("findmnt -no SOURCE /var/lib/docker") == "/dev/mapper/data"
    server.ssh("test -e /var/lib/galera-swarm/encrypted-disk")
    (member,), password = site.members()
    ask(member, password, "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 1 AS id", 120)


def test_up_notices_that_the_data_has_moved_to_an_encrypted_filesystem(server: Server, site: Site) -> None:
    server.ssh(f"truncate --size=10G {DEVICES['volumes']}")
    server.encrypt("volumes")
    members, password = site.members()
    with timed("move"):
        server.ssh(
            f"mkfs.ext4 -q /dev/mapper/volumes; {MOUNT}; systemctl stop docker.socket docker;"
            f" mkdir /mnt/kept; mv {VOLUMES}/* /mnt/kept; {BIND}; systemctl start docker"
        )
        await_condition("the member Synced", lambda: synced(members, password), BOOT_SECONDS, every=3)
    assert f"would not wait properly for {VOLUMES}" in site.run("galera-swarm doctor", status=2)
    running = server.ssh("pidof dockerd containerd mariadbd")
    with timed("up"):
        site.run("galera-swarm up")
    assert server.ssh("pidof dockerd containerd mariadbd") == running


def test_after_a_reboot_docker_waits_for_both_and_nothing_is_lost(server: Server, site: Site) -> None:
    machine, node, (members, password) = server.machine, server.ssh(NODE), site.members()
    with timed("reboot"):
        server.ssh("systemd-run --quiet --on-active=2 systemctl reboot")
        await_condition("the shutdown", lambda: not machine.is_running, BOOT_SECONDS, every=1)
        machine.boot()
    uptime = "cut -d . -f 1 /proc/uptime"
    late = int(server.ssh(uptime)) + DISK_DELAY_SECONDS
    status = site.run("galera-swarm status --json || true")
    assert f"db-1: Docker waits for {VOLUMES}, /var/lib/docker" in status
    assert [entry["reachable"] for entry in json.loads(status)["servers"]] == [True]
    assert f"Docker waits for {VOLUMES}, /var/lib/docker" in site.run("galera-swarm doctor", status=2)
    await_condition("systemd's timeouts", lambda: int(server.ssh(uptime)) > late, BOOT_SECONDS, every=10)

    server.unlock("data")
    server.ssh("timeout 300 sh -c 'until mountpoint -q /var/lib/docker; do sleep 1; done'")
    server.ssh(BIND)  # too early: it binds an empty directory
    assert f"db-1: disk: Docker waits for {VOLUMES}." in site.run("galera-swarm up 2>&1", status=1)
    assert "is not mounted" in server.ssh("! galera-swarm-uninstall 2>&1")
    assert server.ssh(f"ls -A {VOLUMES}; ! pidof dockerd") == ""
    assert not is_open(SERVER.private_ip, 3306)

    with timed("unlock to Synced"):
        server.unlock("volumes")
        server.ssh(f"umount {VOLUMES}; {MOUNT}; {BIND}")
        await_condition("the member Synced", lambda: synced(members, password), BOOT_SECONDS, every=3)
    assert server.ssh(NODE) == node
    assert server.ssh("systemctl --failed --no-legend") == ""
    site.assert_members(1, rows=[1])


def test_down_removes_the_wait(server: Server, site: Site) -> None:
    with timed("down"):
        site.run("galera-swarm down --yes")
    assert server.ssh("find /etc/systemd /var/lib /mnt -maxdepth 3 -name '*galera-swarm*'") == ""
