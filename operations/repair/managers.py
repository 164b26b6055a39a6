"""Restarts Docker on swarm managers that cannot recover by themselves.

A manager stops when its disk is full. Docker then tries to rejoin it, which needs a leader. If most managers
have stopped there is none, even after a reboot.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress

from client.hosts import Host
from client.members import SSH_SECONDS, query
from components.host.engine import restart_script
from providers.patience import START_SECONDS, Patience
from providers.ssh import SshError, connect
from providers.swarm.docker_view import LocalSwarm, local_swarm

#: Each failed attempt also keeps the Raft log locked, until the next garbage collection.
_REJOIN_ERRORS = ("failed to rejoin cluster", "file already locked")
#: Docker would not start on a full disk, and its restart stops containers that are not ours.
_OBSTACLE = """
[ "$(df -Pm "$(docker info -f '{{.DockerRootDir}}')" | awk 'END { print $4 }')" -gt 256 ] ||
  echo "free some disk space, and run up again"
[ "$(docker ps -q)" = "$(docker ps -q --filter label=com.docker.swarm.task)" ] ||
  echo "Docker has to restart, so stop your own containers there, and run up again"
"""


def revive_managers(servers: Iterable[Host]) -> Iterator[str]:
    """For a swarm without a leader: restart only as many as it needs. Yields lines of progress."""
    views = [(host, _view_of(host)) for host in servers]
    stopped = [host for host, view in views if any(text in view.error for text in _REJOIN_ERRORS)]
    if any(view.is_manager for _, view in views):
        return
    running = sum(view.is_leaderless for _, view in views)
    total = max([running + len(stopped), *(len(view.managers) for _, view in views)])
    able = []
    try:
        for host in stopped:
            obstacle = _run(host, _OBSTACLE).strip()
            yield f"{host.name}: its swarm manager has stopped" + (obstacle and f"; {obstacle}")
            able += [] if obstacle else [host]
        if 2 * (running + len(able)) <= total:
            return  # without a leader, no container would start again
        for host in sorted(able, key=_serves):
            yield f"{host.name}: restarting Docker"
            _run(host, restart_script(host.name))
            running += 1
            if 2 * running > total:
                yield "waiting for the swarm's managers and the members"
                for _ in Patience(START_SECONDS).pauses():
                    if all(_view_of(one).is_manager and _serves(one) for one in able):
                        return
                yield f"not all are back after {START_SECONDS} s; see docs/runbooks/index.md"
                return
    except SshError as error:
        yield str(error)


def _run(host: Host, script: str) -> str:
    with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        return session.must("bash -s", stdin=script, doing="reviving the swarm manager", timeout_seconds=1800)


def _view_of(host: Host) -> LocalSwarm:
    with suppress(SshError), connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        if local := local_swarm(session):
            return local
    return LocalSwarm(state="unknown")


def _serves(host: Host) -> bool:
    return all(query(host, service).serves for service in host.members.values())
