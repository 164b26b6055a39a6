"""Section `host`: how each server is prepared before services are deployed."""

from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import Field, SecretStr

from galera_swarm.settings import catalogue
from galera_swarm.settings.model.section import Section

#: Ways to lay out the disk that holds Docker's data.
Filesystem = Literal["btrfs", "ext4", "xfs", "lvm-btrfs", "none"]


class DataDisk(Section):
    """The disk at /var/lib/docker."""

    device: str = "auto"
    """Device, such as `/dev/xvdc`. `auto` takes the only empty disk."""

    filesystem: Filesystem | None = None
    """Default: `btrfs`, but `xfs` on Rocky Linux and CentOS, which lack btrfs, and `ext4` on existing
    servers. `none` leaves Docker's data on the system disk."""

    def filesystem_on(self, os: str | None) -> Filesystem:
        """Return the filesystem for a server with this operating system; `os` is None for a custom image."""
        return self.filesystem or ("btrfs" if has_btrfs(os) else "xfs")


def has_btrfs(os: str | None) -> bool:
    """Return whether a system's kernel has btrfs, as far as its code shows."""
    return os is None or os.partition("_")[0] not in catalogue.PRODUCTS_WITHOUT_BTRFS


class RegistryAuth(Section):
    """An account at an image registry."""

    registry: str = "docker.io"
    """Host and optional port, as at the start of an image name, such as `ghcr.io`."""

    username: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """Name of the account."""

    password: Annotated[SecretStr, Field(json_schema_extra={"required": True})] = SecretStr("")
    """Password or access token that may pull."""


class PublicPort(Section):
    """A TCP port that answers on the servers' public addresses."""

    port: Annotated[int, Field(ge=1, le=65535, json_schema_extra={"required": True})] = 0
    """Port number, as published on the servers."""

    sources: Annotated[tuple[str, ...], Field(min_length=1)] = ()
    """IPv4 networks (CIDR) that may connect; by default the whole internet. They also restrict a port that
    `loadBalancer.public` or `wordpress.public` opens."""


class Host(Section):
    """Preparation of the servers over SSH."""

    update_packages: bool = False
    """Update all packages when a server is first prepared."""

    data_disk: DataDisk = DataDisk()
    """The disk that holds Docker's data."""

    dns: tuple[str, ...] = ()
    """DNS servers for containers; by default the server's."""

    search_domains: tuple[str, ...] = ()
    """DNS search domains for containers, or `["."]` for none; by default the server's. Names with underscores
    reach only the stack's own services."""

    registry_mirrors: tuple[str, ...] = ()
    """Registry URLs to try before Docker Hub."""

    registry_auth: tuple[RegistryAuth, ...] = ()
    """Accounts for private images, or for a higher pull limit at Docker Hub. They are not stored on the
    servers, so give private images tags that do not move."""

    ntp_servers: tuple[str, ...] = ()
    """NTP servers; by default the distribution's, and IBM's with `servers.privateOnly`."""

    log_max_size: str = "10m"
    """Size at which a container's log file is rotated: a number and `k`, `m` or `g`."""

    log_max_files: Annotated[int, Field(ge=1, le=1000)] = 10
    """Number of log files kept for each container."""

    firewall: bool = True
    """Allow only SSH on the public interface, and only published ports of containers. On existing servers it
    filters only the stack's ports. If off, every port is public, including the database's."""

    trusted_subnets: tuple[str, ...] = ()
    """Networks (CIDR) that may reach the private addresses, including the servers' own. By default the whole
    private network may. Public ports ignore this list."""

    public_ports: tuple[PublicPort, ...] = ()
    """TCP ports to open on the public interface, in the firewall and the security group."""

    labels: Mapping[str, str] = Field(default_factory=dict)
    """Docker daemon labels, besides `dc` and `instance_type`."""

    def has_sources(self, port: int) -> bool:
        """Return whether `publicPorts` restricts a port to some networks."""
        return any(entry.port == port and entry.sources for entry in self.public_ports)

    @property
    def engine_search_domains(self) -> tuple[str, ...]:
        """Return the search domains that Docker's engine takes, for every container: it refuses an
        underscore.
        """
        return tuple(domain for domain in self.search_domains if "_" not in domain)

    @property
    def service_search_domains(self) -> tuple[str, ...]:
        """Return the search domains to set on each service: all if the engine refuses any, else none."""
        return () if self.engine_search_domains == self.search_domains else self.search_domains
