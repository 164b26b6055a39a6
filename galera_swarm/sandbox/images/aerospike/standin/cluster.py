"""The cluster state of one node of the sandbox's fake Aerospike: live peers, membership and partitions.

The principal is the live node with the highest id. When the live nodes change, or on `recluster`, it forms a
new cluster with a new key and member list, which the others adopt. All namespaces share one partition map,
with the largest replication factor among them. A set of partitions is an integer with one bit for each.
mesh.py passes the heartbeats in, and calls `tick` at every interval.
"""

import secrets
from dataclasses import dataclass, field, replace

from . import partitions

#: Intervals for which the same nodes must be heard before the principal makes a cluster of them.
QUANTUM_INTERVALS = 4


@dataclass(frozen=True)
class Made:
    """A cluster as formed by its principal.

    members: node id to incarnation, which is the node's start time. quiesced: the nodes that hand their
    partitions over. existing: the partitions of which some member had a copy then; none in a new cluster.
    """

    key: int = 0
    members: dict[int, int] = field(default_factory=dict)
    quiesced: frozenset[int] = frozenset()
    existing: int = 0

    @property
    def nodes(self) -> tuple[int, ...]:
        """The succession list: ids from the highest down."""
        return tuple(sorted(self.members, reverse=True))


@dataclass(frozen=True)
class Pulse:
    """A node's heartbeat.

    held: its partitions, as a bit set. exchange: the principal's latest recluster request, echoed so that the
    principal knows that this heartbeat is newer.
    """

    node: int
    incarnation: int
    address: str
    service: str
    is_quiescing: bool
    made: Made
    held: int
    exchange: int = 0


class Cluster:
    """The state of one node. Callers pass the time, in seconds."""

    def __init__(self, node: Pulse, *, copies: int, interval: float, timeout: int, rate: float) -> None:
        self.own = node
        self.copies, self.rate = copies, rate
        self.lost = 0
        """Partitions that had a copy somewhere, and of which none was left when a cluster was made."""
        self._silent_after, self._quantum = interval * timeout, interval * QUANTUM_INTERVALS
        self._heard: dict[int, tuple[float, Pulse]] = {}
        self._same_since = 0.0
        self._last_seen: dict[int, int] = {}
        self._budget, self._ticked = 0.0, 0.0
        self._is_asked_to_recluster = False

    @property
    def made(self) -> Made:
        """The cluster that this node is in."""
        return self.own.made

    @property
    def peers(self) -> dict[int, Pulse]:
        """The other nodes that are heard."""
        return {node: pulse for node, (_, pulse) in self._heard.items()}

    @property
    def principal(self) -> int:
        """The highest id that is heard."""
        return max([self.own.node, *self._heard])

    @property
    def has_integrity(self) -> bool:
        """Whether the live nodes are exactly the members of this node's cluster."""
        alive = {self.own.node, *self._heard}
        same = all(pulse.made.key == self.made.key for pulse in self.peers.values())
        return bool(self.made.key) and same and alive == set(self.made.members)

    def hear(self, pulse: Pulse, now: float) -> None:
        """Record a heartbeat of another node."""
        if pulse.node != self.own.node:
            self._heard[pulse.node] = (now, pulse)
            if pulse.node == self.principal:
                self.own = replace(self.own, exchange=pulse.exchange)

    def tick(self, now: float) -> None:
        """Forget silent nodes, form or adopt a cluster, and migrate partitions."""
        for node, (at, _) in list(self._heard.items()):
            if now - at > self._silent_after:
                del self._heard[node]
        alive = {self.own.node: self.own.incarnation}
        alive |= {node: pulse.incarnation for node, pulse in self.peers.items()}
        if alive != self._last_seen:
            self._last_seen, self._same_since = alive, now
        if self.principal == self.own.node:
            is_changed = alive != self.made.members
            if now - self._same_since >= self._quantum and (is_changed or self._has_exchanged()):
                self._make(alive)
        else:
            offered = self.peers[self.principal].made
            mine = offered.members.get(self.own.node)
            if mine == self.own.incarnation and offered.key != self.made.key:
                self._take(offered)
        self._migrate(now)

    def remaining(self) -> tuple[int, int]:
        """Return how many partitions this node has yet to receive, and to send."""
        wanted, held = self._wanted(), self._held()
        others = [copies for node, copies in held.items() if node != self.own.node]
        coming = partitions.incoming(wanted.get(self.own.node, 0), self.own.held, others)
        return coming.bit_count(), partitions.outgoing(self.own.node, held, wanted)

    def quiesce(self, is_quiescing: bool) -> None:
        """Set whether this node hands its partitions over, from the principal's next cluster on."""
        self.own = replace(self.own, is_quiescing=is_quiescing)

    def recluster(self) -> None:
        """Form a new cluster of the same nodes, once each has sent a fresh heartbeat."""
        self._is_asked_to_recluster = True
        self.own = replace(self.own, exchange=secrets.randbits(44))

    def _has_exchanged(self) -> bool:
        answered = all(pulse.exchange == self.own.exchange for pulse in self.peers.values())
        return self._is_asked_to_recluster and answered

    def _make(self, alive: dict[int, int]) -> None:
        self._is_asked_to_recluster = False
        leaving = {node for node, pulse in self.peers.items() if pulse.is_quiescing}
        if self.own.is_quiescing:
            leaving.add(self.own.node)
        # If all nodes are quiesced, none is.
        quiesced = frozenset(leaving) if len(leaving) < len(alive) else frozenset()
        existing = self.own.held
        for pulse in self.peers.values():
            existing |= pulse.held
        key = secrets.randbits(44) | 1 << 44
        self._take(Made(key=key, members=alive, quiesced=quiesced, existing=existing))

    def _take(self, made: Made) -> None:
        self.own = replace(self.own, made=made)
        nobodys = self._wanted().get(self.own.node, 0) & ~made.existing & ~self.own.held
        if made.existing:
            self.lost += nobodys.bit_count()
        else:
            # A peer may never adopt this first cluster, and its share would then count as lost.
            nobodys = partitions.ALL
        # A partition without any copy starts empty, so it needs no migration.
        self.own = replace(self.own, held=self.own.held | nobodys)

    def _migrate(self, now: float) -> None:
        """Receive some missing partitions, and drop surplus ones once no node lacks any."""
        self._budget = min(self._budget + (now - self._ticked) * self.rate, partitions.PARTITIONS)
        self._ticked = now
        wanted, held = self._wanted(), self._held()
        mine = wanted.get(self.own.node, 0)
        others = [copies for node, copies in held.items() if node != self.own.node]
        arriving = partitions.first(partitions.incoming(mine, self.own.held, others), int(self._budget))
        self._budget -= arriving.bit_count()
        kept = self.own.held | arriving
        is_settled = self.has_integrity and all(not wanted[node] & ~held.get(node, 0) for node in wanted)
        if is_settled and self.own.node not in self.made.quiesced:
            kept &= mine
        self.own = replace(self.own, held=kept)

    def _wanted(self) -> dict[int, int]:
        return partitions.assigned(self.made.nodes, self.made.quiesced, self.copies)

    def _held(self) -> dict[int, int]:
        """The partitions of each member, even if its heartbeat still names another cluster."""
        found = {node: pulse.held for node, pulse in self.peers.items() if node in self.made.members}
        return found | {self.own.node: self.own.held}
