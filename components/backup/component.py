"""Database backups: an agent beside each member, and the restic repository (`store`) that they write to.

The agents agree among themselves which takes the next backup (services/backup), so no Pulumi run is needed.
"""

import base64
import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

import pulumi

from components.galera.ordered import volume_name
from components.galera.script_bundle import agents_shared_code, bundle
from components.infrastructure import ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs, Volume
from providers.backup import BackupTools, BackupToolsArgs
from providers.backup.password import RepositoryPassword, RepositoryPasswordArgs
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs
from settings.model.backup import BackupKeep, BackupSource, BackupStore

_SCRIPTS = Path(__file__).resolve().parents[2] / "services" / "backup"
_INSIDE = "/opt/galera-swarm-backup"
_TOOLS = "backup-tools"
_DISK = "/opt/backup-store"
_STORE = "backup-store"
_SOURCE = "backup-source"
_STORE_PORT = 8000
_ACCOUNT = "backup"
UPLOADS_AGENT = "backup-uploads"
#: Where agents write their metrics for Prometheus.
FIGURES = Volume(name="backup-figures", target="/run/backup-figures")


@dataclass(frozen=True, kw_only=True)
class BackupArgs:
    """The backups' configuration and placement.

    hosts, members: the members' servers and names, in order. files: the members' configs and secrets.

    image: the members'. tool_image: restic. agent_image: Python. store_image: restic's REST server.
    store_host: the server of a directory repository. schedule, verify: lists of numbers (settings/cron.py).
    password: the repository's configured password; former: the one last deployed. Without either, one is
    generated. figures: whether to write metrics.
    authority: the CA certificate with which the agents verify the members.
    source: another stack's repository, to restore from. source_host: its server, if it is a directory.
    database: what the agents wait for, but their tools, files and repository do not need.
    uploads: the server and the name of WordPress's uploads volume.
    """

    cluster_name: str
    hosts: Sequence[ServiceHost]
    members: Sequence[str]
    files: Sequence[SwarmFile]
    image: pulumi.Input[str]
    tool_image: pulumi.Input[str]
    agent_image: pulumi.Input[str]
    store_image: pulumi.Input[str]
    store: BackupStore
    store_host: ServiceHost
    managers: Sequence[SshInputs]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str]
    schedule: str
    verify: str
    keep: BackupKeep
    memory_mb: int
    password: str | None = None
    former: pulumi.Input[str | None] = None
    figures: bool = False
    authority: pulumi.Input[str] | None = None
    source: BackupSource | None = None
    source_host: ServiceHost | None = None
    database: Sequence[pulumi.Resource] = ()
    uploads: tuple[ServiceHost, str] | None = None


