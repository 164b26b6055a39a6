"""Plain servers: containers that act as machines but are unknown to the sandbox's SoftLayer API.

The command `sandbox plain` creates them, to test stacks with `servers.existing`.
"""

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from galera_swarm.sandbox.api.driver import NodeSpec
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.docker_driver import DockerDriver
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.guest import hand_over
from galera_swarm.sandbox.nodes.layout import PRIVATE_GATEWAY, PUBLIC_GATEWAY, PUBLIC_NETWORK, Layout

PLAIN_LABEL = "galera-swarm.plain"
#: The last octets of their addresses. The API assigns addresses from the low end.
NUMBERS = range(200, 250)
#: Far from the ids of the API's guests.
_FIRST_ID = 900_000_000
_SETUP_SECONDS = 600.0


@dataclass(frozen=True, kw_only=True)
class Shape:
    """How a server differs from the default: root's key on port 22, two interfaces, and nothing installed.

    user: logs in instead of root, and has passwordless sudo.
    behind: the plain server that is its jump host; SSH from anywhere else is refused.
    nat: SSH answers at a forwarded port of 127.0.0.1, which is on none of its interfaces.
    docker: Docker runs with its own daemon.json, and a container serves port 8080.
    systemd: it boots systemd, and `reboot` also resets its network and packet filter.
    """

    user: str = "root"
    port: int = 22
    behind: str | None = None
    one_interface: bool = False
    nat: bool = False
    disk_gb: int | None = None
    docker: bool = False
    systemd: bool = False
    mtu: int = 1500
    os_code: str = "DEBIAN_12_64"


@dataclass(frozen=True, kw_only=True)
class PlainServer:
    """A plain server. `number` is the last octet of its addresses."""

    name: str
    number: int
    shape: Shape

    @property
    def guest_id(self) -> int:
        """Return the id in the names of its container and disks."""
        return _FIRST_ID + self.number

    @property
    def private_ip(self) -> str:
        """Return the address on eth0."""
        return f"{PRIVATE_GATEWAY.rpartition('.')[0]}.{self.number}"

    @property
    def public_ip(self) -> str:
        """Return the address on eth1, unless the server has one interface."""
        return f"{PUBLIC_GATEWAY.rpartition('.')[0]}.{self.number}"

    @property
    def ssh(self) -> tuple[str, int]:
        """Return where its SSH answers."""
        if self.shape.nat:
            return "127.0.0.1", 18000 + self.number
        is_inside = self.shape.one_interface or self.shape.behind
        return self.private_ip if is_inside else self.public_ip, self.shape.port


def plain_servers(docker: Docker, layout: Layout) -> dict[str, PlainServer]:
    """Return all plain servers by name, from their containers' labels."""
    wanted = (f"--filter=label={layout.label}", f"--filter=label={PLAIN_LABEL}")
    shown = f'--format={{{{.Label "{PLAIN_LABEL}"}}}}'
    labels = map(json.loads, docker.listed("ps", "--all", *wanted, shown, purpose="list the plain servers"))
    found = [PlainServer(**{**label, "shape": Shape(**label["shape"])}) for label in labels]
    return {server.name: server for server in sorted(found, key=lambda server: server.name)}


def entry(server: PlainServer, others: dict[str, PlainServer]) -> dict[str, Any]:
    """Return the server as an item of `servers.existing`, without `keyFile`."""
    (host, port), shape = server.ssh, server.shape
    jump = others.get(shape.behind or "")
    return {
        "name": server.name,
        "host": host,
        **({"port": port} if port != 22 else {}),
        **({"user": shape.user} if shape.user != "root" else {}),
        **({"privateIp": server.private_ip} if host == server.public_ip else {}),
        **({"jumpHost": "{}@{}:{}".format(jump.shape.user, *jump.ssh)} if jump else {}),
        **({"dataDisk": "/dev/xvdc"} if shape.disk_gb else {}),
    }


def start(driver: DockerDriver, server: PlainServer, public_key: str) -> None:
    """Create its container, with a host name that differs from its name in a stack. Raises HostError."""
    shape = server.shape
    spec = NodeSpec(
        guest_id=server.guest_id,
        hostname=f"plain-{server.number}",
        domain="sandbox.test",
        public_ip=server.public_ip,
        private_ip=server.private_ip,
        memory_mb=4096,
        cpus=2,
        disks_gb=(25, *([shape.disk_gb] if shape.disk_gb else [])),
        ssh_public_keys=(public_key,),
        user_data="",
        os_code=shape.os_code,
        post_install_uri=None,
    )
    forwarded = ["--publish={}:{}:{}".format(*server.ssh, shape.port)] if shape.nat else []
    # systemd's reboot ends the container with a signal.
    rebooted = ["--restart=on-failure"] if shape.systemd else []
    driver.create(spec, [f"--label={PLAIN_LABEL}={json.dumps(asdict(server))}", *forwarded, *rebooted])


def give_shape(driver: DockerDriver, server: PlainServer, jump: PlainServer | None) -> None:
    """Configure the server according to its shape. Raises HostError."""
    shape, docker, container = server.shape, driver.docker, driver.layout.container(server.guest_id)
    arguments = (
        shape.user,
        shape.port,
        jump.private_ip if jump else "*",
        shape.mtu,
        "yes" if shape.docker else "no",
    )
    docker.run(
        *("exec", "--interactive", container, "bash", "-s", "--", *map(str, arguments)),
        stdin=Path(__file__).with_suffix(".sh").read_bytes(),
        purpose=f"set up the plain server {server.name}",
        timeout_seconds=_SETUP_SECONDS,
    )
    if shape.one_interface:
        hand_over(
            docker, driver.layout, server.guest_id, {"etc/sandbox/gateway": (0o644, f"{PRIVATE_GATEWAY}\n")}
        )
        docker.run("network", "disconnect", PUBLIC_NETWORK, container, purpose=f"unplug {server.name}")


def free_number(taken: dict[str, PlainServer]) -> int:
    """Return the lowest last octet that no plain server has. Raises HostError if there is none."""
    for number in sorted(set(NUMBERS) - {server.number for server in taken.values()}):
        return number
    message = (
        f"There are {len(NUMBERS)} plain servers already; remove some with 'galera-swarm sandbox plain"
        " remove'."
    )
    raise HostError(message)
