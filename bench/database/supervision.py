"""What a member's supervisor costs beside the scripts of 0.7.0: while idle, and after a crash of all."""

import re
import statistics
import time
from contextlib import ExitStack

from bench.database.release import OURS, RELEASED
from bench.idle import processor_seconds
from bench.stage import Stage
from tests.e2e.galera_service.default_cluster import NUMBERS, default_cluster
from tests.e2e.galera_service.members import Members

STEP, IDLE_SECONDS, CRASHES = "supervision", 60, 3


def supervision(stage: Stage) -> None:
    """Both clusters idle at the same time, each with its load balancer's checks."""
    with ExitStack() as stack:
        clusters = {
            name: stack.enter_context(default_cluster(is_release=name == RELEASED)).members
            for name in (OURS, RELEASED)
        }
        for members in clusters.values():
            members.await_lifelines(*NUMBERS)
        before, begun = {name: _seconds(members) for name, members in clusters.items()}, time.monotonic()
        time.sleep(IDLE_SECONDS)  # This is the measured period.
        used = {name: _seconds(members) - before[name] for name, members in clusters.items()}
        percent = {name: 100 * seconds / (time.monotonic() - begun) for name, seconds in used.items()}
        stage.ratio(
            STEP,
            f"idle CPU against that of {RELEASED}, in % of a core",
            percent[OURS],
            percent[RELEASED],
            0.3,
        )
        ours, theirs = (_megabytes(members) for members in clusters.values())
        stage.note(
            STEP,
            f"memory beyond that of {RELEASED}",
            ours - theirs,
            unit="MB",
            target=20.0,
            note=f"{ours:.0f} - {theirs:.0f}",
        )
        turns = [[_crash(members) for members in clusters.values()] for _ in range(CRASHES)]
        ours, theirs = map(statistics.median, zip(*turns, strict=True))
        stage.ratio(STEP, f"all killed until all Synced, against {RELEASED}", ours, theirs, 0.5)


def _server(members: Members, n: int) -> str:
    return f"/proc/{members.state(n, 'server_pid')}"


def _seconds(members: Members) -> float:
    """Return a container's mean CPU time without its server's, which a stat file has in hundredths."""
    total = 0.0
    for n in NUMBERS:
        cgroup = "cat /sys/fs/cgroup/cpuacct/cpuacct.usage 2>/dev/null || cat /sys/fs/cgroup/cpu.stat"
        server, _, container = members.inside(n, f"cat {_server(members, n)}/stat; {cgroup}").partition("\n")
        total += processor_seconds(container) - sum(map(int, server.split()[13:15])) / 100
    return total / len(NUMBERS)


def _megabytes(members: Members) -> float:
    """Return a container's mean anonymous memory without its server's."""
    total = 0
    for n in NUMBERS:
        cgroup = "cat /sys/fs/cgroup/memory/memory.stat 2>/dev/null || cat /sys/fs/cgroup/memory.stat"
        text = members.inside(n, f"cat {_server(members, n)}/status; {cgroup}")
        container, server = (
            int(re.findall(rf"(?m)^{name}\s+(\d+)", text)[0]) for name in ("(?:total_rss|anon)", "RssAnon:")
        )
        total += container - server * 1024
    return total / len(NUMBERS) / 1e6


def _crash(members: Members) -> float:
    members.kill(*NUMBERS)
    begun = time.monotonic()
    members.start(*NUMBERS)
    members.synced(*NUMBERS)
    return time.monotonic() - begun
