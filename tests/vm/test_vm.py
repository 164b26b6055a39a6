"""A stack on one ordered Debian 13 virtual machine. The tests run in order, and print their times."""

import json
import shlex
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from threading import Event

import pymysql
import pytest

from galera_swarm.sandbox.api import ordering, serve
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.image_sources import TRIXIE, VIRTUAL_MACHINE
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import API_KEY, API_USERNAME, PUBLIC_GATEWAY, checkout_layout
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from galera_swarm.workstation.install import packages
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.ledger import Ledger, connect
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
from tests.vm.site import LLMNR, Site

pytestmark = [pytest.mark.vm, pytest.mark.timeout(5400)]

NAME = "test-vm"
MEMORY_MB, AVAILABLE_MB = 2048, 350
ACCOUNT = "reports"
FOR_ALL, FOR_US, FOR_OTHERS, NOT_LISTED = INGRESS_PORTS = (8081, 8082, 8083, 8084)
PUBLIC_PORTS = [
    {"port": FOR_ALL},
    {"port": FOR_US, "sources": [f"{PUBLIC_GATEWAY}/32"]},
    {"port": FOR_OTHERS, "sources": ["198.51.100.0/24"]},
]
SURVIVORS = "pidof mariadbd dockerd; grep oom_kill /proc/vmstat"
ENDED = "Lost connection|gone away|killed"
PAGE = "welcome"
WEB_SERVER = f"""
frontend web
  mode http
  bind :8080
  timeout client 1m
  http-request return status 200 content-type text/plain string {PAGE}
"""
COMPOSE = {
    "version": "3.8",
    "services": {
        "web": {
            "image": LoadBalancer().image,
            "configs": [{"source": "web", "target": "/usr/local/etc/haproxy/haproxy.cfg"}],
            "networks": ["galera"],
            "ports": [f"{port}:8080" for port in INGRESS_PORTS],
        },
        "client": {
            "image": LoadBalancer().image,
            "entrypoint": ["sleep", "infinity"],
            "stop_signal": "SIGKILL",
            "networks": ["galera"],
        },
    },
    "configs": {"web": {"file": "web.cfg"}},
    "networks": {"galera": {"external": True}},
}


def pages(address: object) -> set[int]:
    """Return the ingress ports at which the web server answers."""
    answering = set()
    for port in INGRESS_PORTS:
        with suppress(OSError), closing(HTTPConnection(str(address), port, timeout=10)) as connection:
            connection.request("GET", "/")
            if connection.getresponse().read().decode() == PAGE:
                answering.add(port)
    return answering


def run_job(site: Site, user: str, password: str) -> None:
    """Put 900 MB into user variables."""
    with (
        connect(site.member, password, user=user, seconds=BOOT_SECONDS) as session,
        session.cursor() as cursor,
    ):
        for number in range(60):
            cursor.execute(f"SET @v{number} = REPEAT(SPACE(100000), 150)")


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
    stack = Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=dev_config())
    stack.config["cloud"] |= {"endpoint": endpoint, "sshKeyFile": str(room / "key")}
    stack.config["servers"] |= {"hostnamePrefix": "vm", "os": TRIXIE.os_code, "memoryMb": MEMORY_MB}
    stack.set("host.publicPorts", PUBLIC_PORTS)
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
        bring_images(Database().effective_image, LoadBalancer().image)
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
                stack.config_file.unlink(missing_ok=True)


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


def test_a_compose_stack_with_ingress_ports_and_virtual_ips(site: Site, tmp_path: Path) -> None:
    (tmp_path / "web.cfg").write_text(WEB_SERVER)
    (tmp_path / "compose.yaml").write_text(json.dumps(COMPOSE))
    private_ip = site.machine.spec.private_ip
    try:
        with timed("deploy"):
            shown = site.command("docker", "stack", "deploy", "-c", str(tmp_path / "compose.yaml"), "shop")
            await_condition(
                "the ports", lambda: pages(private_ip) == set(INGRESS_PORTS), BOOT_SECONDS, every=3
            )
        assert [port for port in INGRESS_PORTS if f"closes port {port}" in shown] == [NOT_LISTED], shown
        assert "IPVS" not in shown
        assert pages(site.public_ip) == {FOR_ALL, FOR_US}

        client = "$(docker ps -qf name=shop_client)"
        await_condition("the client", lambda: bool(site.ssh(f"echo {client}")), BOOT_SECONDS, every=3)

        def in_client(command: str) -> str:
            return site.ssh(f"docker exec {client} bash -c {shlex.quote(command)}")

        address = in_client("getent hosts web").split()[0]
        assert f'"{address}/' in site.ssh(
            "docker service inspect -f '{{json .Endpoint.VirtualIPs}}' shop_web"
        )
        assert in_client(r"exec 3<>/dev/tcp/web/8080; printf 'GET / HTTP/1.0\r\n\r\n' >&3; cat <&3").endswith(
            PAGE
        )
    finally:
        site.command("docker", "stack", "rm", "shop")
    await_condition("the removal", lambda: not site.ssh("docker ps -qf name=shop_"), BOOT_SECONDS, every=3)


