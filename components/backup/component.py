"""Database backups: an agent beside each member, and the restic repository (`store`) that they write to.

The agents agree among themselves which takes the next backup (services/backup), so no Pulumi run is needed.
They run in the database members' image; `BackupTools` copies restic and Python to a volume on each server.
An agent's argument is its role: `prover` runs restore tests, `room` watches the repository's free space,
`mirror` copies it to a second server, and `uploads` backs up WordPress's files. A member's agent takes the
roles `room` and `mirror` too. The `source` is another stack's repository, which is only read.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Literal

import pulumi

from components.backup.args import BackupArgs as BackupArgs
from components.backup.repository import Repository, directory_volume
from components.galera.ordered import volume_name
from components.galera.script_bundle import python_bundle
from components.infrastructure import ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs, Volume
from providers.backup import BackupTools, BackupToolsArgs
from providers.backup.password import RepositoryPassword, RepositoryPasswordArgs

_SCRIPTS = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "backup"
_INSIDE = "/opt/galera-swarm-backup"
_TOOLS = "backup-tools"
_DISK = "/opt/backup-store"
_MIRROR = "/opt/backup-mirror"
UPLOADS_AGENT, MIRROR_AGENT = "backup-uploads", "backup-mirror-agent"
#: Where agents write their metrics for Prometheus.
FIGURES = Volume(name="backup-figures", target="/run/backup-figures")


class Backup(pulumi.ComponentResource):
    """The backup agents and their repository."""

    password: pulumi.Output[str]
    """The repository's password, a secret."""
    services: list[SwarmService]
    """The agents, in the order of the members, and then the agent of the uploads."""

    def __init__(self, name: str, args: BackupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:backup:Backup", name, None, opts)
        self._name, self._args = name, args
        repository = self._repository = Repository(name, args, self)
        tools = self._installed = {
            host.hostname: self._tools(host)
            for host in {candidate.hostname: candidate for candidate in self._all_hosts()}.values()
        }
        # The running agents add the password, and may not reach a REST server once that has changed.
        accepted = self._password_step("add", [])
        before_serving = {server: [installed, accepted] for server, installed in tools.items()}
        files = [
            *args.files,
            self._scripts(),
            *repository.store_files(before_serving),
            *repository.source_files(before_serving),
        ]
        # With a former directory still served, an agent would take that repository for the new one.
        self._before_agents = [accepted, *args.database, *repository.rest_servers]
        if args.authority is not None:
            files.append(repository.secret_file("authority", args.authority))
        self.services = [
            self._agent(index, files, tools[host.hostname]) for index, host in enumerate(args.hosts)
        ]
        self._directory_agents(files)
        if args.uploads:
            host, volume = args.uploads[0], Volume(name=args.uploads[1], target="/uploads")
            self.services.append(self._volume_agent(UPLOADS_AGENT, "uploads", host, [volume], files))
        # A password is published only once it opens the repository, even by a run with --target.
        valid = self._password_step("retire", self.services, args.former).password
        self.password = pulumi.Output.secret(
            pulumi.Output.all(valid, args.former, repository.password).apply(
                lambda passwords: next(filter(None, passwords), "")
            )
        )
        self.register_outputs({})

    def _directory_agents(self, files: Sequence[SwarmFile]) -> None:
        """Declare agents for the repository's directory and its mirror, where no member's agent runs."""
        args, served = self._args, {host.hostname for host in self._args.hosts}
        if args.has_directory and args.store_host.hostname not in served:
            # Without an agent, nothing would watch that disk. A full repository cannot even be pruned.
            self._volume_agent(
                "backup-disk", "room", args.store_host, self._directories(args.store_host), files
            )
        if args.mirror_host and args.mirror_host.hostname not in served:
            volumes = [*self._directories(args.mirror_host), *([FIGURES] if args.figures else [])]
            self._volume_agent(MIRROR_AGENT, "mirror", args.mirror_host, volumes, files)

    def _directories(self, host: ServiceHost) -> list[Volume]:
        """Return the volume of the repository or of its mirror, if this server has either."""
        args = self._args
        holders = {_DISK: args.store_host if args.has_directory else None, _MIRROR: args.mirror_host}
        return [
            directory_volume(args.store, target)
            for target, holder in holders.items()
            if holder and holder.hostname == host.hostname
        ]

    def _password_step(
        self,
        step: Literal["add", "retire"],
        after: Sequence[pulumi.Resource],
        former: pulumi.Input[str | None] = None,
    ) -> RepositoryPassword:
        """Declare one step of a password change: `add` before the agents restart with it, `retire` after."""
        repository, ssh = self._repository, [host.ssh for host in self._args.hosts]
        args = RepositoryPasswordArgs(
            ssh=ssh, step=step, password=repository.password, place=repository.place(), former=former
        )
        options = pulumi.ResourceOptions(parent=self, depends_on=list(after))
        return RepositoryPassword(f"{self._name}-{step}-password", args, options)

    def _all_hosts(self) -> list[ServiceHost]:
        args = self._args
        return [
            *args.hosts,
            *filter(
                None, (args.store_host if args.has_directory else None, args.mirror_host, args.source_host)
            ),
            *(args.uploads[:1] if args.uploads else ()),
        ]

    def _tools(self, host: ServiceHost) -> BackupTools:
        source, source_host = self._args.source, self._args.source_host
        return BackupTools(
            f"{self._name}-tools-{host.hostname}",
            BackupToolsArgs(
                ssh=host.ssh,
                server_id=host.server_id,
                image=self._args.tool_image,
                python_image=self._args.agent_image,
                volume=_TOOLS,
                directory=self._args.store.path if self._directories(host) else "",
                source=source.path
                if source and source_host and source_host.hostname == host.hostname
                else None,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(host.ready)),
        )

    def _scripts(self) -> SwarmFile:
        content = python_bundle(_SCRIPTS, into=_INSIDE, start="agent")
        return SwarmFile(
            f"{self._name}-scripts",
            SwarmFileArgs(path=f"{_INSIDE}.sh", content=content, mode=0o555),
            pulumi.ResourceOptions(parent=self),
        )

    def _agent(self, index: int, files: Sequence[SwarmFile], tools: BackupTools) -> SwarmService:
        """Declare a member's backup agent and the service that runs its restore tests."""
        args, host = self._args, self._args.hosts[index]
        name, restore_test = agent_name(host.number), f"backup-proof-{host.number}"
        options = pulumi.ResourceOptions(parent=self, depends_on=[*host.ready, tools, *self._before_agents])
        SwarmService(restore_test, self._beside_member(index, restore_test, files, "prover"), options)
        plain = self._beside_member(index, name, files)
        agent = replace(
            plain,
            env={
                **plain.env,
                **self._policy(),
                "BACKUP_VERIFY": args.verify,
                **({"BACKUP_UPLOADS": "yes"} if args.uploads else {}),
            },
            volumes=[*plain.volumes, *self._directories(host), *([FIGURES] if args.figures else [])],
        )
        return SwarmService(name, agent, options)

    def _policy(self) -> dict[str, str]:
        keep = self._args.keep
        return {
            "BACKUP_SCHEDULE": self._args.schedule,
            "BACKUP_KEEP": f"{keep.last}.{keep.daily}.{keep.weekly}.{keep.monthly}",
        }

    def _volume_agent(
        self, name: str, role: str, host: ServiceHost, volumes: Sequence[Volume], files: Sequence[SwarmFile]
    ) -> SwarmService:
        """Declare an agent that watches another volume than a member's, on any server."""
        plain = self._beside_member(0, name, files, role)
        own = (
            {"GALERA_MEMBER": host.hostname} if role == "room" else {"GALERA_MEMBER": name, **self._policy()}
        )
        spec = replace(
            plain,
            env={**plain.env, **own, "BACKUP_MEMBER_HOST": self._args.members[0]},
            server=host.hostname,
            volumes=[Volume(name=_TOOLS, target="/opt/restic"), *volumes],
        )
        after = [*host.ready, self._installed[host.hostname], *self._before_agents]
        return SwarmService(name, spec, pulumi.ResourceOptions(parent=self, depends_on=after))

    def _beside_member(
        self, index: int, name: str, files: Sequence[SwarmFile], *arguments: str
    ) -> SwarmServiceArgs:
        """Return the spec of a container with a member's image, files and volume, and the repository."""
        args, source = self._args, self._args.source
        optional = {
            "BACKUP_MIRROR": args.mirror_host and f"{args.mirror_host.hostname}:{args.store.path}",
            "BACKUP_S3_REGION": args.store.region,
            "BACKUP_SOURCE_S3_REGION": source and source.region,
            "BACKUP_SOURCE_CLUSTER": source and source.cluster_name,
        }
        return SwarmServiceArgs(
            service_name=name,
            image=args.image,
            command=[f"{_INSIDE}.sh", *arguments],
            hostname=name,
            env={
                "GALERA_CLUSTER_NAME": args.cluster_name,
                "GALERA_MEMBER": args.members[index],
                "GALERA_PEERS": f"{args.cluster_name}-members",
                "BACKUP_MEMORY_MB": str(args.memory_mb),
                **{name: value for name, value in optional.items() if isinstance(value, str)},
            },
            server=args.hosts[index].hostname,
            network_id=args.network_id,
            search_domains=args.search_domains,
            files=files,
            volumes=[
                Volume(name=volume_name(args.cluster_name), target="/var/lib/mysql"),
                Volume(name=_TOOLS, target="/opt/restic"),
            ],
            remounts=True,
            health=NO_HEALTH_CHECK,
            memory_mb=args.memory_mb,
            stop_grace="1m",
            readiness=ReadinessCheck(managers=args.managers),
        )


def agent_name(number: int) -> str:
    """Return the name of the agent beside a member, and of its service: `backup-1` is beside `galera-1`."""
    return f"backup-{number}"
