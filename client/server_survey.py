"""Asks a server about its data disk, its Docker and its view of the swarm. Nothing here changes anything."""

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from providers.ssh import Session
from providers.swarm.docker_view import LocalSwarm, Node, parse_local_swarm, parse_node

_SCRIPT = Path(__file__).resolve().with_suffix(".sh")
_SWARM = """set -e
nodes=$(docker node ls -q)
services=$(docker service ls -q)
docker node inspect --format 'node {{json .}}' $nodes
[ -n "$services" ] || exit 0
docker service inspect --format 'service {{json .}}' $services
docker service ps --no-trunc --no-resolve --format 'task {{json .}}' $services
"""


@dataclass(frozen=True, kw_only=True)
class StuckTask:
    """A task that should run and does not.

    state: such as "Accepted 2 minutes ago". error: Docker's, for this task or the one that it replaces.
    earlier_error: that of the attempt before, if it was on the same node.
    """

    service: str
    node_id: str
    state: str
    error: str = ""
    earlier_error: str = ""


@dataclass(frozen=True, kw_only=True)
class Survey:
    """What one server reports.

    root: Docker's directory; empty on a server that is not prepared. disk: what is wrong with its filesystem.
    local: None if Docker does not answer, and then `engine` says why.
    nodes, services, tasks: empty except on a manager that has a leader.
    """

    root: str = ""
    disk: str = ""
    free_kib: int | None = None
    engine: str = ""
    local: LocalSwarm | None = None
    nodes: Sequence[Node] = ()
    services: Mapping[str, Any] = field(default_factory=dict)
    tasks: Sequence[StuckTask] = ()


def survey(server: Session) -> Survey:
    """Raises SshError."""
    output = server.run("sh", stdin=_SCRIPT.read_text(), timeout_seconds=40).stdout
    facts = dict(line.partition("=")[::2] for line in output.splitlines())
    found = Survey(
        root=facts.get("root", ""),
        disk=": ".join(filter(None, (facts.get("disk"), facts.get("kernel")))),
        free_kib=int(facts["free"]) if facts.get("free", "").isdigit() else None,
        engine=facts.get("engine", ""),
        local=parse_local_swarm(facts["swarm"]) if "swarm" in facts else None,
    )
    if not found.local or not found.local.is_manager:
        return found
    done = server.run("timeout 30 sh", stdin=_SWARM, timeout_seconds=45)
    listed = defaultdict(list)
    for line in filter(None, done.stdout.split("\n")) if done.ok else ():
        kind, _, text = line.partition(" ")
        listed[kind].append(json.loads(text))
    names = {one["ID"]: one["Spec"]["Name"] for one in listed["service"]}
    return replace(
        found,
        nodes=[*map(parse_node, listed["node"])],
        services={one["Spec"]["Name"]: one for one in listed["service"]},
        tasks=[*stuck_tasks(listed["task"], names)],
    )


def stuck_tasks(rows: Sequence[Mapping[str, str]], names: Mapping[str, str]) -> Iterator[StuckTask]:
    """rows: of `docker service ps`, which lists each slot's newest task first. names: of services, by ID."""
    slots = defaultdict(list)
    for row in rows:
        slots[row["Name"]].append(row)
    for slot, tasks in slots.items():
        newest = tasks[0]
        if newest["CurrentState"].startswith(("Running", "Shutdown")) or newest["DesiredState"] == "Remove":
            continue
        attempts = [one for one in tasks if one["Node"] == newest["Node"]][0 if newest["Error"] else 1 :]
        error, earlier_error, *_ = [*(one["Error"][1:-1] for one in attempts), "", ""]  # it is in quotes
        yield StuckTask(
            service=names[slot.partition(".")[0]],
            node_id=newest["Node"],
            state=newest["CurrentState"],
            error=error,
            earlier_error=earlier_error,
        )
