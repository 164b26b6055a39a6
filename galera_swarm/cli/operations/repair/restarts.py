"""Keeps the repairs of `up` from restarting a service or Docker when that would cost data or a quorum."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from components.host.engine import restart_script
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.members import SSH_SECONDS, query
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.last_copy import volatile_data
from galera_swarm.settings.last_copy import Kind, Volatile, judge_restart
from providers.consul.agent_provider import ROLE_LABEL
from providers.restart_check import Voters, is_forced
from providers.ssh import SshError, connect
from providers.swarm.docker_view import SERVER_LABEL

#: Docker would not start on a full disk, and its restart stops containers that are not ours.
_OBSTACLE = """
[ "$(df -Pm "$(docker info -f '{{.DockerRootDir}}')" | awk 'END { print $4 }')" -gt 256 ] ||
  echo "free some disk space, and run up again"
[ "$(docker ps -q)" = "$(docker ps -q --filter label=com.docker.swarm.task)" ] ||
  echo "Docker has to restart, so stop your own containers there, and run up again"
"""
#: The services that have a running container there whose health check, if any, has succeeded.
_READY = """
timeout 20 docker ps --filter health=healthy --filter health=none \
  --format '{{.Label "com.docker.swarm.service.name"}}'
"""
#: For each quorum, the label of its voters' services.
_VOTERS = {"etcd": ("galera-swarm.etcd", "etcd"), "Consul": (ROLE_LABEL, "server")}


@dataclass
class Restarts:
    """Decides whether a restart is safe, and restarts Docker.

    services: the swarm's, from `docker service inspect`; empty without a leader.
    """

    stack: DeployedStack
    outputs: Outputs
    services: Mapping[str, Any]
    _stopped: dict[str, set[str]] = field(default_factory=dict, init=False)

    @cached_property
    def _data(self) -> list[Volatile]:
        return volatile_data(self.stack, self.outputs)

    def service_obstacle(self, service: str) -> str:
        """Return why Pulumi must not restart a service, one container at a time; empty if it may."""
        nodes = self.outputs.get("aerospike", {}).get("nodes", ())
        places = [("aerospike", node["server"]) for node in nodes if node["node"] == service]
        servers = hosts(self.outputs).values()
        places += [("database", host.name) for host in servers if service in host.members.values()]
        for kind, server in places:
            if refusal := judge_restart([data for data in self._data if data.kind == kind], [server]).refusal:
                return f"its restart {refusal}"
        return ""

    def docker_obstacle(self, host: Host, *, in_turn: bool) -> str:
        """Return why Docker must not restart there, with the fix; empty if it may. Raises SshError.

        in_turn: a running member restarts only while all are Synced. Aerospike's health is never awaited.
        """
        held = [data for data in self._data if data.kind != "database" or not is_idle(host)]
        unchecked: list[Kind] = ["aerospike"] if in_turn else ["aerospike", "database"]
        if refusal := judge_restart(held, [host.name], unchecked=unchecked).refusal:
            return f"a restart of Docker {refusal}"
        return "; ".join(_run(host, _OBSTACLE).strip().splitlines())

    def restart_docker(self, host: Host, *, in_turn: bool) -> str:
        """Check again, since the plan may be old, and restart Docker or return why not. Raises SshError."""
        if obstacle := self.docker_obstacle(host, in_turn=in_turn):
            return obstacle
        if in_turn and not is_idle(host) and not all(map(serves, hosts(self.outputs).values())):
            return "run up again when all members are Synced"
        if obstacle := self._quorum_obstacle(host):
            return obstacle
        self._stopped[host.name] = {*_run(host, _READY).split()} & self._pinned_to(host)
        _run(host, restart_script(host.name))
        return ""

    def is_back(self, host: Host) -> bool:
        """Return whether its members are Synced, and its load balancer, voters and agents run as before."""
        with suppress(SshError):
            return serves(host) and self._stopped[host.name] <= {*_run(host, _READY).split()}
        return False

    def _quorum_obstacle(self, host: Host) -> str:
        """Return why etcd or Consul cannot spare the server's voter; empty also if the database is down."""
        servers = hosts(self.outputs).values()
        for quorum, label in _VOTERS.items():
            voters = {
                service: server
                for server in servers
                for service in self._pinned_to(server)
                if label in (self.services[service]["Spec"].get("Labels") or {}).items()
            }
            own = voters.keys() & self._pinned_to(host)
            if not own or is_forced():
                continue
            health = {name: _runs(server, name) for name, server in voters.items()}
            down = Voters(health=health).blocking(*own)
            if down and any(server.members and serves(server) for server in servers):
                return f"{quorum} would lose its quorum; bring back {', '.join(down)}, and run up again"
        return ""

    def _pinned_to(self, host: Host) -> set[str]:
        """Return the services that are pinned to a server. The swarm may start other services elsewhere."""
        pinned = f"node.labels.{SERVER_LABEL}=={host.name}"
        return {
            name
            for name, service in self.services.items()
            if pinned in ((service["Spec"]["TaskTemplate"].get("Placement") or {}).get("Constraints") or ())
        }


def _run(host: Host, script: str) -> str:
    with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
        return session.must("bash -s", stdin=script, doing="restarting Docker", timeout_seconds=1800)


def _runs(host: Host, service: str) -> bool:
    with suppress(SshError):
        return service in _run(host, _READY).split()
    return False


def is_idle(host: Host) -> bool:
    """Return whether no database server runs there."""
    return all(query(host, service).state in ("not running", "parked") for service in host.members.values())


def serves(host: Host) -> bool:
    """Return whether all its members accept queries."""
    return all(query(host, service).serves for service in host.members.values())
