"""Random faults at random moments, round after round; afterwards all members recover and nothing is lost.

GALERA_SWARM_STORM_SEED repeats a storm's faults (their effects also depend on the machine),
GALERA_SWARM_STORM_ROUNDS makes it longer, and GALERA_SWARM_STORM_HEALING gives a busy machine more seconds.
The logs are kept in the directory that a failure names.
"""

import os
import random
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.results import Figure
from tests.e2e.galera_service.members import Members
from tests.faults.storm.accidents import Accidents, drawn
from tests.faults.storm.ledger import StormLedger
from tests.faults.storm.supervised import NUMBERS, MemberLogs, Supervised

SEED = int(os.environ.get("GALERA_SWARM_STORM_SEED") or random.SystemRandom().randrange(10**6))
ROUNDS = int(os.environ.get("GALERA_SWARM_STORM_ROUNDS") or 4)
#: All members must be Synced again by then, without the operator. A loaded machine needs most of it.
HEALING_SECONDS = float(os.environ.get("GALERA_SWARM_STORM_HEALING") or 150)

pytestmark = [pytest.mark.faults, pytest.mark.timeout(300 + (150 + 2 * HEALING_SECONDS) * ROUNDS)]


class Storm:
    """One cluster, its writers and what happens to it."""

    def __init__(self, members: Members, directory: Path) -> None:
        self.chance = random.Random(SEED)  # noqa: S311 - a seed to repeat is what is wanted
        self.logs = MemberLogs(directory)
        self.members = members
        self.supervised = Supervised(members, self.logs, self.chance, permit="permit-1")
        self.accidents = Accidents(self.supervised)
        self.longest_pause = 0.0
        """Seconds without a write, beyond the time in which no majority of the members was there."""
        self.ledger = StormLedger(members, NUMBERS, clock=self.supervised.attendance.clock)

    def healed(self) -> float:
        """Waits until all members are Synced together; returns how long that took."""
        self.accidents.heal()
        begun = time.monotonic()
        try:
            self.members.synced(*NUMBERS, seconds=HEALING_SECONDS)
        except (AssertionError, KeyError) as error:
            msg = f"did not heal in {HEALING_SECONDS} s: {error}\n{self.evidence()}"
            raise AssertionError(msg) from error
        return time.monotonic() - begun

    def evidence(self) -> str:
        output = [
            f"--- galera-{n}\n{self.supervised.notes(n)}\n{self.members.evidence(n)[-3000:]}" for n in NUMBERS
        ]
        return "\n".join([f"seed {SEED}, log files in {self.logs.directory}", *output])

    def bootstrap(self) -> None:
        """Bootstrap under faults: all members start at once, the first with the permit."""
        self.supervised.release(*NUMBERS)
        for _ in range(self.chance.randint(0, 3)):
            self.accidents.happen(drawn(self.chance))
        self.logs.note(f"bootstrap, healed in {self.healed():.1f} s")
        self.uuid = self.members.uuid(1)
        self.ledger.prepare()

    def round(self, number: int, most: int = 7) -> None:
        """Inject two or more faults, after which the cluster has to recover by itself."""
        self.ledger.pauses.clear()
        with self.ledger:
            self.ledger.await_rows(20, seconds=120)
            if self.chance.random() < 0.25:
                self.wipe(self.chance.choice(NUMBERS))
            for _ in range(self.chance.randint(2, most)):
                self.accidents.happen(drawn(self.chance))
            took = self.healed()
            self.ledger.await_rows(20, seconds=120)
        assert {self.members.uuid(n) for n in NUMBERS} == {self.uuid}, self.evidence()
        try:
            text = self.ledger.verify()
        except AssertionError as error:
            msg = f"round {number}: {error}\n{self.evidence()}"
            raise AssertionError(msg) from error
        pauses = ", ".join(
            f"{seconds:.1f} s till {time.strftime('%H:%M:%S', time.gmtime(end))}"
            for seconds, end in self.ledger.pauses
        )
        self.logs.note(f"round {number}: healed in {took:.1f} s, {text}, {self.accidents.counts}")
        self.logs.note(f"round {number}: a majority was there, and no write for {pauses or 'no time'}")
        self.longest_pause = max([self.longest_pause, *(seconds for seconds, _ in self.ledger.pauses)])

    def wipe(self, n: int) -> None:
        """Wipes a member's volume, but only once the others have continued without it. Until then, a write
        that it acknowledged may be on no other disk, and no database survives the loss of its only copy."""
        others = [other for other in NUMBERS if other != n]
        self.logs.note(f"now: wipe {n}")
        with self.supervised.held_down(n):
            self.members.kill(n)
            self.members.synced(*others, seconds=HEALING_SECONDS)
            self.members.wipe(n)


@pytest.fixture
def storm(members: Members, tmp_path: Path) -> Iterator[Storm]:
    """Yield a cluster that has survived its initial bootstrap."""
    made = Storm(members, tmp_path)
    print(f"seed {SEED}, {ROUNDS} rounds, log files in {tmp_path}")
    try:
        with made.supervised:
            made.bootstrap()
            yield made
    finally:
        made.logs.close()


def test_storm(storm: Storm) -> None:
    # A fault during the initial bootstrap can make the first member repeat it.
    creations = storm.logs.count("to create the cluster:")
    assert creations > 0
    for number in range(1, ROUNDS + 1):
        storm.round(number)
    assert storm.logs.count("to create the cluster:") == creations, storm.evidence()
    print(f"{storm.accidents.counts} ends, {storm.supervised.starts} starts, {storm.ledger.verify()}")
    print(f"the longest time without a write while a majority was there: {storm.longest_pause:.1f} s")


def test_one_accident_after_another(storm: Storm, measured: list[Figure]) -> None:
    """The second fault hits members that are recovering from the first. Measures the write pause."""
    for number in range(1, ROUNDS + 1):
        storm.round(number, most=2)
    measured.append(
        Figure(
            step=f"{ROUNDS} times one accident after another, seed {SEED}",
            what="no write beyond the time without a majority",
            value=storm.longest_pause,
            target=15.0,
            note=f"{storm.accidents.counts} ends, {storm.ledger.verify()}, none lost",
        )
    )
