"""Holds a restart of Docker for new settings back until etcd, Consul and Aerospike can spare the server.

The members' readiness checks order these restarts, and know nothing of the other services. So each server's
turn begins with the questions that those services ask before one of their own containers restarts.
"""

import asyncio
import functools
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any

import pulumi

from components.data_guard import restarting_docker
from galera_swarm.settings import Server, Settings
from galera_swarm.settings.stored import State
from providers.aerospike.restart_check import NodeCopiesProvider, expected_nodes
from providers.consul.errors import ConsulError
from providers.consul.restart_check import ServerRestartCheckProvider
from providers.etcd.errors import EtcdError
from providers.etcd.restart_check import EtcdRestartCheckProvider
from providers.patience import START_SECONDS, NotYet, Patience
from providers.restart_check import RESTART_ANYWAY, RESTART_VARIABLE, is_forced
from providers.ssh import SshInputs

_QUORUMS = {"etcd": EtcdRestartCheckProvider, "Consul": ServerRestartCheckProvider}


@dataclass(frozen=True, kw_only=True)
class DockerRestart:
    """The restart of Docker on one server.

    checks: for each clustered service that runs there, the inputs of its restart check, except `ssh`.
    seconds: how long the other servers' containers may take to return without making progress.
    """

    server: str
    checks: Mapping[str, Mapping[str, Any]]
    seconds: float

    def await_others(self, ssh: Mapping[str, Any]) -> None:
        """Wait until the restart costs no quorum and no last copy. Raises RunError."""

        def poll() -> str | NotYet:
            return NotYet(obstacle) if (obstacle := self._obstacle(ssh)) else ""

        if obstacle := Patience(self.seconds).until(
            poll,
            who=self.server,
            gives_up=str,
            passing=(EtcdError, ConsulError),
            describe=lambda reason: f"waiting to restart Docker: {reason}",
            by_reason=True,
        ):
            message = (
                f"Docker on {self.server} is not restarted for its new settings: {obstacle}. Bring the others"
                " back (see `docker service ps` on a manager) and run this again, or revert the settings"
                f" until then, or accept the risk with {RESTART_VARIABLE}={RESTART_ANYWAY} in the environment"
            )
            raise pulumi.RunError(message)

    def _obstacle(self, ssh: Mapping[str, Any]) -> str:
        for service, check in self.checks.items():
            props = {**check, "ssh": ssh}
            if service in _QUORUMS:
                voters = _QUORUMS[service]().voters(props)
                if voters and (down := voters.blocking(check["member"])):
                    return f"{service} would lose its quorum without {', '.join(down)}"
            elif danger := NodeCopiesProvider().danger(props):
                return f"{check['service']} may hold the last copy of its records, since {danger}"
        return ""


def restart_guard(settings: Settings, server: Server) -> Callable[[SshInputs], Awaitable[None]] | None:
    """Return what to await before Docker restarts there; None unless it restarts under such a service."""
    if not restarting_docker(settings, [server]) or not (checks := _checks(settings, server)):
        return None
    seconds = settings.aerospike.timeout_seconds if "Aerospike" in checks else 0
    restart = DockerRestart(server=server.name, checks=checks, seconds=max(seconds, START_SECONDS))
    return functools.partial(_guard, restart)


async def _guard(restart: DockerRestart, ssh: SshInputs) -> None:
    if pulumi.runtime.is_dry_run() or is_forced():
        return
    if login := await pulumi.Output.from_input(ssh).future():  # unknown if a targeted run skips the server
        await asyncio.to_thread(restart.await_others, login)


def _checks(settings: Settings, server: Server) -> dict[str, Mapping[str, Any]]:
    """Return the checks of the enabled services, as they are at the time of the restarts.

    etcd has changed by then, and Consul and Aerospike are still as deployed.
    """
    state, place = State(settings.deployed), settings.servers.index(server) + 1
    checks: dict[str, Mapping[str, Any]] = {}
    if settings.etcd.enabled and place <= max(settings.etcd.members, len(state.all(":EtcdMember"))):
        checks["etcd"] = {"member": f"etcd-{place}"}
    consul = state.all(":WorkingConsul").get("consul-working")
    if settings.consul.enabled and consul and server.name in consul["server_names"]:
        api = {"http_port": consul["http_port"], "token": consul["token"]}
        checks["Consul"] = {"member": server.name, "servers": consul["server_names"], **api}
    nodes, node = state.all(":JoinedNode"), f"{settings.aerospike.cluster_name}-{place}"
    if settings.aerospike.enabled and (joined := nodes.get(f"{node}-joined")):
        size = expected_nodes(deployed=len(nodes), wanted=settings.aerospike.replicas)
        checks["Aerospike"] = {"service": node, "port": joined["port"], "size": size}
    return checks
