"""An agent's settings from its environment (components/backup), and its paths."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

from .system import text_of


@dataclass(frozen=True, kw_only=True)
class Config:
    """An agent's settings. Each field but the first three is the variable BACKUP_<FIELD>."""

    member: str
    cluster: str
    peers: str
    member_host: str
    schedule: str = "17 3 * 1,2,3,4,5,6,7,8,9,10,11,12 *"
    verify: str = "47 4 * 1,2,3,4,5,6,7,8,9,10,11,12 *"
    keep: str = "3.7.4.6"
    memory_mb: int = 512
    s3_region: str = ""
    source_s3_region: str = ""
    source_cluster: str = ""
    """The cluster to restore from the repository of `backup.restoreFrom`; empty if it has only one."""
    uploads: str = ""
    """Set if the service `backup-uploads` should be backing up WordPress's uploads."""
    mirror: str = ""
    """SERVER:PATH of the repository's mirror; empty without one."""

    archive_seconds: int = 20
    """The interval between checks for new transactions."""
    stream_seconds: int = 600
    """How long a backup may make no progress."""
    free_percent: int = 10
    """The share of the repository's disk that a backup leaves free."""

    restic: Path = Path("/opt/restic/restic")
    data_dir: Path = Path("/var/lib/mysql")
    secrets_dir: Path = Path("/run/secrets")
    run_dir: Path = Path("/dev/shm/galera-swarm")  # noqa: S108 -- the members' own, in memory for its passwords
    spool: Path = Path("/run/galera-swarm-backup")
    """Temporary files, which are lost with the container."""
    store_dir: Path = Path("/opt/backup-store")
    """The repository, on the server that has it."""
    mirror_dir: Path = Path("/opt/backup-mirror")
    """Its mirror, on the server that has it."""
    uploads_dir: Path = Path("/uploads")
    metrics_dir: Path = Path("/run/backup-figures")

    @property
    def keep_dir(self) -> Path:
        """Return the member's state files in its volume (services/supervisor/volume.py)."""
        return self.data_dir / ".galera-swarm"

    @property
    def backup_dir(self) -> Path:
        """Return the directory of the agent's requests to its member and to the restore tests' container."""
        return self.keep_dir / "backup"

    @property
    def login(self) -> Path:
        """Return the option file with root's password."""
        return self.run_dir / "root.cnf"

    @property
    def switch(self) -> str:
        """Return a random ID that the stack renews whenever backups are enabled. Timelines end in it."""
        return hashlib.sha256(text_of(self.secret("line")).encode()).hexdigest()[:6]

    def secret(self, name: str) -> Path:
        """Return one of the agents' Docker secrets."""
        return self.secrets_dir / f"backup_{name}"


def read_config(environ: Mapping[str, str]) -> Config:
    """Builds the Config from environment variables."""
    member = environ["GALERA_MEMBER"]
    given: dict[str, Any] = {"member_host": member}
    for field in fields(Config):
        if (value := environ.get(f"BACKUP_{field.name.upper()}")) and callable(field.type):
            given[field.name] = field.type(value)
    return Config(
        member=member, cluster=environ["GALERA_CLUSTER_NAME"], peers=environ["GALERA_PEERS"], **given
    )
