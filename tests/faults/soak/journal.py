"""The plan of a round, and the results of all rounds so far."""

import itertools
import json
import random
from dataclasses import asdict, dataclass, field
from pathlib import Path

from tests.faults.soak.activities import ACTIVITIES
from tests.faults.soak.faults import FAULTS

#: The recovery from a full disk may need `up`, which cannot finish while a member stays away.
_IMPOSSIBLE = {("member-down", "full-disk"), ("member-parked", "full-disk")}
PAIRS = [pair for pair in itertools.product(ACTIVITIES, FAULTS) if pair not in _IMPOSSIBLE]
EXTENTS = {"one": 1, "two": 2, "all": None}


@dataclass(frozen=True)
class Plan:
    """The plan of one round.

    Its name, ACTIVITY:FAULT:SERVERS:SEED, replays it. The effects also depend on the machine.
    """

    activity: str
    fault: str
    extent: str
    seed: int

    @property
    def name(self) -> str:
        return f"{self.activity}:{self.fault}:{self.extent}:{self.seed}"

    def chance(self, purpose: str) -> random.Random:
        return random.Random(f"{self.seed} {purpose}")  # noqa: S311 - it has to repeat

    @classmethod
    def named(cls, name: str) -> Plan:
        """Parse a round's name. The seed, and then the servers, may be left out. Raises ValueError."""
        activity, fault, extent, seed = name.split(":") + [""] * (3 - name.count(":"))
        number = int(seed or random.SystemRandom().randrange(10**6))
        if (activity, fault) not in PAIRS or extent not in ("", *EXTENTS):
            raise ValueError(name)
        return cls(activity, fault, extent or list(EXTENTS)[number % len(EXTENTS)], number)


@dataclass
class Result:
    """The result of one round.

    hit: the fault struck while the activity ran. findings: by area, as `Journal.report` lists them.
    """

    name: str
    program: str
    hit: bool = False
    seconds: int = 0
    writes: int = 0
    findings: dict[str, list[str]] = field(default_factory=dict)

    @property
    def verdict(self) -> str:
        return "+".join(self.findings).upper() or ("passed" if self.hit else "missed")


class Journal:
    def __init__(self, file: Path) -> None:
        self._file = file
        lines = file.read_text().splitlines() if file.exists() else []
        self.results = [Result(**json.loads(line)) for line in lines]

    def add(self, result: Result) -> None:
        self.results.append(result)
        with self._file.open("a") as file:
            print(json.dumps(asdict(result)), file=file)

    def of(self, pair: tuple[str, str]) -> list[Result]:
        start = ":".join((*pair, ""))
        return [result for result in self.results if result.name.startswith(start)]

    def open_pairs(self) -> list[tuple[str, str]]:
        return [pair for pair in PAIRS if not any(result.hit for result in self.of(pair))]

    def next_plan(self) -> Plan:
        """Return a plan for a least-tried pair, preferably one that has not run."""
        pairs = self.open_pairs() or list(PAIRS)
        random.SystemRandom().shuffle(pairs)
        return Plan.named(":".join(min(pairs, key=lambda pair: len(self.of(pair)))))

    def report(self) -> str:
        """Return the latest verdict of each pair, and all findings by area."""
        latest = {pair: result.verdict for pair in PAIRS for result in self.of(pair)}
        rows = [
            ["", *FAULTS],
            *(
                [activity, *(latest.get((activity, fault), "-") for fault in FAULTS)]
                for activity in ACTIVITIES
            ),
        ]
        lines = [" ".join(cell.ljust(16) for cell in row).rstrip() for row in rows]
        done = len(PAIRS) - len(self.open_pairs())
        lines.append(f"{done} of {len(PAIRS)} pairs have run, in {len(self.results)} rounds")
        for area in ("data", "healing", "delay", "locks", "reads", "status", "archive"):
            lines += [
                f"{area}: round {number} ({result.name} on {result.program}): {text}"
                for number, result in enumerate(self.results, 1)
                for text in result.findings.get(area, [])
            ]
        return "\n".join(lines)
