"""Measures the memory (without page cache) and CPU time of idle containers."""

import time
from dataclasses import dataclass

from bench import cgroup
from bench.stage import Stage
from galera_swarm.settings.model.monitoring import Monitoring
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster, Member

#: Long compared with the members' periodic work.
IDLE_SECONDS = 30.0
#: Four scrapes of every target, after Prometheus has started.
WATCHED_SECONDS, STARTED_SECONDS = 60.0, 60.0


def idle(stage: Stage) -> None:
    """Measure the idle cost of the members."""
    chosen = {
        member: f"label=com.docker.swarm.service.name={member.name}" for member in stage.cluster.members
    }
    cost = cost_of(stage.cluster, chosen, IDLE_SECONDS)
    stage.note("idle", "memory of three idle members", cost.memory, unit="MiB", target=350.0)
    stage.note("idle", "processor of three idle members", cost.processor, unit="% of a core")


def monitoring(stage: Stage) -> None:
    """Measure the idle cost of monitoring on three servers, which is removed again afterwards."""
    section = Monitoring(enabled=True)
    bring_images(*section.in_use(*section.IMAGES).values())
    stage.stack.set("monitoring.enabled", True)
    stage.stack.up()
    time.sleep(STARTED_SECONDS)
    cost = cost_of(stage.cluster, dict.fromkeys(stage.cluster.members, "name=monitoring"), WATCHED_SECONDS)
    stage.note("monitoring", "memory of the whole monitoring", cost.memory, unit="MiB", target=400.0)
    stage.note("monitoring", "its processor time", cost.processor, unit="% of a core", target=5.0)
    stage.stack.set("monitoring.enabled", False)
    stage.stack.up()


@dataclass(frozen=True)
class Cost:
    """The memory in MiB, and the processor use in percent of a core."""

    memory: float
    processor: float


def cost_of(cluster: Cluster, chosen: dict[Member, str], seconds: float) -> Cost:
    """Return the cost of the containers that a `docker ps` filter selects on each member's server."""
    memory = sum(map(cgroup.anonymous_bytes, _read(cluster, chosen, cgroup.MEMORY))) / 2**20
    begun, before = time.monotonic(), _processor(cluster, chosen)
    time.sleep(seconds)
    used = _processor(cluster, chosen) - before
    return Cost(memory, 100 * used / (time.monotonic() - begun))


def _processor(cluster: Cluster, chosen: dict[Member, str]) -> float:
    """Return the CPU seconds since the containers started."""
    return sum(map(cgroup.processor_seconds, _read(cluster, chosen, cgroup.CPU)))


def _read(cluster: Cluster, chosen: dict[Member, str], names: cgroup.Names) -> list[str]:
    """Return a file of each container's control group."""
    found = []
    for member, which in chosen.items():
        output = cluster.on(
            member,
            f"for each in $(docker ps -q --filter '{which}'); do docker exec $each sh -c"
            f" '{cgroup.read_command(names)}'; echo ==; done",
        )
        found += [text.strip() for text in output.split("==") if text.strip()]
    assert found, "no container to measure"
    return found
