"""Declares the agents that copy and follow an outside server or stack (`database.replicateFrom`).

One runs beside each database member. Their code is in services/replication.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pulumi

from components.backup import FIGURES
from components.galera import Cluster
from components.galera.script_bundle import python_bundle
from components.galera.tls import trusted_by_own_clients
from components.infrastructure import Infrastructure, ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs
from galera_swarm.settings.binary_log import cluster_domain
from galera_swarm.settings.model.replication import ReplicationSource
from providers.replication import PROGRAM, ReplicationStarted, ReplicationStartedArgs, agent_name
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs

_SOURCES = Path(__file__).resolve().parents[1] / "galera_swarm" / "services" / "replication"
_CONTAINER_DIR = PROGRAM.rpartition("/")[0]
_MEMORY_MB = 512


@dataclass(frozen=True, kw_only=True)
class ReplicationArgs:
    """The replication agents' settings.

    hosts, members: the members' servers and names, in order. image: any with Python 3.11 and bash.

    authority: the CA certificate of the members. declared: the accounts of `database.users`, as `user@host`.
    domain: the GTID domain that the members are configured with. absent: permanently lost members.
    """

    source: ReplicationSource
    hosts: Sequence[ServiceHost]
    members: Sequence[str]
    image: pulumi.Input[str]
    root_password: pulumi.Input[str]
    authority: pulumi.Input[str] | None
    declared: Sequence[str]
    domain: int | None
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str]
    has_metrics: bool
    has_one_writer: bool
    absent: Sequence[str] = ()


class Replication(pulumi.ComponentResource):
    """The agents, and the wait until they have accepted the source."""

    def __init__(self, name: str, args: ReplicationArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:replication:Replication", name, None, opts)
        child = pulumi.ResourceOptions(parent=self)
        salt = RandomPassword(f"{name}-file-salt", RandomPasswordArgs(), child).result
        present = [name for name in args.members if name not in args.absent]
        config = pulumi.Output.all(args.root_password, args.authority).apply(
            lambda credentials: agent_config(
                args.source,
                *credentials,
                declared=args.declared,
                domain=args.domain,
                members=present,
                has_one_writer=args.has_one_writer,
            )
        )
        file_args = {
            "scripts": SwarmFileArgs(path=f"{_CONTAINER_DIR}.sh", content=agent_bundle(), mode=0o555),
            "config": SwarmFileArgs(path="/run/secrets/replication", content=config, mode=0o400, salt=salt),
        }
        files = [SwarmFile(f"{name}-{role}", spec, child) for role, spec in file_args.items()]
        agents = [self._agent(index, args, files) for index in range(len(args.hosts))]
        ReplicationStarted(
            f"{name}-started",
            ReplicationStartedArgs(
                ssh=[host.ssh for host in args.hosts],
                members=args.members,
                triggers=[agent.spec_digest for agent in agents],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=agents),
        )
        self.register_outputs({})

    def _agent(self, index: int, args: ReplicationArgs, files: Sequence[SwarmFile]) -> SwarmService:
        name, host = agent_name(args.members[index]), args.hosts[index]
        return SwarmService(
            name,
            SwarmServiceArgs(
                service_name=name,
                image=args.image,
                command=[f"{_CONTAINER_DIR}.sh", "serve"],
                env={"GALERA_MEMBER": args.members[index]},
                server=host.hostname,
                network_id=args.network_id,
                search_domains=args.search_domains,
                files=files,
                volumes=[FIGURES] if args.has_metrics else [],  # Where agents write their metrics.
                health=NO_HEALTH_CHECK,
                memory_mb=_MEMORY_MB,
                readiness=ReadinessCheck(managers=args.managers),
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(host.ready)),
        )


def agent_bundle() -> str:
    """Return the script with which the agents' containers start."""
    return python_bundle(_SOURCES, into=_CONTAINER_DIR)


def agent_config(
    source: ReplicationSource,
    root_password: str,
    authority: str | None,
    *,
    declared: Sequence[str],
    domain: int | None,
    members: Sequence[str] = (),
    has_one_writer: bool = False,
) -> str:
    """Return the text of the agents' secret (replication_agent/config.py)."""
    config: dict[str, Any] = {
        "member": {"password": root_password, "authority": authority or ""},
        "source": {
            "hosts": source.host,
            "port": source.port,
            "user": source.user,
            "password": source.password.get_secret_value(),
            "authority": source.trusted,
        },
        "databases": source.databases,
        "declared": declared,
        "domain": domain,
        "members": members,
        "has_one_writer": has_one_writer,
    }
    return json.dumps(config)


def declare_replication(
    infra: Infrastructure, galera: Cluster, accounts: pulumi.Resource
) -> Replication | None:
    """Declare the agents. They start after the declared databases and users, which they leave alone."""
    settings = infra.settings
    source = settings.database.replicate_from
    if source is None:
        return None
    args = ReplicationArgs(
        source=source,
        hosts=[infra.hosts[member.server.name] for member in settings.members],
        members=[member.name for member in settings.members],
        image=infra.pinned("backup-agent", settings.backup.agent_image),
        root_password=galera.root_password,
        authority=trusted_by_own_clients(infra),
        declared=[f"{user.name}@{user.host}" for user in settings.database.users],
        domain=cluster_domain(settings.my_cnf),
        managers=infra.managers,
        network_id=infra.network.network_id,
        search_domains=infra.search_domains,
        has_metrics=settings.monitoring.enabled,
        has_one_writer=settings.config.is_single_writer,
        absent=settings.database.absent,
    )
    agents = [
        {"member": member.name, "server": member.server.name, "service": agent_name(member.name)}
        for member in settings.members
    ]
    pulumi.export("replication", {"source": list(source.host), "port": source.port, "agents": agents})
    after = pulumi.ResourceOptions(depends_on=[galera, accounts])
    return Replication("replication", args, pulumi.ResourceOptions.merge(infra.on_swarm, after))
