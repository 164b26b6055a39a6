"""A member's settings, which its service passes as environment variables, and the paths in its container."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

NAME = r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}"
_ENDPOINTS = re.compile(r"[A-Za-z0-9.-]+:[0-9]+(,[A-Za-z0-9.-]+:[0-9]+)*")
_SIZES = ("BUFFER_POOL_MB", "MAX_CONNECTIONS", "APPLIERS", "REDO_LOG_MB", "OPEN_TABLES", "TABLE_DEFINITIONS")


class SettingsError(Exception):
    """The container cannot be a member."""


def first_line(path: Path | str) -> str:
    """Return the first line of a small file, or nothing if there is no such file."""
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read().partition(b"\n")[0].decode(errors="replace")
    except FileNotFoundError:
        return ""


@dataclass(frozen=True, kw_only=True)
class Paths:
    """data: the member's volume. run: in memory, since it holds passwords. tls: may change at any time."""

    data: Path = Path("/var/lib/mysql")
    run: Path = Path("/dev/shm/galera-swarm")  # noqa: S108 -- a container's own
    secrets: Path = Path("/run/secrets")
    tls: Path = Path("/etc/galera-swarm/tls")
    config: Path = Path("/etc/mysql")
    program: Path = Path("/opt/galera-swarm")
    socket: Path = Path("/run/mysqld/mysqld.sock")
    zones: Path = Path("/usr/share/zoneinfo")
    init_scripts: Path = Path("/docker-entrypoint-initdb.d")

    @property
    def log(self) -> Path:
        """It is in memory, since decisions rely on it, and a full disk would drop lines.

        MariaDB would append .err to a name without an extension.
        """
        return self.run / "mariadbd.log"

    @property
    def options(self) -> Path:
        return self.run / "my.cnf"

    @property
    def user_options(self) -> Path:
        return self.config / "conf.d/50-user.cnf"

    def includes(self) -> list[str]:
        """Return the lines that include the image's and the user's option files."""
        directories = (self.config / "mariadb.conf.d", self.config / "conf.d")
        return [f"!includedir {directory}/" for directory in directories if directory.is_dir()]

    def secret(self, name: str) -> str:
        return first_line(self.secrets / f"galera_{name}")


@dataclass(frozen=True, kw_only=True)
class Settings:
    """An empty text means that the feature is off, or has its default.

    peers: the DNS name that all members share. absent: the members that the operator has declared gone.
    segment: the number of its datacenter. etcd: the endpoints, in mode `homogeneous`.
    tls_clients, tls_members: `optional` or `required`. sizes: by the names of their variables.
    """

    cluster: str = ""
    member: str = ""
    peers: str = ""
    flavor: str = "mariadb"
    absent: str = ""
    segment: str = ""
    etcd: tuple[str, ...] = ()
    is_ephemeral: bool = False
    has_single_writer: bool = False
    has_query_statistics: bool = False
    tls_clients: str = ""
    tls_members: str = ""
    provider_options: str = ""
    gcache_mb: str = "256"
    sizes: Mapping[str, str] = field(default_factory=dict)


def read_settings(environment: Mapping[str, str]) -> Settings:
    """Raises SettingsError."""
    given = {name[7:]: text for name, text in environment.items() if name.startswith("GALERA_") and text}
    sizes = {name: given[name] for name in _SIZES if name in given}
    for name, text in sizes.items():
        _require(text.isdecimal(), f"GALERA_{name} must be a number")
    _require("ETCD" not in given or _ENDPOINTS.fullmatch(given["ETCD"]), "GALERA_ETCD names no etcd")
    return Settings(
        cluster=given.get("CLUSTER_NAME", ""),
        member=given.get("MEMBER", ""),
        peers=given.get("PEERS", ""),
        flavor=given.get("FLAVOR", "mariadb"),
        absent=given.get("ABSENT", "").replace(" ", ""),
        segment=given.get("SEGMENT", ""),
        etcd=tuple(given["ETCD"].split(",")) if "ETCD" in given else (),
        is_ephemeral=given.get("STORAGE") == "ephemeral",
        has_single_writer=given.get("WRITERS") == "one",
        has_query_statistics="QUERY_STATISTICS" in given,
        tls_clients=given.get("TLS_CLIENTS", ""),
        tls_members=given.get("TLS_MEMBERS", ""),
        provider_options=given.get("PROVIDER_OPTIONS", ""),
        gcache_mb=given.get("GCACHE_MB") or given.get("DEFAULT_GCACHE_MB", "256"),
        sizes=sizes,
    )


def require_member(settings: Settings, paths: Paths) -> None:
    """Raise SettingsError unless the container has all that a member needs."""
    names = {"CLUSTER_NAME": settings.cluster, "MEMBER": settings.member, "PEERS": settings.peers}
    for name, text in names.items():
        _require(re.fullmatch(NAME, text), f"The environment variable GALERA_{name} is missing or invalid")
    for name in ("root_password", "monitor_password", "exchange_token"):
        _require(paths.secret(name), f"The secret galera_{name} is missing or empty")


def _require(condition: object, otherwise: str) -> None:
    if not condition:
        raise SettingsError(otherwise)
