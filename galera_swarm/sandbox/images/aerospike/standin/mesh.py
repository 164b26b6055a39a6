"""The heartbeats (pulses) of the sandbox's fake Aerospike: JSON datagrams to the seeds and live peers.

Seeds are the configured peers, and behave as in the real server: a name is resolved again while nothing
answers there (soon if it never resolved, otherwise each minute), the command `tip` adds a seed, and a seed
that is the node itself is dropped. Seeds are retried forever; other peers are forgotten once silent.
"""

import asyncio
import json
import socket
import time
from typing import Any

from .cluster import Cluster, Made, Pulse
from .metadata import Metadata

UNKNOWN_AGAIN_SECONDS = 1.5
KNOWN_AGAIN_SECONDS = 60.0
_MAGIC = "fake aerospike 1"


class Seed:
    """One entry of the seed list."""

    def __init__(self, host: str, port: int) -> None:
        self.host, self.port = host, port
        self.address: str | None = None
        self.resolved_at = -KNOWN_AGAIN_SECONDS


class Mesh(asyncio.DatagramProtocol):
    """Sends this node's heartbeats with its metadata, and passes those of its peers to `Cluster`."""

    def __init__(
        self,
        cluster: Cluster,
        metadata: Metadata,
        name: str,
        seeds: list[tuple[str, int]],
        interval: float,
    ) -> None:
        self.cluster, self.metadata, self.name, self.interval = cluster, metadata, name, interval
        self.seeds = [Seed(host, port) for host, port in seeds]
        self._transport: asyncio.DatagramTransport | None = None
        self._resolving: set[asyncio.Task[None]] = set()

    def connection_made(self, transport: Any) -> None:
        self._transport = transport

    def datagram_received(self, data: bytes, addr: Any) -> None:
        """Record a heartbeat, and contact the peers that only its sender knows. Drop anything else."""
        try:
            message = json.loads(data)
            if message.get("magic") != _MAGIC or message["name"] != self.name:
                return
            pulse = _decoded(message)
            self.metadata.merge(message.get("metadata", {}))
        except (ValueError, KeyError, TypeError, AttributeError):
            return
        if pulse.node == self.cluster.own.node:
            own = [seed for seed in self.seeds if seed.address == addr[0] and seed.port == addr[1]]
            self.seeds = [seed for seed in self.seeds if seed not in own]
            return
        self.cluster.hear(pulse, time.monotonic())
        known = {node.address for node in (self.cluster.own, *self.cluster.peers.values())}
        for address in set(message["heard"]) - known:
            self._send(address)

    async def run(self) -> None:
        """Advance the cluster's state and send heartbeats at every interval, until cancelled."""
        while True:
            self.cluster.tick(time.monotonic())
            self._beat()
            await asyncio.sleep(self.interval)

    def tip(self, host: str, port: int) -> bool:
        """Add a seed; False if it is one already."""
        if any((seed.host, seed.port) == (host, port) for seed in self.seeds):
            return False
        self.seeds.append(Seed(host, port))
        return True

    def tip_clear(self, host: str, port: int) -> bool:
        """Drop a seed; False if it is none."""
        kept = [seed for seed in self.seeds if (seed.host, seed.port) != (host, port)]
        found, self.seeds = len(kept) < len(self.seeds), kept
        return found

    def _beat(self) -> None:
        now = time.monotonic()
        targets = {pulse.address for pulse in self.cluster.peers.values()}
        for seed in self.seeds:
            active = seed.address is not None and f"{seed.address}:{seed.port}" in targets
            again = UNKNOWN_AGAIN_SECONDS if seed.address is None else KNOWN_AGAIN_SECONDS
            if not active and now - seed.resolved_at > again:
                seed.resolved_at = now
                task = asyncio.get_running_loop().create_task(self._resolve(seed))
                self._resolving.add(task)
                task.add_done_callback(self._resolving.discard)
        targets |= {f"{seed.address}:{seed.port}" for seed in self.seeds if seed.address}
        for target in targets:
            self._send(target)

    async def _resolve(self, seed: Seed) -> None:
        loop = asyncio.get_running_loop()
        try:
            found = await loop.getaddrinfo(seed.host, seed.port, family=socket.AF_INET)
        except OSError:
            return
        seed.address = str(found[0][4][0])

    def _send(self, target: str) -> None:
        host, _, port = target.rpartition(":")
        if self._transport is not None and host:
            pulse = _encoded(self.cluster) | {"name": self.name, "metadata": self.metadata.items}
            self._transport.sendto(json.dumps(pulse).encode(), (host, int(port)))

    def error_received(self, exc: Exception) -> None:
        """Ignore ICMP errors: a dead peer is detected by its silence."""


def _encoded(cluster: Cluster) -> dict[str, Any]:
    own, made = cluster.own, cluster.made
    return {
        "magic": _MAGIC,
        "node": own.node,
        "incarnation": own.incarnation,
        "address": own.address,
        "service": own.service,
        "quiescing": own.is_quiescing,
        "key": made.key,
        "members": [[node, made.members[node]] for node in made.nodes],
        "quiesced": sorted(made.quiesced),
        "existing": f"{made.existing:x}",
        "held": f"{own.held:x}",
        "exchange": own.exchange,
        "heard": sorted(pulse.address for pulse in cluster.peers.values()),
    }


def _decoded(message: dict[str, Any]) -> Pulse:
    made = Made(
        key=int(message["key"]),
        members={int(node): int(incarnation) for node, incarnation in message["members"]},
        quiesced=frozenset(int(node) for node in message["quiesced"]),
        existing=int(message["existing"], 16),
    )
    return Pulse(
        node=int(message["node"]),
        incarnation=int(message["incarnation"]),
        address=str(message["address"]),
        service=str(message["service"]),
        is_quiescing=bool(message["quiescing"]),
        made=made,
        held=int(message["held"], 16),
        exchange=int(message["exchange"]),
    )
