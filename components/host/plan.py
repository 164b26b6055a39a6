"""The inputs of host preparation, the script that turns a server into a Docker host over SSH.

The plan comes from the settings (components/server_plan.py); the facts are known once the server exists.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Literal

Filesystem = Literal["btrfs", "ext4", "xfs", "lvm-btrfs", "none"]

DATA_ROOT = "/var/lib/docker"
"""Where the data disk is mounted and where the engine keeps everything."""

DISK_LABEL = "galera-swarm"
"""The filesystem label by which a data disk is known as ours, also after a reload of the operating system."""


class Feature(StrEnum):
    """Something the kernel of a host must offer before a plan can work on it."""

    BTRFS = "btrfs"
    EXT4 = "ext4"
    XFS = "xfs"
    DEVICE_MAPPER = "device-mapper"
    VXLAN = "vxlan"
    ESP = "esp"
    SYS_NICE = "CAP_SYS_NICE"


@dataclass(frozen=True, kw_only=True)
class DiskPlan:
    """The data disk: a server's whole second disk, which holds Docker's data.

    `device` is a path, or `auto`: the first disk that holds neither the operating system, swap nor the
    cloud's metadata. With filesystem `none`, no disk is touched and Docker uses a plain directory.
    """

    filesystem: Filesystem = "btrfs"
    device: str = "auto"
    is_chosen: bool = True
    """Whether the user has configured this filesystem. If not, a disk in use keeps the one it has."""


@dataclass(frozen=True, kw_only=True)
class TimePlan:
    """Time sync by chrony. Without `servers` the distribution's own pool is kept."""

    servers: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class EnginePlan:
    """The settings of the Docker daemon ("engine"), except the labels that come from `HostFacts`.

    `log_max_size` is in the engine's own form ("10m"), `shutdown_timeout` in seconds. `repository` is the URL
    of the docker-ce repository file for the families whose distribution has no engine package.
    """

    log_max_size: str = "10m"
    log_max_file: int = 10
    dns: tuple[str, ...] = ()
    dns_search: tuple[str, ...] = ()
    registry_mirrors: tuple[str, ...] = ()
    labels: tuple[tuple[str, str], ...] = ()
    shutdown_timeout: int = 60
    repository: str = "https://download.docker.com/linux/centos/docker-ce.repo"


@dataclass(frozen=True, kw_only=True)
class FirewallPlan:
    """On the public interface only SSH answers, and the `public_ports` (TCP) that a stack asks for.

    Each pair in `public_sources` opens a further port to one IPv4 network.
    The private interface stays open, unless `restrict_private`: then only `trusted_subnets` reach it, apart
    from SSH. The ports that sshd listens on are always added to `ssh_ports` on the host itself.
    `closed_ports`, as "2377/tcp", answer only the stack's servers, once `SwarmPeers` has listed them.
    """

    enabled: bool = True
    ssh_ports: tuple[int, ...] = (22,)
    public_ports: tuple[int, ...] = ()
    public_sources: tuple[tuple[int, str], ...] = ()
    restrict_private: bool = False
    trusted_subnets: tuple[str, ...] = ()
    closed_ports: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class ExistingPlan:
    """A server that belongs to somebody else. Its name, clock, SSH daemon and firewall stay as they are, and
    so does a Docker daemon that is there. Only the stack's own ports are filtered.

    user: who logs in. peer_ports: those that only the stack's servers may reach, as "2377/tcp".
    client_ports: those that trusted networks may reach, too.
    """

    user: str = "root"
    peer_ports: tuple[str, ...] = ()
    client_ports: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class HostPlan:
    """Everything that host preparation does on one server.

    `system_update` upgrades the distribution's packages once, at the first preparation; later runs never do,
    since an upgrade of the engine would restart the containers of every server at the same time.
    `encrypted_overlay` needs more of the kernel than the defaults do.
    """

    system_update: bool = False
    time: TimePlan = field(default_factory=TimePlan)
    disk: DiskPlan = field(default_factory=DiskPlan)
    engine: EnginePlan = field(default_factory=EnginePlan)
    firewall: FirewallPlan = field(default_factory=FirewallPlan)
    encrypted_overlay: bool = False
    existing: ExistingPlan | None = None


@dataclass(frozen=True, kw_only=True)
class HostFacts:
    """What is known of one server once it exists. `hostname` is the short name; `public_ip` is None on a
    private-only server; `disks_gb` are the ordered sizes, the system's disk first.
    """

    hostname: str
    domain: str
    private_ip: str
    public_ip: str | None
    datacenter: str
    instance_type: str
    disks_gb: tuple[int, ...] = ()

    @property
    def fqdn(self) -> str:
        """Return the name with its domain."""
        return f"{self.hostname}.{self.domain}" if self.domain else self.hostname


@dataclass(frozen=True, kw_only=True)
class HostEntry:
    """One line of /etc/hosts: a server of the stack by its private address."""

    address: str
    hostname: str
    domain: str

    @property
    def line(self) -> str:
        """Return the line `address fqdn hostname`."""
        names = [f"{self.hostname}.{self.domain}"] if self.domain else []
        return " ".join([self.address, *names, self.hostname])


def required_features(plan: HostPlan) -> tuple[Feature, ...]:
    """Return the kernel features that a plan needs, in the order in which they are checked."""
    disk: dict[str, Sequence[Feature]] = {
        "btrfs": [Feature.BTRFS],
        "ext4": [Feature.EXT4],
        "xfs": [Feature.XFS],
        "lvm-btrfs": [Feature.DEVICE_MAPPER, Feature.BTRFS],
        "none": [],
    }
    return (
        *disk[plan.disk.filesystem],
        Feature.VXLAN,
        Feature.SYS_NICE,
        *([Feature.ESP] if plan.encrypted_overlay else []),
    )
