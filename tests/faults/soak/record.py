"""The answers that the clients got, and whether a member or a restored copy agrees with them."""

import itertools
import json
import threading
import time
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Literal

ACCOUNTS = 10
Kind = Literal["row", "transfer", "large", "ddl", "long ddl"]
#: An `unknown` write becomes `found` or `absent` after its round, and has to stay so.
Outcome = Literal["acknowledged", "refused", "unknown", "found", "absent"]


@dataclass
class Write:
    """A transaction adds its number to the table `entries`, and DDL adds a column named after it."""

    number: int
    kind: Kind
    begun: float
    ended: float = 0.0
    outcome: Outcome = "unknown"
    error: str = ""
    settled: float = 0.0


@dataclass(frozen=True)
class Contents:
    """A database's writes, its balances by account, and the distinct totals in the rows of `bulk`."""

    numbers: frozenset[int]
    balances: tuple[int, ...]
    totals: frozenset[int]


def parties(number: int) -> tuple[int, int]:
    """Return the accounts from and to which a transfer moves its own number."""
    return number % ACCOUNTS, (number + 1 + number % 7) % ACCOUNTS


class Record:
    """All writes in the stack's life. Each is in the file before it is sent, so a killed run can resume."""

    def __init__(self, file: Path) -> None:
        self._file, self._lock = file, threading.Lock()
        lines = file.read_text().splitlines() if file.exists() else []
        self._writes = {entry["number"]: Write(**entry) for entry in map(json.loads, lines)}

    @property
    def writes(self) -> list[Write]:
        with self._lock:
            return list(self._writes.values())

    def begin(self, kind: Kind) -> Write:
        with self._lock:
            write = Write(len(self._writes) + 1, kind, time.time())
            self._writes[write.number] = write
            self._save(write)
        return write

    def end(self, write: Write, outcome: Outcome, error: str = "") -> None:
        with self._lock:
            write.ended, write.outcome, write.error = write.ended or time.time(), outcome, error
            self._save(write)

    def _save(self, write: Write) -> None:
        with self._file.open("a") as file:
            print(json.dumps(asdict(write)), file=file)

    def acknowledged(self, since: float, until: float = float("inf")) -> int:
        return sum(write.outcome == "acknowledged" and since <= write.ended <= until for write in self.writes)

    def longest_pause(self, since: float) -> float:
        ends = sorted(write.ended for write in self.writes if write.outcome == "acknowledged")
        return max(after - before for before, after in itertools.pairwise(ends) if after > since)

    def faults_of_member(self, held: Contents) -> list[str]:
        writes = self.writes
        required = [write for write in writes if write.outcome in ("acknowledged", "found")]
        forbidden = [write for write in writes if write.outcome in ("refused", "absent")]
        return list(self._faults(held, required, forbidden))

    def faults_of_restore(self, held: Contents, second: int) -> list[str]:
        """Check a restore to the end of that second, which does not include the tables of long DDL.

        The binary log has the time at which a statement began, so one that was running then may be restored,
        with all that overtook it.
        """
        writes, end = self.writes, second + 1
        failed = ("refused", "absent")
        latest = max(
            [end, *(write.ended for write in writes if write.begun < end and write.outcome not in failed)]
        )
        required = [
            write
            for write in writes
            if 0 < {"acknowledged": write.ended, "found": write.settled}.get(write.outcome, 0) < end
            and write.kind != "long ddl"
        ]
        forbidden = [write for write in writes if write.outcome in failed or write.begun > latest]
        return list(self._faults(held, required, forbidden))

    def _faults(self, held: Contents, required: list[Write], forbidden: list[Write]) -> Iterator[str]:
        if lost := [write for write in required if write.number not in held.numbers]:
            yield f"lacks {len(lost)} committed writes: {_some(lost)}"
        if extra := [write for write in forbidden if write.number in held.numbers]:
            yield f"has {len(extra)} writes that it must not have: {_some(extra)}"
        present = [write for write in self.writes if write.number in held.numbers]
        if len(present) != len(held.numbers):
            yield "has writes that no client sent"
        if held.balances != balances(write.number for write in present if write.kind == "transfer"):
            yield "has balances that do not follow from its transfers"
        if held.totals != {sum(write.number for write in present if write.kind == "large")}:
            yield "has part of a large transaction"

    def settle(self, held: Contents) -> None:
        """Accept what the cluster has now, so that a loss is reported by only one round."""
        for write in self.writes:
            is_held = write.number in held.numbers
            if write.outcome not in (("acknowledged", "found") if is_held else ("refused", "absent")):
                write.settled = time.time()
                self.end(write, "found" if is_held else "absent", write.error)


def balances(transfers: Iterable[int]) -> tuple[int, ...]:
    amounts = [0] * ACCOUNTS
    for number in transfers:
        source, target = parties(number)
        amounts[source] -= number
        amounts[target] += number
    return tuple(amounts)


def _some(writes: list[Write]) -> str:
    return ", ".join(f"{write.kind} {write.number} {write.error}".strip() for write in writes[:5])
