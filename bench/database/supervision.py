"""What a member's supervisor costs beside the scripts of 0.7.0: while idle, and after a crash of all."""

import re
import statistics
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from bench import cgroup
from bench.database.release import RELEASED
from bench.stage import Stage
from tests.e2e.galera_service.default_cluster import NUMBERS, default_cluster
from tests.e2e.galera_service.members import Members, docker

STEP, IDLE_SECONDS, CRASHES = "supervision", 60, 3


def supervision(stage: Stage) -> None:
    """Both clusters idle at the same time, each with its load balancer's checks."""
    with ExitStack() as stack:
        clusters = [
            stack.enter_context(default_cluster(is_release=is_release)).members
            for is_release in (False, True)
        ]
        for members in clusters:
            members.await_lifelines(*NUMBERS)
        _idle(stage, clusters)
        turns = [[_crash(members) for members in clusters] for _ in range(CRASHES)]
        ours, theirs = map(statistics.median, zip(*turns, strict=True))
        stage.ratio(STEP, f"all killed until all Synced, against {RELEASED}", ours, theirs, 0.5)


@dataclass(frozen=True)
class _Container:
    """A member's files, read from outside, since a `docker exec` would count as the container's work."""

    root: Path
    server: Path

    @classmethod
    def of(cls, members: Members, n: int) -> Self:
        root = Path("/proc", docker("inspect", "--format={{.State.Pid}}", members.name(n)), "root")
        return cls(root, root / "proc" / members.state(n, "server_pid"))

    def seconds(self) -> float:
        """Return its CPU time without its server's, which a stat file has in hundredths."""
        server = sum(map(int, (self.server / "stat").read_text().split()[13:15])) / 100
        return cgroup.processor_seconds(cgroup.read_below(self.root, cgroup.CPU)) - server

    def megabytes(self) -> float:
        """Return its anonymous memory without its server's."""
        server = int(re.findall(r"RssAnon:\s+(\d+)", (self.server / "status").read_text())[0]) * 1024
        return (cgroup.anonymous_bytes(cgroup.read_below(self.root, cgroup.MEMORY)) - server) / 1e6


def _idle(stage: Stage, clusters: Sequence[Members]) -> None:
    """Compare the means of the clusters' members."""
    containers = [[_Container.of(members, n) for n in NUMBERS] for members in clusters]

    def means(measure: Callable[[_Container], float]) -> list[float]:
        return [statistics.mean(map(measure, cluster)) for cluster in containers]

    before = means(_Container.seconds)
    time.sleep(IDLE_SECONDS)  # This is the measured period.
    used = zip(before, means(_Container.seconds), strict=True)
    ours, theirs = (100 * (last - first) / IDLE_SECONDS for first, last in used)
    stage.ratio(STEP, f"idle CPU against that of {RELEASED}, in % of a core", ours, theirs, 0.3)
    ours, theirs = means(_Container.megabytes)
    what, note = f"memory beyond that of {RELEASED}", f"{ours:.0f} - {theirs:.0f}"
    stage.note(STEP, what, ours - theirs, unit="MB", target=20.0, note=note)


def _crash(members: Members) -> float:
    members.kill(*NUMBERS)
    begun = time.monotonic()
    members.start(*NUMBERS)
    members.synced(*NUMBERS)
    return time.monotonic() - begun
