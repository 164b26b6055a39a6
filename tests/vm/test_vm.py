"""A stack on one ordered Debian 13 virtual machine. The tests run in order, and print their times."""

import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from threading import Event
from typing import Any

import pytest

from sandbox.api import ordering, serve
from sandbox.nodes.docker_cli import Docker
from sandbox.nodes.image_sources import TRIXIE, VIRTUAL_MACHINE
from sandbox.nodes.images import Images
from sandbox.nodes.layout import API_KEY, API_USERNAME, checkout_layout
from sandbox.nodes.progress import Progress
from settings.model.database import Database
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.ledger import ask, endpoints_of, synced
from tests.e2e.stack import Stack, await_condition, dev_config
from tests.vm.machine import (
    BOOT_SECONDS,
    DISK_DELAY_SECONDS,
    HOST_NUMBER,
    QEMU,
    VirtualMachine,
    is_open,
    timed,
)
from tools.install import packages

pytestmark = [pytest.mark.vm, pytest.mark.timeout(5400)]

NAME = "test-vm"
#: systemd-resolved listens there on every interface, from early in a boot.
LLMNR = 5355
PORTS = (*range(1, 1025), 2375, 2376, 2377, 3306, 4444, 4567, 4568, LLMNR, 7946, 9200)


@dataclass
class Site:
    """The machine and its stack."""

    machine: VirtualMachine
    stack: Stack

    @cached_property
    def outputs(self) -> dict[str, Any]:
        return self.stack.outputs()

    @property
    def public_ip(self) -> str:
        return str(self.machine.spec.public_ip)

    def is_synced(self) -> bool:
        return synced(endpoints_of(self.outputs), self.outputs["databaseRootPassword"])

    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        return ask(endpoints_of(self.outputs)[0], self.outputs["databaseRootPassword"], statement, 120)

    def ssh(self, command: str) -> str:
        host_key = self.outputs["access"]["hosts"][0]["hostKey"]
        options = (
            "BatchMode=yes",
            "UserKnownHostsFile=/dev/null",
            f"KnownHostsCommand=/bin/echo * {host_key}",
        )
        login = ["-F", "/dev/null", "-i", self.stack.config["cloud"]["sshKeyFile"], f"root@{self.public_ip}"]
        words = ["ssh", *(f"-o{option}" for option in options), *login, command]
        return subprocess.run(
            words, stdout=subprocess.PIPE, text=True, timeout=300, check=True
        ).stdout.strip()

    def open_ports(self) -> list[int]:
        with ThreadPoolExecutor(128) as pool:
            answers = pool.map(lambda port: is_open(self.public_ip, port), PORTS)
        return [port for port, answer in zip(PORTS, answers, strict=True) if answer]


@contextmanager
def never_open(address: str, port: int) -> Iterator[None]:
    """Try the port several times a second during the block, and assert that it never opens."""
    over = Event()

    def was_open() -> bool:
        while not over.wait(0.1):
            if is_open(address, port, 0.3):
                return True
        return False

    with ThreadPoolExecutor(1) as pool:
        watched = pool.submit(was_open)
        try:
            yield
        finally:
            over.set()
    assert not watched.result(), f"port {port} accepted a connection"


def one_server(room: Path, endpoint: str) -> Stack:
    stack = Stack(name=NAME, config_file=room / f"Pulumi.{NAME}.yaml", config=dev_config())
    stack.config["cloud"] |= {"endpoint": endpoint, "sshKeyFile": str(room / "key")}
    stack.config["servers"] |= {"hostnamePrefix": "vm", "os": TRIXIE.os_code}
    stack.set("servers.count", 1)
    return stack


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Provide a stack on a virtual machine.

    The sandbox lends its networks and its registry; the machine is ordered from an API of its own.
    """
    packages.provide("qemu", [QEMU, "mke2fs"])
    room = tmp_path_factory.mktemp("vm")
    with sandbox_up(), pytest.MonkeyPatch.context() as patch:
        bring_images(Database().effective_image)
        patch.setattr(ordering, "FIRST_HOST", HOST_NUMBER)
        with timed("image"):
            image = Images(Docker(), checkout_layout(), Progress()).ensure(VIRTUAL_MACHINE)
        machine = VirtualMachine(image, room)
        with serve(
            host="127.0.0.1",
            port=0,
            database=room / "cloud.sqlite",
            driver=machine,
            provision_seconds=0,
            username=API_USERNAME,
            api_key=API_KEY,
        ) as api:
            stack = one_server(room, api.url)
            stack.run("init")
            try:
                yield Site(machine, stack)
            finally:
                machine.remove()
                stack.run("rm", "--yes", "--force", check=False)


def test_up(site: Site) -> None:
    with timed("up, with the first boot"):
        site.stack.up(timeout=3600)
    assert site.is_synced()
    site.sql("CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT seq AS id FROM demo.seq_1_to_1000")
    assert site.stack.changes() == {}


def test_the_server_is_healthy_and_takes_only_keys(site: Site) -> None:
    assert (
        site.ssh("systemctl --failed --no-legend; pidof systemd-timesyncd; systemctl is-active chrony")
        == "active"
    )
    assert "passwordauthentication no" in site.ssh("sshd -T").splitlines()
    assert site.ssh("cat /proc/$(pidof mariadbd)/attr/current") == "docker-default (enforce)"


def test_only_ssh_answers_on_the_public_address(site: Site) -> None:
    assert is_open(site.machine.spec.private_ip, LLMNR, 30)
    assert site.open_ports() == [22]


def test_after_a_reboot_with_a_late_disk_the_member_is_back_and_no_port_was_open(site: Site) -> None:
    """Seen by SQL alone: a docker command would start a Docker that is down."""
    machine = site.machine
    with never_open(site.public_ip, LLMNR):
        with timed("shutdown"):
            site.ssh("systemd-run --quiet --on-active=2 systemctl reboot")
            await_condition("the shutdown", lambda: not machine.is_running, BOOT_SECONDS, every=1)
        with timed("boot to SSH"):
            machine.boot(with_data_disk=False)
        due = time.monotonic() + DISK_DELAY_SECONDS
        while time.monotonic() < due:
            assert site.open_ports() == [22]
        assert not is_open(machine.spec.private_ip, 2377), "Docker has started without its disk"
        with timed("disk to Synced"):
            machine.attach_data_disk()
            await_condition("the member Synced", site.is_synced, BOOT_SECONDS, every=3)
    assert site.sql("SELECT COUNT(*) FROM demo.kept") == [(1000,)]
    assert site.open_ports() == [22]
    assert site.ssh("systemctl --failed --no-legend") == ""


def test_down(site: Site) -> None:
    with timed("refresh and destroy"):
        site.stack.take_away()
    assert not site.machine.is_running
