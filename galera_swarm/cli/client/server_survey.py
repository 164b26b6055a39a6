"""Asks a server about its disks, memory, firewall, Docker and swarm. Nothing here changes anything.

`status`, `doctor` and the repairs take this survey, and server_faults.py judges it. The script survey.sh
prints the facts as KEY=value lines.
"""

import json
import shlex
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from galera_swarm.cli.client.outputs import Outputs
from providers.existing.mounts import AWAITED_MOUNTS
from providers.server_checks import Facts
from providers.ssh import Session
from providers.swarm.docker_view import LocalSwarm, Node, parse_local_swarm, parse_node

_SCRIPT = Path(__file__).resolve().parents[3] / "components/host/shell/survey.sh"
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
class Filesystem:
    """A filesystem that Docker or the stack writes to. Space that is reserved is neither free nor used.

    holds: "data" (Docker's directory), "system" or "backups". inodes: 0 if it has no limit, as btrfs.
    """

    mount: str
    holds: str
    free_kib: int
    used_kib: int
    free_inodes: int = 0
    inodes: int = 0

    @property
    def space_left(self) -> float:
        """Return the free share of its space."""
        return self.free_kib / total if (total := self.free_kib + self.used_kib) else 1.0

    @property
    def inodes_left(self) -> float:
        """Return the free share of its inodes."""
        return self.free_inodes / self.inodes if self.inodes else 1.0


@dataclass(frozen=True, kw_only=True)
class Survey:
    """What one server reports.

    root: Docker's directory; empty if the server is not prepared, or if the script failed.
    disk: what is wrong with its filesystem.
    local: None if Docker does not answer, and then `engine` says why.
    facts: all lines of survey.sh. ahead: its clock minus this machine's, in seconds.
    nodes, services, tasks: set by `with_swarm`, and only on a manager that has a leader.
    """

    root: str = ""
    disk: str = ""
    filesystems: Sequence[Filesystem] = ()
    engine: str = ""
    local: LocalSwarm | None = None
    facts: Facts = field(default_factory=Facts, repr=False)
    ahead: float | None = None
    nodes: Sequence[Node] = ()
    services: Mapping[str, Any] = field(default_factory=dict)
    tasks: Sequence[StuckTask] = ()

    @property
    def cluster(self) -> Mapping[str, Any]:
        """Return the swarm's settings and CA, which only a manager with a leader knows."""
        return json.loads(self.facts.one("swarm") or "{}").get("Cluster") or {}

    @property
    def awaited_mounts(self) -> str:
        """Return the mount points that keep Docker from starting now."""
        return "" if self.local else ", ".join(self.facts.all("awaited"))


def backup_directory(outputs: Outputs, server: str) -> str:
    """Return the directory of the backups, if this server has it or its mirror."""
    backup = outputs.get("backup", {})
    host, _, path = backup.get("place", "").partition(":")
    return path if server in (host, backup.get("mirror", {}).get("server")) and path.startswith("/") else ""


def survey(server: Session) -> Survey:
    """Return the server's own state and its view of the swarm. Raises SshError."""
    return with_swarm(server, survey_host(server))


def survey_host(server: Session, backups: str = "", *, is_passive: bool = False) -> Survey:
    """Run the cheap part of the survey in one command. With `is_passive`, a stopped Docker stays stopped.

    Raises SshError.
    """
    values = {"backups": backups, "awaited_mounts": AWAITED_MOUNTS, "passive": "yes" * is_passive}
    head = "".join(f"{name}={shlex.quote(value)}\n" for name, value in values.items())
    script = f"{head}{_SCRIPT.read_text()}print_survey\n"
    return parse_survey(server.run("sh", stdin=script, timeout_seconds=60).stdout)


def parse_survey(output: str) -> Survey:
    """Parse the output of survey.sh.

    Call it as soon as the script has ended, since it compares the clocks.
    """
    facts = Facts.parse(output)
    if "time" not in facts.reported:  # its last line
        return Survey(facts=Facts({"unknown": ["the state of its disks, firewall and Docker"]}))
    return Survey(
        facts=facts,
        root=facts.one("root"),
        disk=": ".join(filter(None, (facts.one("disk"), facts.one("kernel")))),
        filesystems=_filesystems(facts),
        engine=facts.one("engine"),
        local=parse_local_swarm(facts.one("swarm")) if facts.one("swarm") else None,
        ahead=int(facts.one("time")) - time.time() if facts.one("time").isdecimal() else None,
    )


def _filesystems(facts: Facts) -> list[Filesystem]:
    """Return each filesystem once, under its most important use.

    `df` prints a dash for a number that is unknown.
    """
    by_mount: dict[str, Filesystem] = {}
    for holds in ("data", "system", "backups"):
        for *words, mount in (row.split(maxsplit=4) for row in facts.all(holds)):
            free, used, free_inodes, inodes = (int(word) if word.isdecimal() else 0 for word in words)
            sizes = {"free_kib": free, "used_kib": used, "free_inodes": free_inodes, "inodes": inodes}
            by_mount.setdefault(mount, Filesystem(mount=mount, holds=holds, **sizes))
    return [*by_mount.values()]


def with_swarm(server: Session, found: Survey) -> Survey:
    """Return `found` with the nodes, services and stuck tasks that a manager lists. Raises SshError."""
    if not found.local or not found.local.is_manager:
        return found
    done = server.run("timeout 30 sh", stdin=_SWARM, timeout_seconds=45)
    listed = defaultdict(list)
    for line in filter(None, done.stdout.split("\n")) if done.ok else ():
        kind, _, text = line.partition(" ")
        listed[kind].append(json.loads(text))
    names = {service["ID"]: service["Spec"]["Name"] for service in listed["service"]}
    return replace(
        found,
        nodes=[*map(parse_node, listed["node"])],
        services={service["Spec"]["Name"]: service for service in listed["service"]},
        tasks=[*stuck_tasks(listed["task"], names)],
    )


def stuck_tasks(rows: Sequence[Mapping[str, str]], names: Mapping[str, str]) -> Iterator[StuckTask]:
    """Yield the stuck tasks in the `rows` of `docker service ps`, which lists each slot's newest task first.
    `names` maps service IDs to names.
    """
    slots = defaultdict(list)
    for row in rows:
        slots[row["Name"]].append(row)
    for slot, tasks in slots.items():
        newest = tasks[0]
        if newest["CurrentState"].startswith(("Running", "Shutdown")) or newest["DesiredState"] == "Remove":
            continue
        attempts = [task for task in tasks if task["Node"] == newest["Node"]][0 if newest["Error"] else 1 :]
        error, earlier_error, *_ = [
            *(attempt["Error"][1:-1] for attempt in attempts),
            "",
            "",
        ]  # it is in quotes
        yield StuckTask(
            service=names[slot.partition(".")[0]],
            node_id=newest["Node"],
            state=newest["CurrentState"],
            error=error,
            earlier_error=earlier_error,
        )
