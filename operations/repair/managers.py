"""Restarts Docker on swarm managers that cannot recover by themselves.

A manager stops when its disk is full. Docker then tries to rejoin it, which needs a leader. If most managers
have stopped there is none, even after a reboot.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress

from client.hosts import Host
from client.members import query
from components.host.engine import restart_script
from providers.patience import START_SECONDS, Patience
from providers.ssh import SshError, connect
from providers.swarm.docker_view import local_swarm

_SSH_SECONDS, _ELECTION_SECONDS = 10, 60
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
    try:
        stopped = [host for host in servers if any(text in _error_of(host) for text in _REJOIN_ERRORS)]
        for host in sorted(stopped, key=_serves):
            with connect(host.target(), deadline_seconds=_SSH_SECONDS) as session:
                obstacle = session.must(_OBSTACLE, doing="checking Docker").strip()
                yield f"{host.name}: its swarm manager has stopped; {obstacle or 'restarting Docker'}"
                if obstacle:
                    continue
                script = restart_script(host.name)
                session.must("bash -s", stdin=script, doing="restarting Docker", timeout_seconds=1800)
                views = (local_swarm(session) for _ in Patience(_ELECTION_SECONDS).pauses())
                has_leader = any(view and view.is_manager for view in views)
            if has_leader:
                yield "the swarm has a leader; waiting for its other managers and the members"
                for _ in Patience(START_SECONDS).pauses():
                    if not any(map(_error_of, stopped)) and _serves(host):
                        break
                return
    except SshError as error:
        yield str(error)


def _error_of(host: Host) -> str:
    with suppress(SshError), connect(host.target(), deadline_seconds=_SSH_SECONDS) as session:
        if local := local_swarm(session):
            return local.error
    return ""


def _serves(host: Host) -> bool:
    return all(query(host, service).serves for service in host.members.values())
