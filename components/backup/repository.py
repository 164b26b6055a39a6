"""The restic repository as the agents reach it: its secrets, and a REST server if it is a directory."""

import base64
import hashlib
from collections.abc import Mapping, Sequence
from typing import cast

import pulumi

from components.backup.args import BackupArgs
from components.certificate_authority import CertificateAuthority
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs, Volume
from galera_swarm.settings.model.backup import BackupStore
from providers.secrets import RandomPassword, RandomPasswordArgs

_STORE = "backup-store"
_MIRROR = "backup-mirror"
_SOURCE = "backup-source"
_STORE_PORT = 8000
_ACCOUNT = "backup"
#: What a REST server waits for, by the name of its server.
type _After = Mapping[str, Sequence[pulumi.Resource]]


class Repository:
    """Declares the repository's resources as children of the backup component, whose name they start with."""

    password: pulumi.Output[str]
    """The password that the agents use: the configured one, else the last deployed or a generated one."""
    rest_servers: list[SwarmService]
    """The REST servers that `store_files` and `source_files` have declared."""

    def __init__(self, name: str, args: BackupArgs, parent: pulumi.Resource) -> None:
        self._name, self._args, self._parent = name, args, parent
        self._child = pulumi.ResourceOptions(parent=parent)
        self.password = pulumi.Output.secret(
            pulumi.Output.all(args.former, self._secret("password")).apply(lambda two: two[0] or two[1])
            if args.password is None
            else args.password
        )
        self._salt = self._secret("file-salt")
        self.rest_servers = []

    def _secret(self, role: str) -> pulumi.Output[str]:
        return RandomPassword(f"{self._name}-{role}", RandomPasswordArgs(), self._child).result

    def secret_file(self, role: str, content: pulumi.Input[str], *, mode: int = 0o400) -> SwarmFile:
        """Declare a Docker secret that the containers find at `/run/secrets/backup_<role>`."""
        path = f"/run/secrets/backup_{role}"
        return SwarmFile(
            f"{self._name}-{role.replace('_', '-')}",
            SwarmFileArgs(path=path, content=content, mode=mode, salt=self._salt),
            self._child,
        )

    def store_files(self, after: _After) -> list[SwarmFile]:
        """Return the agents' secrets for the repository: its location, password and access credentials."""
        # The timeline ID (`line`) changes whenever backups are enabled, since the writes in between were not
        # archived.
        files = [
            *(self.secret_file("password", self.password), self.secret_file("line", self._salt)),
            self.secret_file("place", self.place()),
        ]
        if not self._args.has_directory:
            return [*files, *self._s3_files(self._args.store)]
        store, host = self._args.store, self._args.store_host.hostname
        files += self._rest_server(_STORE, host, directory_volume(store, "/data"), after)
        if mirror := self._args.mirror_host:  # served only so that a new repository can be filled from it
            volume = directory_volume(store, "/data", read_only=True)
            files += self._rest_server(_MIRROR, mirror.hostname, volume, after, "mirror_")
        return files

    def source_files(self, after: _After) -> list[SwarmFile]:
        """Return the address, password and credentials of the read-only repository to restore from."""
        source, host = self._args.source, self._args.source_host
        if source is None or source.password is None:
            return []
        files = [
            self.secret_file("source_password", pulumi.Output.secret(source.password.get_secret_value()))
        ]
        if host is None:
            return [*files, *self._s3_files(source, "source_")]
        volume = directory_volume(source, "/data", read_only=True)
        return [*files, *self._rest_server(_SOURCE, host.hostname, volume, after, "source_")]

    def place(self) -> pulumi.Output[str]:
        """Return a text that identifies the repository across runs.

        It is the server's ID for a directory, or `s3`, and then a readable location.
        """
        store, host = self._args.store, self._args.store_host
        if self._args.has_directory:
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
            self.secret_file(f"{prefix}repository", f"s3:{place}"),
            self.secret_file(f"{prefix}s3", pulumi.Output.secret("\n".join(lines))),
            *(
                [self.secret_file(f"{prefix}repository_authority", store.ca_certificate)]
                if store.ca_certificate
                else []
            ),
        ]

    def _rest_server(
        self, name: str, server: str, data: Volume, after: _After, prefix: str = ""
    ) -> list[SwarmFile]:
        """Serve a directory to all agents through restic's REST server. Return its URL and CA as secrets."""
        args, password = self._args, self._secret(f"{prefix.replace('_', '-')}store-password")
        accounts = self.secret_file(f"{prefix}store_accounts", password.apply(_htpasswd), mode=0o444)
        issuer = cast("CertificateAuthority", args.issuer)
        identity = self.secret_file(f"{prefix}store_https", issuer.issue_for_https(name, self._parent))
        service = SwarmService(
            name,
            SwarmServiceArgs(
                service_name=name,
                image=args.store_image,
                command=[
                    *("rest-server", "--path=/data", f"--listen=:{_STORE_PORT}"),
                    f"--htpasswd-file={accounts.path}",
                    *("--tls", f"--tls-cert={identity.path}", f"--tls-key={identity.path}"),
                ],
                server=server,
                network_id=args.network_id,
                search_domains=args.search_domains,
                files=[accounts, identity],
                volumes=[data],
                remounts=True,
                health=NO_HEALTH_CHECK,
                stop_grace="1m",
                readiness=ReadinessCheck(managers=args.managers),
            ),
            pulumi.ResourceOptions(parent=self._parent, depends_on=list(after[server])),
        )
        self.rest_servers.append(service)
        url = pulumi.Output.concat("rest:https://", _ACCOUNT, ":", password, f"@{name}:{_STORE_PORT}/")
        return [
            self.secret_file(f"{prefix}repository", url),
            self.secret_file(f"{prefix}repository_authority", issuer.certificate),
        ]


def directory_volume(store: BackupStore, target: str, *, read_only: bool = False) -> Volume:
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
