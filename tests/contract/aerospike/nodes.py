"""Runs fake Aerospike nodes as local processes, each on its own loopback address."""

import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from providers.aerospike.info_protocol import InfoError, ask, checked, number, pairs

HOME = Path(__file__).resolve().parents[3] / "galera_swarm" / "sandbox" / "images" / "aerospike"
COMMUNITY, ENTERPRISE = "aerospike/aerospike-server", "aerospike/aerospike-server-enterprise"
#: Fast enough for a test, but slow enough to observe: 4096 partitions migrate in half a second.
RATE = "8000"

_CONF = """
service {{
  cluster-name unit
  node-id {identity}
  proto-fd-max 256
  work-directory {work}
}}
network {{
  service {{
    address {address}
    port 3000
    alternate-access-address 10.0.0.{number}
  }}
  heartbeat {{
    mode mesh
    address {address}
    port 3002
{seeds}
    interval 50
    timeout 60
  }}
  fabric {{
    address {address}
    port 3001
  }}
}}
namespace test {{
  replication-factor {copies}
  storage-engine memory {{
    data-size 1G
  }}
}}
"""


@dataclass
class Node:
    """One node that can be started, stopped and killed."""

    number: int
    net: str
    conf: Path
    edition: str
    work: Path
    process: subprocess.Popen[bytes] | None = field(default=None)

    @property
    def address(self) -> str:
        return f"{self.net}.{self.number}"

    @property
    def identity(self) -> str:
        return f"A{self.number:02X}"

    def new_container(self, *, has_volume: bool = False) -> None:
        """Simulate a new container, which keeps the metadata only if it has a volume."""
        if not has_volume:
            shutil.rmtree(self.work, ignore_errors=True)
        (self.work / "smd").mkdir(parents=True, exist_ok=True)

    def start(self) -> None:
        command = [sys.executable, "-m", "standin", "--config-file", str(self.conf)]
        settings = {**os.environ, "STANDIN_IMAGE": self.edition, "STANDIN_PARTITIONS_PER_SECOND": RATE}
        self.process = subprocess.Popen(command, cwd=HOME, env=settings, stdout=subprocess.DEVNULL)

    def stop(self) -> None:
        if self.process is not None:
            self.process.terminate()
            self.process.wait(timeout=30)
            self.process = None

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait(timeout=30)
            self.process = None

    def ask(self, command: str) -> str:
        """Return the value of one command. Raises OSError or InfoError."""

        with socket.create_connection((self.address, 3000), timeout=20) as stream:
            return checked(command, ask(stream, command)[command])

    def facts(self) -> dict[str, str]:
        """Return the statistics; none while the node does not answer."""
        try:
            return pairs(self.ask("statistics"))
        except OSError, InfoError:
            return {}


@contextmanager
def cluster(
    directory: Path,
    net: str,
    count: int,
    *,
    copies: int = 2,
    edition: str = COMMUNITY,
    seeds: Sequence[int] = (1,),
    start: bool = True,
) -> Iterator[list[Node]]:
    """Start nodes 1 to `count`, all with the same seeds.

    `net` is a prefix 127.x.y that no other test uses.
    """
    listed = "\n".join(f"    mesh-seed-address-port {net}.{seed} 3002" for seed in seeds)
    nodes = []
    for index in range(1, count + 1):
        node = Node(index, net, directory / f"{net}.{index}.conf", edition, directory / f"{net}.{index}.work")
        node.new_container()
        node.conf.write_text(
            _CONF.format(
                identity=node.identity,
                address=node.address,
                seeds=listed,
                copies=copies,
                number=index,
                work=node.work,
            )
        )
        nodes.append(node)
    try:
        if start:
            for node in nodes:
                node.start()
        yield nodes
    finally:
        for node in nodes:
            node.kill()


def is_one(nodes: Sequence[Node], *, settled: bool = True) -> bool:
    """Return whether exactly these nodes are one cluster, with nothing left to move."""
    seen = [node.facts() for node in nodes]
    return (
        len({facts.get("cluster_key", "") for facts in seen}) == 1
        and all(number(facts, "cluster_size") == len(nodes) for facts in seen)
        and all(facts.get("cluster_integrity") == "true" for facts in seen)
        and (not settled or not any(number(facts, "migrate_partitions_remaining") for facts in seen))
    )


def held(nodes: Sequence[Node]) -> int:
    """Copies of partitions, including surplus copies that are about to be dropped."""
    return sum(number(node.facts(), "fake_partitions_held") for node in nodes)


def lost(nodes: Sequence[Node]) -> int:
    """Return the partitions whose last copy went away."""
    return max(number(node.facts(), "fake_partitions_lost") for node in nodes)


def eventually(what: str, holds: Callable[[], bool], seconds: float = 120.0) -> None:
    """Poll until something holds; AssertionError names what did not come."""
    begun = time.monotonic()
    while not holds():
        assert time.monotonic() - begun < seconds, f"{what} did not happen within {seconds:.0f} s"
        time.sleep(0.05)
