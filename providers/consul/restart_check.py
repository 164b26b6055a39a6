"""Lets a Consul server restart only if the other servers form a majority without it.

The base class calls `unfit` and `voters` during `up`, before the server's swarm service changes.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi

from providers.arguments import inputs_of
from providers.consul.api import Api
from providers.consul.errors import ConsulError, NoAnswerError
from providers.consul.voters import voters
from providers.pki import mistimed_of
from providers.restart_check import SERVER_SECONDS, RestartCheck, RestartCheckProvider, Voters
from providers.ssh import SshError, SshInputs, Target, connect
from providers.stateless import whole


@dataclass(frozen=True, kw_only=True)
class ServerRestartCheckArgs:
    """The Consul server that is about to restart.

    ssh: the agent's server. member: its name in Consul. servers: the names of all declared voters.

    certificate: the agent's, in PEM. token: the management token, a secret. triggers: what restarts it.
    """

    ssh: SshInputs
    member: str
    certificate: pulumi.Input[str]
    servers: Sequence[str]
    http_port: int
    token: pulumi.Input[str]
    triggers: Sequence[pulumi.Input[str]]


class ServerRestartCheckProvider(RestartCheckProvider):
    """Queries the leader's autopilot through the agent that is about to restart."""

    INPUTS: ClassVar = inputs_of(ServerRestartCheckArgs)
    ERROR: ClassVar = ConsulError

    def unfit(self, props: Mapping[str, Any]) -> str:
        """Check that the agent's certificate is valid by its server's clock, or its TLS would fail."""
        return mistimed_of(str(props["member"]), str(props["certificate"]), props["ssh"])

    def voters(self, props: Mapping[str, Any]) -> Voters | None:
        """Return the voters; None if the agent does not answer, knows no leader, or has no ACLs yet.

        Autopilot eventually drops a lost server from its list, so unlisted servers count as missing.
        """
        try:
            with connect(Target.from_inputs(props["ssh"]), deadline_seconds=SERVER_SECONDS) as server:
                api = Api(server, whole(props, "http_port"), str(props["token"]))
                seen = voters(api) if api.leader() else None
        except SshError, NoAnswerError:
            return None
        if not seen:
            return None
        health = {voter.name: voter.is_healthy for voter in seen if voter.votes}
        return Voters(health=health, missing=[name for name in props["servers"] if name not in health])


class ServerRestartCheck(RestartCheck[ServerRestartCheckArgs], module="consul", name="ServerLeeway"):
    """The check that a Consul server's service waits for before it changes."""

    PROVIDER = ServerRestartCheckProvider
    SECRET_INPUTS = ("token",)
