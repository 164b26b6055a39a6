"""The arguments of the backup component."""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from components.certificate_authority import CertificateAuthority
from components.infrastructure import ServiceHost
from components.swarm_file import SwarmFile
from galera_swarm.settings.model.backup import BackupKeep, BackupSource, BackupStore
from providers.ssh import SshInputs


@dataclass(frozen=True, kw_only=True)
class BackupArgs:
    """The backups' configuration and placement.

    hosts, members: the database members' servers and names, in order. files: their configs and secrets.
    image: the members' image, in which an agent runs beside each member. tool_image, agent_image: the images
    from which restic and Python are copied. store: the restic repository. store_image: its REST server.
    store_host, mirror_host: the servers of a directory repository and of its mirror, which has the same path.
    schedule, verify: when backups and restore tests run, as cron fields that are lists of numbers.
    password: the repository's configured password; former: the one last deployed. Without either, one is
    generated. figures: whether to write metrics.
    authority: the CA certificate with which the agents verify the members.
    issuer: the CA of the REST servers, needed if a repository is a directory.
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
    issuer: CertificateAuthority | None = None
    mirror_host: ServiceHost | None = None
    source: BackupSource | None = None
    source_host: ServiceHost | None = None
    database: Sequence[pulumi.Resource] = ()
    uploads: tuple[ServiceHost, str] | None = None

    @property
    def has_directory(self) -> bool:
        """Return whether the repository is a directory on a server, rather than an S3 bucket."""
        return self.store.kind == "directory"
