"""Declares the service that checks that writes commit and that all database members hold the same data.

The agent's code is in services/checks. Every MariaDB stack has it.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import pulumi

from components.galera import Cluster
from components.galera.script_bundle import python_bundle
from components.galera.tls import own_accounts_need_tls, trusted_by_own_clients
from components.infrastructure import Infrastructure
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs
from providers.galera import DatabaseUser, DatabaseUserArgs
from providers.galera.user_provider import AGENT_USER
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs

NAME = "cluster-checks"
CONFIG, PROGRAM = "/run/secrets/checks", "/opt/checks.sh"
_MEMORY_MB = 512


@dataclass(frozen=True, kw_only=True)
class ClusterChecksArgs:
    """The settings of the checks' agent.

    members: the DNS name that resolves to every member. image: any with Python 3.11 and bash.
    authority: the CA certificate that verifies the members. addresses: see `_client_addresses`.
    """

    members: str
    image: pulumi.Input[str]
    root_password: pulumi.Input[str]
    authority: pulumi.Input[str] | None
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str]
    addresses: pulumi.Input[str] = ""


class ClusterChecks(pulumi.ComponentResource):
    """One container on any server. It keeps its progress in the database, so the swarm may move it."""

    def __init__(
        self, name: str, args: ClusterChecksArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:galera:ClusterChecks", name, None, opts)
        child = pulumi.ResourceOptions(parent=self)
        salt = RandomPassword(f"{name}-file-salt", RandomPasswordArgs(), child).result
        login = pulumi.Output.all(args.root_password, args.authority).apply(
            lambda known: agent_config(args.members, *known)
        )
        files = {
            "scripts": SwarmFileArgs(path=PROGRAM, content=agent_bundle(), mode=0o555),
            "config": SwarmFileArgs(path=CONFIG, content=login, mode=0o400, salt=salt),
        }
        SwarmService(
            name,
            SwarmServiceArgs(
                service_name=name,
                image=args.image,
                command=[PROGRAM],
                env={"CHECKS_ADDRESSES": args.addresses, "CHECKS_NODE": "{{.Node.ID}}"},
                network_id=args.network_id,
                search_domains=args.search_domains,
                files=[SwarmFile(f"{name}-{role}", file, child) for role, file in files.items()],
                health=NO_HEALTH_CHECK,
                memory_mb=_MEMORY_MB,
                readiness=ReadinessCheck(managers=args.managers),
            ),
            child,
        )
        self.register_outputs({"declaredUsers": {f"{AGENT_USER}@%": []}})


def agent_bundle() -> str:
    """Return the script with which the container starts."""
    return python_bundle(
        Path(__file__).resolve().parents[1] / "galera_swarm" / "services" / "checks", into="/opt/checks"
    )


def agent_config(members: str, root_password: str, authority: str | None) -> str:
    """Return the text of the agent's secret (`Login` in checks_agent/sql.py)."""
    return json.dumps({"name": members, "password": root_password, "authority": authority or ""})


def _client_addresses(infra: Infrastructure) -> pulumi.Output[str]:
    """Return the addresses that clients use, for the agent to probe, as words of HOST:PORT,SERVER,NODE_ID.

    They are the load balancers' and the virtual IP, which has no server, or else the members' own.
    """
    balancer, hosts = infra.settings.load_balancer, infra.hosts
    ports = [port for role, port in balancer.ports.items() if role != "stats" and balancer.enabled]
    ports += infra.settings.config.writer_ports
    found = [(host, port) for host in hosts.values() for port in ports]
    found = found or [(hosts[member.server.name], member.port) for member in infra.settings.members]
    return pulumi.Output.concat(
        *(
            pulumi.Output.concat(at.private_ip, f":{port},{at.hostname},", at.node_id, " ")
            for at, port in found
        ),
        *(f"{balancer.address}:{port},, " for port in ports if balancer.address),
    ).apply(str.strip)


def _agents_account(infra: Infrastructure, galera: Cluster) -> DatabaseUser:
    """Declare the database account of the checks, backup and replication agents.

    It keeps the old password while the members restart.
    """
    port = infra.settings.member_port
    args = DatabaseUserArgs(
        members=[
            infra.hosts[member.server.name].ssh for member in infra.settings.members if member.port == port
        ],
        port=port,
        root_password=galera.root_password,
        user=AGENT_USER,
        password=galera.root_password,
        require_tls=own_accounts_need_tls(infra),
        grants=[{"on": "*.*", "privileges": ["ALL PRIVILEGES", "GRANT OPTION"]}],
    )
    return DatabaseUser(
        "agent-account", args, pulumi.ResourceOptions(depends_on=[galera], deleted_with=galera)
    )


def declare_cluster_checks(infra: Infrastructure, galera: Cluster) -> ClusterChecks | None:
    """Declare the checks agent. MariaDB only, since its SQL is specific to that."""
    settings = infra.settings
    if settings.database.flavor != "mariadb":
        return None
    args = ClusterChecksArgs(
        members=f"{settings.database.cluster_name}-members",
        image=infra.pinned("backup-agent", settings.backup.agent_image),
        root_password=galera.root_password,
        authority=trusted_by_own_clients(infra),
        managers=infra.managers,
        network_id=infra.network.network_id,
        search_domains=infra.search_domains,
        addresses=_client_addresses(infra) if settings.monitoring.enabled else "",
    )
    pulumi.export("checks", {"service": NAME})
    after = pulumi.ResourceOptions(depends_on=[galera, _agents_account(infra, galera)])
    return ClusterChecks(NAME, args, pulumi.ResourceOptions.merge(infra.on_swarm, after))