@contextmanager
def little_memory(site: Site) -> Iterator[None]:
    """Emulation fills memory slowly, so huge pages, which cannot be swapped, take most of it."""
    pages = "/proc/sys/vm/nr_hugepages"
    site.ssh(
        f"wanted=$(awk '/^MemAvailable:/ {{ print int(($2 / 1024 - {AVAILABLE_MB}) / 2) }}' /proc/meminfo);"
        f" until [ $(cat {pages}) = $wanted ];"
        f" do echo 1 >/proc/sys/vm/compact_memory; echo $wanted >{pages}; done"
    )
    try:
        yield
    finally:
        site.ssh(f"echo 0 >{pages}")


def test_a_retried_job_that_exceeds_the_servers_memory_is_ended(site: Site) -> None:
    """The last tries would fit into memory and swap together."""
    site.sql(f"CREATE DATABASE IF NOT EXISTS {ACCOUNT}")
    site.sql(f"GRANT ALL ON {ACCOUNT}.* TO {ACCOUNT} IDENTIFIED BY 'word'")
    limits = site.ssh("cd /proc/$(pidof mariadbd); cat root/sys/fs/cgroup/memory.max oom_score_adj")
    assert limits.split() == ["max", "-900"]
    before = site.ssh(SURVIVORS)
    with little_memory(site), Ledger([site.member], site.outputs["databaseRootPassword"]) as ledger:
        for attempt in range(10):
            if attempt == 7:
                site.ssh("fallocate -l 1G /swap && chmod 600 /swap && mkswap -q /swap && swapon /swap")
            with (
                timed("job"),
                pytest.raises(pymysql.OperationalError, match=ENDED),
            ):
                run_job(site, ACCOUNT, "word")
            assert site.ssh(f"docker ps >/dev/null && {SURVIVORS}") == before
            ledger.await_writes(5)
        print(f"longest write pause: {ledger.longest_pause_seconds:.1f} s")
    assert ledger.lost_on(site.member) == set()
    assert f"of the account {ACCOUNT} " in site.command("status", status=None)


def test_a_job_is_ended_at_the_containers_limit(site: Site) -> None:
    """The server has swap, and the container may use it."""
    limit = "/sys/fs/cgroup$(cut -d : -f 3 /proc/$(pidof mariadbd)/cgroup)/memory.max"
    before = site.ssh(f"echo 300M >{limit}; {SURVIVORS}")
    try:
        with pytest.raises(pymysql.OperationalError, match=ENDED):
            run_job(site, ACCOUNT, "word")
    finally:
        site.ssh(f"echo max >{limit}; swapoff /swap && rm /swap")
    assert site.ssh(SURVIVORS) == before


def test_a_member_that_thrashes_is_killed_from_outside(site: Site) -> None:
    """Sessions of our own accounts are spared, so this one takes all of the server's memory."""
    server = site.ssh("pidof mariadbd")
    with little_memory(site), timed("job to kill"), pytest.raises(pymysql.OperationalError):
        run_job(site, "galera_swarm_agent", site.outputs["databaseRootPassword"])
    with timed("kill to Synced"):
        await_condition("the member Synced", site.is_synced, BOOT_SECONDS, every=3)
    assert f"killing the database server {server}:" in site.ssh("journalctl -u galera-swarm-priority")


def test_after_a_flush_the_ports_close_without_an_operator(site: Site) -> None:
    """Docker's own chains return with the reboot in the next test."""
    has_rules = "iptables -w -S INPUT | grep -q GALERA-SWARM"
    undisturbed = "exec 8</var/lib/galera-swarm; flock 8"  # the service takes this lock before each check
    for flush in ("iptables -w -F", "iptables -w -t nat -F; iptables -w -F"):
        site.ssh(f"{undisturbed}; {flush}; ! {has_rules}")
        with timed("flush to closed"):
            site.ssh(f"until {has_rules}; do sleep 1; done")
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
        assert not site.ssh("pidof dockerd || true"), "Docker has started without its disk"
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
