"""Chooses the modules that CI runs after `make test`, and their order, as a pure function of the git history.

The rotation advances by one shift on each day that has a commit, and that shift always runs. Modules that
cover the last 24 hours' changes follow, by changed lines per minute. Later shifts fill the rest of the
budget. Modules that need a quiet machine run first, alone.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

from tests.ci.history import Commit
from tests.ci.modules import MODULES, SHIFTS, STACK_MINUTES, Module

#: What setup and the steps that always run leave of about 70 minutes.
BUDGET_MINUTES = 26
LANES = 2
DAY = 24 * 3600
PYTEST = ("env", "GALERA_SWARM_BACKEND=file", "tools/run", "python", "-m", "pytest", "-v", "--durations=5")


@dataclass(frozen=True)
class Job:
    """Modules that run in one pytest process. due: the rotation asks for one of them today."""

    modules: tuple[Module, ...]
    due: bool = False

    @property
    def minutes(self) -> int:
        return STACK_MINUTES.get(self.modules[0].stack or "", 0) + sum(
            module.minutes for module in self.modules
        )

    @property
    def alone(self) -> bool:
        return any(module.alone for module in self.modules)

    @property
    def command(self) -> tuple[str, ...]:
        return (*PYTEST, *(module.path for module in self.modules))

    @property
    def name(self) -> str:
        return f"{self.modules[0].stack}-stack" if self.modules[0].stack else self.modules[0].name


@dataclass(frozen=True)
class Plan:
    """The modules that CI runs, by the reason for choosing them.

    turn: counts days with commits. changed: cover changes. due: today's shift. spare: later shifts.
    """

    turn: int
    changed: Sequence[Module]
    due: Sequence[Module]
    spare: Sequence[Module]

    @property
    def modules(self) -> list[Module]:
        return list(dict.fromkeys([*self.changed, *self.due, *self.spare]))

    @property
    def jobs(self) -> list[Job]:
        return jobs_of(self.modules, self.due)

    def reason(self, module: Module) -> str:
        reasons = (("rotation", self.due), ("changed", self.changed), ("spare time", self.spare))
        return next(reason for reason, modules in reasons if module in modules)


def jobs_of(modules: Sequence[Module], due: Sequence[Module] = ()) -> list[Job]:
    groups: dict[str, list[Module]] = {}
    for module in modules:
        groups.setdefault(module.stack or module.path, []).append(module)
    # Modules that share a stack expect the order of their file names.
    return [
        Job(tuple(sorted(group, key=lambda module: module.path)), due=any(module in due for module in group))
        for group in groups.values()
    ]


def take(pending: list[Job], lane: int) -> Job:
    """Remove and return a lane's next job. The second lane serves the rotation first."""
    job = next((job for job in pending if job.due), pending[0]) if lane else pending[0]
    pending.remove(job)
    return job


def minutes(jobs: Sequence[Job]) -> int:
    """Return the usual duration: first the jobs that run alone, then the others in lanes."""
    pending, lanes = [job for job in jobs if not job.alone], [0] * LANES
    while pending:
        lane = lanes.index(min(lanes))
        lanes[lane] += take(pending, lane).minutes
    return sum(job.minutes for job in jobs if job.alone) + max(lanes)


def choose(history: Sequence[Commit], modules: Sequence[Module] = MODULES) -> Plan:
    """Return the plan.

    Today's shift always runs; changed code gets the remaining time, then later shifts do.
    """
    turn = max(len({commit.time // DAY for commit in history}) - 1, 0)
    lines: Counter[str] = Counter()
    for commit in history:
        if history[-1].time - commit.time < DAY:
            lines.update(commit.lines)

    @cache
    def lines_per_minute(module: Module) -> float:
        prefixes = module.prefixes
        covered = sum(count for path, count in lines.items() if path.startswith(prefixes))
        return covered / Job((module,)).minutes

    rotation = sorted(modules, key=lambda module: (module.shift - turn) % SHIFTS)
    changed: list[Module] = []
    spare: list[Module] = []
    plan = Plan(turn, changed, [module for module in rotation if module.shift == turn % SHIFTS], spare)
    budget = max(BUDGET_MINUTES, minutes(plan.jobs))
    for module in sorted(rotation, key=lines_per_minute, reverse=True):
        chosen = changed if lines_per_minute(module) else spare
        chosen.append(module)
        if minutes(plan.jobs) > budget:
            chosen.pop()
    return plan
