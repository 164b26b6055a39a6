"""Galera's group communication: components, quorum and views. It also checks the guarantees.

A bootstrap begins a branch, in which each transaction and each Primary view takes one seqno. A transaction
is acknowledged when every member of the view has received it, and its own member has committed it. The
others apply it later, so a crash of theirs loses it. Flow control is left out.
"""

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING

from tests.unit.services.supervisor.recovery_simulation.fake_clock import FakeClock
from tests.unit.services.supervisor.recovery_simulation.fake_network import FakeNetwork

if TYPE_CHECKING:
    from tests.unit.services.supervisor.recovery_simulation.fake_server import FakeServer

CLUSTER = "11111111-2222-3333-4444-555555555555"


class ViolationError(AssertionError):
    """A history has broken a guarantee."""

    def __init__(self, guarantee: str, evidence: str) -> None:
        super().__init__(f"{guarantee}: {evidence}")
        self.guarantee = guarantee


ONE_HISTORY, ONE_WRITER = "one history", "at most one writer"
NO_LOST_WRITE, RECOVERY = "no lost acknowledged write", "recovery once the faults end"


@dataclass(frozen=True)
class PrimaryView:
    """members: each as UUID/NAME/ADDRESS:PORT."""

    seqno: int
    members: tuple[str, ...]


def transactions(entries: Sequence[object]) -> list[object]:
    """Two views at one seqno leave the same data."""
    return [None if isinstance(entry, PrimaryView) else entry for entry in entries]


@dataclass(eq=False)
class Branch:
    """members: those of its last Primary view. A server that restarts is another one."""

    seqno: int
    members: list[FakeServer]

    def has_quorum(self, group: Sequence[FakeServer]) -> bool:
        """It takes a majority that has stayed Primary, or else everybody. Those that left count half."""
        present = [each for each in self.members if each in group and each.branch is self]
        left = sum(each.has_left for each in self.members)
        is_majority = 2 * sum(each.is_primary for each in present) + left > len(self.members)
        is_complete = len(present) + left == len(self.members)
        return (is_majority or is_complete) and any(each.has_state for each in present)


class FakeGalera:
    """servers: those that run. acknowledged: the seqno of each transaction that a client saw committed."""

    def __init__(self, clock: FakeClock, network: FakeNetwork, random: Random) -> None:
        self.clock, self.network, self.random = clock, network, random
        self.servers: list[FakeServer] = []
        self.acknowledged: dict[int, int] = {}
        self.numbers = itertools.count(1)
        self.bootstraps = 0

    # ---- membership ----

    def bootstrap(self, server: FakeServer) -> None:
        self.check_writes(server)
        self.bootstraps += 1
        server.has_state = True
        self._install(Branch(len(server.entries), [server]), [server])

    def notice(self, after: float = 0) -> None:
        """Regroup when a change has been noticed: at once by an eviction, or else by a timeout."""
        self.clock.after(after + self.random.uniform(0, self.random.choice((0.1, 3))), self.regroup)

    def regroup(self) -> None:
        for group in list(self._groups()):
            branches = [each for each in dict.fromkeys(it.branch for it in group) if each]
            if branch := next((each for each in branches if each.has_quorum(group)), None):
                if set(group) != set(branch.members) or not all(each.is_primary for each in group):
                    self._install(branch, group)
            else:
                for server in group:
                    server.lose_quorum()

    def _groups(self) -> Iterator[list[FakeServer]]:
        """Members relay messages, so one link into a group is enough."""
        rest, are_linked = list(self.servers), self.network.are_linked
        while rest:
            group = [rest.pop(0)]
            for server in group:
                group += [each for each in rest if are_linked(server.address, each.address)]
                rest = [each for each in rest if each not in group]
            yield group

    def _install(self, branch: Branch, group: list[FakeServer]) -> None:
        for other in self.servers:
            if other.branch not in (None, branch) and other.branch.has_quorum(self.servers):
                raise ViolationError(ONE_HISTORY, f"{group[0].name} and {other.name} are in two components")
        before, branch.members = branch.members, group
        branch.seqno += 1
        view = PrimaryView(branch.seqno, tuple(each.identity for each in group))
        for server in group:
            server.enter(branch, view, has_missed=server not in before)

    def can_replicate(self, server: FakeServer) -> bool:
        """Return whether its messages reach every member of its Primary view."""
        if not server.is_primary or not server.branch:
            return False
        group = next(each for each in self._groups() if server in each)
        return all(each in group and each.is_primary for each in server.branch.members)

    # ---- clients ----

    def write(self) -> FakeServer | None:
        """Let a client try every server, and return the one that has acknowledged its transaction."""
        writers = [each for each in self.servers if each.accepts_writes() and self.can_replicate(each)]
        if len(writers) > 1:
            raise ViolationError(ONE_WRITER, f"{writers[0].name} and {writers[1].name} can commit")
        for writer in writers:
            assert writer.branch
            self.check_writes(writer)
            transaction = next(self.numbers)
            writer.branch.seqno += 1
            for other in writer.branch.members:
                if other is not writer:
                    other.receive(transaction)
            writer.commit(transaction)
            self.acknowledged[transaction] = writer.branch.seqno
            return writer
        return None

    def check_writes(self, server: FakeServer) -> None:
        entries = server.entries
        for transaction, seqno in self.acknowledged.items():
            if seqno > len(entries) or entries[seqno - 1] != transaction:
                raise ViolationError(NO_LOST_WRITE, f"{server.name} lacks the transaction of seqno {seqno}")

    def check_prefix(self, server: FakeServer, other: FakeServer) -> None:
        if transactions(server.entries) != transactions(other.entries[: len(server.entries)]):
            raise ViolationError(ONE_HISTORY, f"the data of {server.name} is no prefix of {other.name}'s")
