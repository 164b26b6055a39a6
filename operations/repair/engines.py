"""Restarts Docker where it cannot recover by itself.

Full disks and power cuts strike several servers at once, and then `rejoin` has to refuse.

A manager stops when its disk is full. Docker then tries to rejoin it, which needs a leader. If most managers
have stopped there is none, even after a reboot.

Docker stores a container's ports before it stores whose they are. After a crash between the two, it reserves
the ports for nobody until its next start (libnetwork, cleanupLocalEndpoints).

A node with a full disk cannot store a new task, and never reports on it again (swarmkit, updateTaskStatus).
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress

from client.hosts import Host
from client.members import SSH_SECONDS, query
from client.server_faults import needs_restart
from components.host.engine import restart_script
from operations.repair.plan import Plan, Repair
from providers.patience import START_SECONDS, Patience
from providers.restart_check import RESTART_ANYWAY, RESTART_VARIABLE, is_forced
from providers.ssh import Session, SshError, connect
from providers.swarm.docker_view import LocalSwarm, local_swarm

_LOST, _STOPPED = "Docker has lost a task or a port", "the swarm manager has stopped"
_RESTARTS = "Docker restarts there with all its containers"
_OVERRIDE = f"save that data, and run up with {RESTART_VARIABLE}={RESTART_ANYWAY}"
#: Names the data that a restart of Docker on a server could delete; empty if there is none.
AtRisk = Callable[[Host], str]
#: Docker would not start on a full disk, and its restart stops containers that are not ours.
_OBSTACLE = """
[ "$(df -Pm "$(docker info -f '{{.DockerRootDir}}')" | awk 'END { print $4 }')" -gt 256 ] ||
  echo "free some disk space, and run up again"
[ "$(docker ps -q)" = "$(docker ps -q --filter label=com.docker.swarm.task)" ] ||
  echo "Docker has to restart, so stop your own containers there, and run up again"
"""
#: Why tasks failed to start within the last minute, and the ports of the running containers.
_PORTS = """
docker ps --filter status=created --filter label=com.docker.swarm.task --format '{{.ID}} {{.RunningFor}}' |
  awk '/second/ { print $1 }' | xargs -r docker inspect --format '{{.State.Error}}'
docker ps --format '{{.Ports}}'
"""


def has_leaked_port(server: Session) -> bool:
    """Whether Docker keeps refusing a task a port that no container has."""
    done = server.run("timeout 10 sh", stdin=_PORTS, timeout_seconds=30)
    refused = Counter(map(int, re.findall(r":(\d+) failed: port is already allocated", done.stdout)))
    used = [range(int(a), int(b or a) + 1) for a, b in re.findall(r":(\d+)(?:-(\d+))?->", done.stdout)]
    return done.ok and any(n > 1 and all(port not in one for one in used) for port, n in refused.items())


def nodes_with_lost_tasks(manager: Session) -> list[str]:
    """The ids of the nodes on which a task has been Accepted for a minute; that state lasts milliseconds."""
    tasks = "--no-resolve --filter desired-state=running --format '{{.Node}} {{.CurrentState}}'"
    script = f"docker node ps {tasks} $(docker node ls -q)"
    done = manager.run("timeout 10 sh", stdin=script, timeout_seconds=30)
    return re.findall(r"^(\w+) Accepted (?!.*second).* ago$", done.stdout, re.MULTILINE)


def plan_restarts(stuck: Iterable[Host], servers: Collection[Host], at_risk: AtRisk) -> Plan:
    """For servers with a lost task or port. Raises SshError."""
    able, plan = _restartable(stuck, _LOST, at_risk)
    if able:
        action = f"{_RESTARTS}, but under a running member only while all members are Synced"
        fault = f"{_names(able)}: {_LOST}"
        plan.repairs.append(
            Repair(fault=fault, action=action, carry_out=lambda: restart_stuck(able, servers))
        )
    return plan


def _restartable(servers: Iterable[Host], fault: str, at_risk: AtRisk) -> tuple[list[Host], Plan]:
    """The servers whose Docker can restart, and a plan that names the obstacles on the others."""

    def obstacle_on(host: Host) -> str:
        if not is_forced() and (data := at_risk(host)):
            return f"a restart of Docker could delete {data}, so {_OVERRIDE}"
        return "; ".join(_run(host, _OBSTACLE).strip().splitlines())

    obstacles = [(host, obstacle_on(host)) for host in servers]
    faults = [f"{host.name}: {fault}; {obstacle}" for host, obstacle in obstacles if obstacle]
    return [host for host, obstacle in obstacles if not obstacle], Plan(faults=faults)


def _names(servers: Iterable[Host]) -> str:
    return ", ".join(host.name for host in servers)


def restart_stuck(stuck: Iterable[Host], servers: Collection[Host]) -> Iterator[str]:
    """Yields lines of progress. A member that may be at work is only restarted while all serve."""
    waiting = {host.name: host for host in stuck}
    while waiting:
        batch = [host for host in waiting.values() if is_idle(host)] or [next(iter(waiting.values()))]
        restarted = []
        for host in batch:
            del waiting[host.name]
            obstacle = _run(host, _OBSTACLE).strip()
            if not is_idle(host) and not all(map(_serves, servers)):
                obstacle = "run up again when all members are Synced"
            yield f"{host.name}: {_LOST}; {obstacle or 'restarting Docker'}"
            if not obstacle:
                _run(host, restart_script(host.name))
                restarted.append(host)
        yield from _await(restarted, _serves)


def _await(restarted: Collection[Host], is_back: Callable[[Host], bool]) -> Iterator[str]:
    if restarted:
        yield f"waiting for {_names(restarted)}"
        if not any(all(map(is_back, restarted)) for _ in Patience(START_SECONDS).pauses()):
            yield f"not all are back after {START_SECONDS} s; see docs/runbooks/index.md"


def plan_revival(servers: Iterable[Host], at_risk: AtRisk) -> Plan:
    """For a swarm without a leader: restart only as many as it needs. Raises SshError."""
    views = [(host, _view_of(host)) for host in servers]
    stopped = [host for host, view in views if needs_restart(view)]
    if any(view.is_manager for _, view in views):
        return Plan()
    running = sum(view.is_leaderless for _, view in views)
    total = max([running + len(stopped), *(len(view.managers) for _, view in views)])
    able, plan = _restartable(stopped, _STOPPED, at_risk)
    needed = max(1, total // 2 + 1 - running)
    if len(able) < needed:  # without a leader, no container would start again
        plan.faults += [
            f"{host.name}: {_STOPPED}, and too few can restart to elect a leader" for host in able
        ]
        return plan
    chosen = sorted(able, key=_serves)[:needed]

    def revive() -> Iterator[str]:
        for host in chosen:
            yield f"{host.name}: restarting Docker"
            _run(host, restart_script(host.name))
        yield from _await(able, lambda one: _view_of(one).is_manager and _serves(one))

    plan.repairs.append(Repair(fault=f"{_names(chosen)}: {_STOPPED}", action=_RESTARTS, carry_out=revive))
    return plan


def _run(host: Host, script: str) -> str:
    with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        return session.must("bash -s", stdin=script, doing="restarting Docker", timeout_seconds=1800)


def _view_of(host: Host) -> LocalSwarm:
    with suppress(SshError), connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        if local := local_swarm(session):
            return local
    return LocalSwarm(state="unknown")


def is_idle(host: Host) -> bool:
    """Whether no database server runs there."""
    return all(query(host, service).state in ("not running", "parked") for service in host.members.values())


def _serves(host: Host) -> bool:
    return all(query(host, service).serves for service in host.members.values())
