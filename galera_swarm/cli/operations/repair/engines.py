"""Plans the restarts of Docker with which `up` repairs faults that Docker cannot recover from:

- A manager stops when its disk is full. Docker then tries to rejoin it, which needs a leader. If most
  managers have stopped there is none, even after a reboot.
- Docker stores a container's ports before their owner. After a crash between the two, it reserves the ports
  for no container until its next start (libnetwork, cleanupLocalEndpoints).
- A node with a full disk cannot store a new task, and never reports on it again (swarmkit, updateTaskStatus).
- Docker creates its iptables chains only when it starts, so they are missing after a flush.

`galera-swarm rejoin` cannot help when a full disk or power cut hits several servers at once. With `in_turn`,
a running member restarts only while all members are Synced.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Generator, Iterable, Iterator, Sequence
from contextlib import suppress

from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.members import SSH_SECONDS
from galera_swarm.cli.client.server_faults import needs_restart
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from galera_swarm.cli.operations.repair.restarts import Restarts, is_idle, serves
from providers.patience import START_SECONDS, Patience
from providers.ssh import Session, SshError, connect
from providers.swarm.docker_view import LocalSwarm, local_swarm

LOST_PORT, _STOPPED = "Docker has lost a port", "the swarm manager has stopped"
_RESTARTS = "Docker restarts there with all its containers"
#: Why tasks failed to start within the last minute, and the ports of the running containers.
_PORTS = """
docker ps --filter status=created --filter label=com.docker.swarm.task --format '{{.ID}} {{.RunningFor}}' |
  awk '/second/ { print $1 }' | xargs -r docker inspect --format '{{.State.Error}}'
docker ps --format '{{.Ports}}'
"""


def has_leaked_port(server: Session) -> bool:
    """Return whether Docker keeps refusing a task a port that no container has."""
    done = server.run("timeout 10 sh", stdin=_PORTS, timeout_seconds=30)
    refused = Counter(map(int, re.findall(r":(\d+) failed: port is already allocated", done.stdout)))
    used = [range(int(a), int(b or a) + 1) for a, b in re.findall(r":(\d+)(?:-(\d+))?->", done.stdout)]
    return done.ok and any(n > 1 and all(port not in line for line in used) for port, n in refused.items())


def plan_restarts(stuck: Sequence[tuple[Host, str]], restarts: Restarts) -> Plan:
    """Plan restarts of Docker on servers with a fault that a restart ends, in a swarm with a leader.

    Raises SshError.
    """
    able, plan = _restartable(stuck, restarts, in_turn=True)
    if able:
        action = f"{_RESTARTS}, one server at a time, and under a running member only while all are Synced"
        faults = {
            fault: [host for host, host_fault in stuck if host_fault == fault and host in able]
            for _, fault in stuck
        }
        fault = "; ".join(f"{_names(servers)}: {fault}" for fault, servers in faults.items() if servers)
        plan.repairs.append(Repair(fault=fault, action=action, carry_out=lambda: _in_turn(able, restarts)))
    return plan


def _restartable(
    stuck: Iterable[tuple[Host, str]], restarts: Restarts, *, in_turn: bool
) -> tuple[list[Host], Plan]:
    """Return the servers whose Docker can restart, and a plan that names the obstacles on the others."""
    able, plan = [], Plan()
    for host, fault in stuck:
        if obstacle := restarts.docker_obstacle(host, in_turn=in_turn):
            plan.faults.append(f"{host.name}: {fault}; {obstacle}")
        else:
            able.append(host)
    return able, plan


def _names(servers: Iterable[Host]) -> str:
    return ", ".join(host.name for host in servers)


def _in_turn(stuck: Iterable[Host], restarts: Restarts) -> Iterator[str]:
    """Restart Docker on one server at a time.

    Members that are down come first, and together, because they may wait for each other.
    """
    waiting = list(stuck)
    while waiting:
        batch = [host for host in waiting if host.members and is_idle(host)] or waiting[:1]
        waiting = [host for host in waiting if host not in batch]
        restarted = yield from _restart(batch, restarts, in_turn=True)
        if restarted and not (yield from _await(restarted, restarts.is_back)):
            return


def _restart(
    servers: Iterable[Host], restarts: Restarts, *, in_turn: bool
) -> Generator[str, None, list[Host]]:
    """Restart Docker where that is safe, yield lines of progress, and return the restarted servers."""
    restarted = []
    for host in servers:
        yield f"{host.name}: restarting Docker if that is safe"
        if obstacle := restarts.restart_docker(host, in_turn=in_turn):
            yield f"{host.name}: not restarted; {obstacle}"
        else:
            restarted.append(host)
    return restarted


def _await(servers: Collection[Host], is_back: Callable[[Host], bool]) -> Generator[str, None, bool]:
    yield f"waiting for {_names(servers)}"
    if any(all(map(is_back, servers)) for _ in Patience(START_SECONDS).pauses()):
        return True
    yield f"not all are back after {START_SECONDS} s, so no other server restarts; see docs/runbooks/index.md"
    return False


def plan_revival(servers: Iterable[Host], restarts: Restarts) -> Plan:
    """Plan only as many restarts as a swarm without a leader needs. Raises SshError."""
    views = [(host, _view_of(host)) for host in servers]
    stopped = [host for host, view in views if needs_restart(view)]
    if any(view.is_manager for _, view in views):
        return Plan()
    running = sum(view.is_leaderless for _, view in views)
    total = max([running + len(stopped), *(len(view.managers) for _, view in views)])
    able, plan = _restartable([(host, _STOPPED) for host in stopped], restarts, in_turn=False)
    needed = max(1, total // 2 + 1 - running)
    if len(able) < needed:  # without a leader, no container would start again
        plan.faults += [
            f"{host.name}: {_STOPPED}, and too few can restart to elect a leader" for host in able
        ]
        return plan
    chosen = sorted(able, key=serves)[:needed]

    def revive() -> Iterator[str]:
        if (yield from _restart(chosen, restarts, in_turn=False)):
            yield from _await(able, lambda host: _view_of(host).is_manager and serves(host))

    plan.repairs.append(Repair(fault=f"{_names(chosen)}: {_STOPPED}", action=_RESTARTS, carry_out=revive))
    return plan


def _view_of(host: Host) -> LocalSwarm:
    with suppress(SshError), connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        if local := local_swarm(session):
            return local
    return LocalSwarm(state="unknown")
