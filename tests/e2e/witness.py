"""Checks that a fault loses no acknowledged write, and how many members are down at once meanwhile."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field

from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Endpoint, Ledger
from tests.e2e.stack import Stack, await_condition

#: Rows written before the fault, so that there is something to lose.
ROWS_BEFORE = 20


@dataclass
class Witness:
    """What the writing client saw. `longest_pause_seconds` and `rows` are final at the end of the context."""

    ledger: Ledger
    longest_pause_seconds: float = 0.0
    rows: int = 0
    lost: dict[str, int] = field(default_factory=dict)

    def await_writes(self, timeout: float = 60.0) -> float:
        """Wait for ten acknowledged rows from now on; the seconds it took."""
        return self.ledger.await_writes(10, timeout)


@contextmanager
def witnessed(cluster: Cluster, endpoints: list[Endpoint] | None = None) -> Iterator[Witness]:
    """Write rows during the block, through `endpoints` in their order (all members, if none are given).

    At the end a write is awaited, and AssertionError raised if an acknowledged row is missing anywhere.
    """
    with Ledger(endpoints or cluster.endpoints, cluster.password) as ledger:
        witness = Witness(ledger)
        ledger.await_writes(ROWS_BEFORE)
        ledger.longest_pause_seconds = 0.0
        yield witness
        witness.await_writes()
    witness.longest_pause_seconds = ledger.longest_pause_seconds
    witness.rows = len(ledger.acknowledged)
    witness.lost = {
        endpoint.member: missing
        for endpoint in cluster.endpoints
        if (missing := len(ledger.lost_on(endpoint)))
    }
    assert not witness.lost, f"acknowledged rows are missing: {witness.lost} of {witness.rows}"


@dataclass
class Watch:
    """The most members that two consecutive polls found down at the same time."""

    polls: int = 0
    most_away: int = 0
    states: dict[str, str | None] = field(default_factory=dict)
    """Each member's state when the most were down; None for no answer."""
    failure: Exception | None = None
    _away: set[str] = field(default_factory=set, repr=False)

    def record(self, states: dict[str, str | None]) -> None:
        """Count one poll. A donor still serves clients."""
        away = {name for name, state in states.items() if state not in {"Synced", "Donor/Desynced"}}
        if (count := len(away & self._away)) > self.most_away:
            self.most_away, self.states = count, states
        self.polls, self._away = self.polls + 1, away


@contextmanager
def watched(ledger: Ledger) -> Iterator[Watch]:
    """Polls all members of the ledger concurrently during the block.

    A single poll may find a healthy member too busy to answer in time.
    """
    watch, ended = Watch(), threading.Event()

    def poll() -> None:
        with ThreadPoolExecutor(len(ledger.endpoints)) as askers:
            while not ended.wait(0.2):
                answers = askers.map(ledger.status, ledger.endpoints)
                states = {
                    endpoint.member: answer.get("wsrep_local_state_comment")
                    for endpoint, answer in zip(ledger.endpoints, answers, strict=True)
                }
                watch.record(states)

    def keep_polling() -> None:
        try:
            poll()
        except Exception as exc:  # noqa: BLE001 - passed to the test, which runs in another thread
            watch.failure = exc

    watcher = threading.Thread(target=keep_polling)
    watcher.start()
    try:
        yield watch
    finally:
        ended.set()
        watcher.join()
    if watch.failure is not None:
        raise watch.failure
    assert watch.polls > 10, "the members were hardly looked at"


def sizes_seen_during_up(stack: Stack, cluster: Cluster) -> set[str]:
    """Run `up` while polling the members for the cluster size; any member that answers is Primary."""
    sizes: set[str] = set()
    run = stack.start("up", "--yes", "--skip-preview")

    def over() -> bool:
        for member in cluster.members:
            status = cluster.status(member)
            if status.get("wsrep_cluster_status") == "Primary":
                sizes.add(status["wsrep_cluster_size"])
        return run.process.poll() is not None

    await_condition("the end of the change", over, timeout=1800, every=0.1)
    assert run.process.returncode == 0, "\n".join(run.lines)
    return sizes