class Backup(pulumi.ComponentResource):
    """The backup agents and their repository."""

    password: pulumi.Output[str]
    """The repository's password, a secret."""
    services: list[SwarmService]
    """The agents, in the order of the members, and then the agent of the uploads."""

    def __init__(self, name: str, args: BackupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:backup:Backup", name, None, opts)
        self._name, self._args = name, args
        self._child = pulumi.ResourceOptions(parent=self)
        self.password = pulumi.Output.secret(
            pulumi.Output.all(args.former, self._secret("password")).apply(lambda two: two[0] or two[1])
            if args.password is None
            else args.password
        )
        self._salt = self._secret("file-salt")
        self._before_agents = list(args.database)
        tools = self._installed = {
            host.hostname: self._tools(host)
            for host in {candidate.hostname: candidate for candidate in self._all_hosts()}.values()
        }
        files = [*args.files, self._scripts(), *self._store(tools), *self._source(tools)]
        # With a former directory still served, an agent would take that repository for the new one.
        self._accepted = self._password_step("add", self._before_agents)
        if args.authority is not None:
            files.append(self._secret_file("authority", args.authority))
        self.services = [
            self._agent(index, files, tools[host.hostname]) for index, host in enumerate(args.hosts)
        ]
        if self._has_directory and args.store_host.hostname not in {host.hostname for host in args.hosts}:
            # Without an agent, nothing would watch that disk. A full repository cannot even be pruned.
            self._apart("backup-disk", "room", args.store_host, _directory(args.store, _DISK), files)
        if args.uploads:
            host, volume = args.uploads[0], Volume(name=args.uploads[1], target="/uploads")
            self.services.append(self._apart(UPLOADS_AGENT, "uploads", host, volume, files))
        # A password is published only once it opens the repository, even by a run with --target.
        valid = self._password_step("retire", self.services, args.former).password
        self.password = pulumi.Output.secret(
            pulumi.Output.all(valid, args.former, self.password).apply(
                lambda its: next(filter(None, its), "")
            )
        )
        self.register_outputs({})

    def _password_step(
        self,
        step: Literal["add", "retire"],
        after: Sequence[pulumi.Resource],
        former: pulumi.Input[str | None] = None,
    ) -> RepositoryPassword:
        ssh = [host.ssh for host in self._args.hosts]
        args = RepositoryPasswordArgs(
            ssh=ssh, step=step, password=self.password, place=self._place(), former=former
        )
        options = pulumi.ResourceOptions(parent=self, depends_on=list(after))
        return RepositoryPassword(f"{self._name}-{step}-password", args, options)

    def _all_hosts(self) -> list[ServiceHost]:
        args = self._args
        return [
            *args.hosts,
            *filter(None, (args.store_host if self._has_directory else None, args.source_host)),
            *(args.uploads[:1] if args.uploads else ()),
        ]

    @property
    def _has_directory(self) -> bool:
        return self._args.store.kind == "directory"

    def _secret(self, role: str) -> pulumi.Output[str]:
        return RandomPassword(f"{self._name}-{role}", RandomPasswordArgs(), self._child).result

    def _tools(self, host: ServiceHost) -> BackupTools:
        is_store = self._has_directory and host.hostname == self._args.store_host.hostname
        source, source_host = self._args.source, self._args.source_host
        return BackupTools(
            f"{self._name}-tools-{host.hostname}",
            BackupToolsArgs(
                ssh=host.ssh,
                server_id=host.server_id,
                image=self._args.tool_image,
                python_image=self._args.agent_image,
                volume=_TOOLS,
                directory=self._args.store.path if is_store else "",
                source=source.path
                if source and source_host and source_host.hostname == host.hostname
                else None,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(host.ready)),
        )

    def _scripts(self) -> SwarmFile:
        paths = [*filter(Path.is_file, _SCRIPTS.iterdir()), *_SCRIPTS.glob("backup_agent/*.py")]
        texts = {path.relative_to(_SCRIPTS).as_posix(): path.read_text("utf-8") for path in paths}
        content = bundle(texts | agents_shared_code(), into=_INSIDE, start="agent")
        return SwarmFile(
            f"{self._name}-scripts",
            SwarmFileArgs(path=f"{_INSIDE}.sh", content=content, mode=0o555),
            self._child,
        )

    def _secret_file(self, role: str, content: pulumi.Input[str], *, mode: int = 0o400) -> SwarmFile:
        path = f"/run/secrets/backup_{role}"
        return SwarmFile(
            f"{self._name}-{role.replace('_', '-')}",
            SwarmFileArgs(path=path, content=content, mode=mode, salt=self._salt),
            self._child,
        )

    def _store(self, tools: Mapping[str, BackupTools]) -> list[SwarmFile]:
        """Return the agents' secrets for the repository: its location, password and access credentials."""
        # The timeline ID (`line`) changes whenever backups are enabled, since the writes in between were not
        # archived.
        files = [
            *(self._secret_file("password", self.password), self._secret_file("line", self._salt)),
            self._secret_file("place", self._place()),
        ]
        if not self._has_directory:
            return [*files, *self._s3_files(self._args.store)]
        host = self._args.store_host.hostname
        return [*files, self._rest_server(_STORE, host, _directory(self._args.store, "/data"), tools[host])]

    def _source(self, tools: Mapping[str, BackupTools]) -> list[SwarmFile]:
        """Return the secrets that `_store` does, for the read-only repository to restore from."""
        source, host = self._args.source, self._args.source_host
        if source is None or source.password is None:
            return []
        files = [
            self._secret_file("source_password", pulumi.Output.secret(source.password.get_secret_value()))
        ]
        if host is None:
            return [*files, *self._s3_files(source, "source_")]
        volume = _directory(source, "/data", read_only=True)
        return [*files, self._rest_server(_SOURCE, host.hostname, volume, tools[host.hostname], "source_")]

    def _place(self) -> pulumi.Output[str]:
        """Return a text that identifies the repository across runs: for a directory the server's ID, then a
        readable location.
        """
        store, host = self._args.store, self._args.store_host
        if self._has_directory:
            return pulumi.Output.concat(host.server_id, f" {host.hostname}:{store.path}")
        return pulumi.Output.from_input(f"s3 {store.endpoint}/{store.bucket}/{store.prefix}")

    def _s3_files(self, store: BackupStore, prefix: str = "") -> list[SwarmFile]:
        keys = [key.get_secret_value() if key else "" for key in (store.access_key, store.secret_key)]
        lines = ["[default]", f"aws_access_key_id = {keys[0]}", f"aws_secret_access_key = {keys[1]}", ""]
        place = "/".join(
            part.strip("/")
            for part in (store.endpoint, store.bucket, store.prefix)
            if part and part.strip("/")
        )
        return [
            self._secret_file(f"{prefix}repository", f"s3:{place}"),
            self._secret_file(f"{prefix}s3", pulumi.Output.secret("\n".join(lines))),
            *(
                [self._secret_file(f"{prefix}s3_authority", store.ca_certificate)]
                if store.ca_certificate
                else []
            ),
        ]

    def _rest_server(
        self, name: str, server: str, data: Volume, tools: BackupTools, prefix: str = ""
    ) -> SwarmFile:
        """Serve a directory to all agents through restic's REST server. Returns the secret with its URL."""
        args, password = self._args, self._secret(f"{prefix.replace('_', '-')}store-password")
        accounts = self._secret_file(f"{prefix}store_accounts", password.apply(_htpasswd), mode=0o444)
        service = SwarmService(
            name,
            SwarmServiceArgs(
                service_name=name,
                image=args.store_image,
                command=[
                    *("rest-server", "--path=/data", f"--listen=:{_STORE_PORT}"),
                    f"--htpasswd-file={accounts.path}",
                ],
                server=server,
                network_id=args.network_id,
                search_domains=args.search_domains,
                files=[accounts],
                volumes=[data],
                remounts=True,
                health=NO_HEALTH_CHECK,
                stop_grace="1m",
                readiness=ReadinessCheck(managers=args.managers),
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[tools]),
        )
        self._before_agents.append(service)
        url = pulumi.Output.concat("rest:http://", _ACCOUNT, ":", password, f"@{name}:{_STORE_PORT}/")
        return self._secret_file(f"{prefix}repository", url)

    def _agent(self, index: int, files: Sequence[SwarmFile], tools: BackupTools) -> SwarmService:
        """Declare a member's backup agent and the service that runs its restore tests."""
        args, host = self._args, self._args.hosts[index]
        name, restore_test = agent_name(host.number), f"backup-proof-{host.number}"
        options = pulumi.ResourceOptions(parent=self, depends_on=[*host.ready, tools, self._accepted])
        SwarmService(restore_test, self._beside_member(index, restore_test, files, "prover"), options)
        has_store = self._has_directory and host.hostname == args.store_host.hostname
        plain = self._beside_member(index, name, files)
        agent = replace(
            plain,
            env={
                **plain.env,
                **self._policy(),
                "BACKUP_VERIFY": args.verify,
                **({"BACKUP_UPLOADS": "yes"} if args.uploads else {}),
            },
            volumes=[
                *plain.volumes,
                *([_directory(self._args.store, _DISK)] if has_store else []),  # to watch its free space
                *([FIGURES] if args.figures else []),
            ],
        )
        return SwarmService(name, agent, options)

    def _policy(self) -> dict[str, str]:
        keep = self._args.keep
        return {
            "BACKUP_SCHEDULE": self._args.schedule,
            "BACKUP_KEEP": f"{keep.last}.{keep.daily}.{keep.weekly}.{keep.monthly}",
        }

    def _apart(
        self, name: str, role: str, host: ServiceHost, volume: Volume, files: Sequence[SwarmFile]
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
            volumes=[Volume(name=_TOOLS, target="/opt/restic"), volume],
        )
        after = [*host.ready, self._installed[host.hostname], self._accepted]
        return SwarmService(name, spec, pulumi.ResourceOptions(parent=self, depends_on=after))

    def _beside_member(
        self, index: int, name: str, files: Sequence[SwarmFile], *arguments: str
    ) -> SwarmServiceArgs:
        """Return the spec of a container with a member's image, files and volume, and access to the
        repository.
        """
        args, source = self._args, self._args.source
        optional = {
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


def _directory(store: BackupStore, target: str, *, read_only: bool = False) -> Volume:
    """Return the directory's volume.

    A volume keeps the options that it was created with, so its name depends on them.
    """
    return Volume(
        name=f"{_SOURCE if read_only else _STORE}-{hashlib.sha256(store.path.encode()).hexdigest()[:8]}",
        target=target,
        options={"type": "none", "o": "bind,ro" if read_only else "bind", "device": store.path},
    )


def _htpasswd(password: str) -> str:
    """Return the REST server's only account. Plain SHA-1 is enough, since the password is long and random."""
    digest = hashlib.sha1(password.encode(), usedforsecurity=False).digest()
    return f"{_ACCOUNT}:{{SHA}}{base64.b64encode(digest).decode()}\n"
