"""Servers from the list `servers.existing`: surveyed before anything is touched, then claimed.

The survey logs in to each server and runs the read-only preflight checks. A claim is a file on the server
that names its stack, so that no other stack uses it. An entry is `pending` while its address or key is an
output of another resource.
"""

import asyncio
import functools
import hashlib
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

import pulumi
from pulumi_command import remote

from components.host.component import DIAL_ERROR_LIMIT, PER_DIAL_TIMEOUT
from components.machine import Fleet, Machine, Source
from components.preflight import Survey, Surveyed, report, survey_existing
from galera_swarm.settings import Settings
from galera_swarm.settings.model.existing import ExistingServer as Entry
from providers.existing import ExistingServer, ExistingServerArgs
from providers.ssh import Login, SshInputs
from providers.ssh.key_server import serve_keys
from providers.ssh.tunnel import local_port
from providers.topology import ServerIdentity, TopologyGuard


def existing_fleet(settings: Settings) -> Fleet:
    """Return the listed servers.

    Everything waits for their survey, which ends the run if it finds a problem.
    """
    listed = _Listed(settings)
    identities: list[ServerIdentity] = [
        # Changing the datacenter does not replace an existing server.
        {
            "name": name,
            "datacenter": "",
            "identity": listed.of(name, lambda server: server.server_id),
            "shape": {},
        }
        for name in listed.names
    ]
    return Fleet(
        identities=identities,
        sources=listed.sources,
        mtu=settings.network.mtu or listed.survey.apply(lambda found: found.mtu),
        newer_joiners=listed.survey.apply(lambda found: found.newer_joiners),
        hardware=listed.survey.apply(lambda found: found.hardware),
        joint_firewall=settings.host.firewall,
        lost=listed.survey.apply(lambda found: found.lost),
    )


class _Listed:
    """Runs the survey of `servers.existing` once, and offers each server's results as Pulumi outputs."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._entries = {server.name: server.existing for server in settings.servers if server.existing}
        self._pending = {name: pulumi.Output.all(**keys) for name, keys in settings.pending.items()}
        self._agents: set[str] = set()
        self.names = list(self._entries)
        self.survey: pulumi.Output[Survey] = pulumi.Output.from_input(self._surveyed())

    def of[T](self, name: str, read: Callable[[Surveyed], pulumi.Input[T]]) -> pulumi.Output[T]:
        """Return an output read from one server's survey; unknown in a preview until its address is known."""
        found = self.survey
        if name in self._pending:
            found = self._pending[name].apply(lambda _: self.survey)
        return found.apply(lambda known: read(known.servers[name]))

    def sources(self, _guard: TopologyGuard) -> list[Source]:
        ssh = {name: self._ssh(name) for name in self.names}
        return [Source(obtain=functools.partial(self._claim, name, ssh)) for name in self.names]

    async def _surveyed(self) -> Survey:
        entries = []
        for name, entry in self._entries.items():
            if name not in self._pending:
                entries.append(entry)
            elif await self._pending[name].is_known():
                resolved = await self._pending[name].future() or {}
                entries.append(Entry.model_validate(entry.model_dump(by_alias=True) | resolved))
        found = await asyncio.get_running_loop().run_in_executor(
            None, survey_existing, self._settings, entries
        )
        if found.problems:
            raise pulumi.RunError(report(self._settings.stack, found.problems))
        for warning in found.warnings:
            pulumi.log.warn(str(warning))
        return found

    def _ssh(self, name: str) -> SshInputs:
        entry = self._entries[name]
        ssh: SshInputs = {
            "host": self.of(name, lambda server: server.login.address),
            "port": entry.port,
            "user": entry.user,
            "hostKey": self.of(name, lambda server: server.login.host_key or ""),
            "privateKey": "",
            "keyFile": self.of(name, lambda server: server.login.key_file or ""),
            "tunnel": self.of(name, lambda server: server.login.as_inputs().get("tunnel")),
        }
        if entry.jump:
            ssh["jump"] = self.of(name, lambda server: server.login.as_inputs()["jump"])
        return ssh

    def _connection(self, login: Login) -> remote.ConnectionArgs:
        """Return the connection for pulumi-command. Its keys come from an SSH agent, not from the state."""

        def hop(of: Login) -> dict[str, Any]:
            return {
                "host": of.address,
                "port": of.port,
                "user": of.user,
                "host_key": of.host_key,
                "agent_socket_path": self._agent(of),
                "dial_error_limit": DIAL_ERROR_LIMIT,
                "per_dial_timeout": PER_DIAL_TIMEOUT,
            }

        if login.tunnel:
            port = local_port(
                login.tunnel_command(self._settings.root), f"{self._settings.first_name} {login}"
            )
            return remote.ConnectionArgs(**hop(replace(login, address="127.0.0.1", port=port)))
        proxy = remote.ProxyConnectionArgs(**hop(login.jump)) if login.jump else None
        return remote.ConnectionArgs(**hop(login), proxy=proxy)

    def _agent(self, login: Login) -> str:
        """Return the socket with the login's keys.

        It is relative to the project, where Pulumi starts plugins.
        """
        digest = hashlib.sha256(f"{self._settings.first_name} {login.key_file}".encode()).hexdigest()
        socket = f".pulumi-home/agents/{digest[:12]}"
        if socket not in self._agents and not pulumi.runtime.is_dry_run():
            serve_keys(login.target(self._settings.root), self._settings.root / socket)
            self._agents.add(socket)
        return socket

    def _claim(self, name: str, ssh: Mapping[str, SshInputs], opts: pulumi.ResourceOptions) -> Machine:
        """Declare the resource that claims a server, and return how to reach that server."""
        settings = self._settings
        peers = [self.of(other, lambda server: (server.server_id, server.private_ip)) for other in self.names]
        claimed = ExistingServer(
            name,
            ExistingServerArgs(
                name=name,
                stack=settings.first_name,
                ssh=ssh[name],
                server_id=self.of(name, lambda server: server.server_id),
                peers=pulumi.Output.all(*peers).apply(dict),
                others=[ssh[other] for other in self.names if other != name],
                mirrors=settings.host.registry_mirrors,
                record=self.of(name, lambda server: server.record),
            ),
            opts,
        )
        return Machine(
            server_id=claimed.id,
            number=claimed.id.apply(int),
            public_ip=self.of(name, lambda server: server.public_ip),
            private_ip=self.of(name, lambda server: server.private_ip),
            ssh=ssh[name],
            connection=self.of(name, lambda server: self._connection(server.login)),
            access=self.of(name, lambda server: server.login.as_output()),
            docker_host=self.of(name, lambda server: server.login.url),
            docker_options=lambda _alone: self.of(name, lambda server: server.login.openssh_options(None)),
            disks_gb=self.of(name, lambda server: [0, server.record["diskGb"] or 0]),
        )
