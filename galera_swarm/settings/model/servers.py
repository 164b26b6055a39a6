"""Section `servers`: the guests to order or the existing servers, and each server's resolved settings."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Annotated, Literal

from pydantic import AfterValidator, Field

from galera_swarm.settings import catalogue
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.model.section import Section
from galera_swarm.settings.pasted_text import runnable

DEFAULT_OS = "DEBIAN_12_64"
DEFAULT_CPUS = 2
DEFAULT_MEMORY_MB = 4096
DEFAULT_DISKS_GB = (25, 25)

#: Servers per placement group. A group holds five, but a cancelled server keeps its place until it is
#: reclaimed, so its replacement needs a free one.
SPREAD_SERVERS = 4

Cores = Annotated[int, Field(ge=1, le=64)]
Megabytes = Annotated[int, Field(ge=1024, le=524288)]
Disks = Annotated[tuple[Annotated[int, Field(ge=1, le=2000)], ...], Field(min_length=1, max_length=5)]
Identifier = Annotated[int, Field(ge=1)]
NicSpeed = Literal[10, 100, 1000]
Billing = Literal["hourly", "monthly"]


class ServerOverride(Section):
    """The settings in which one server differs from the others. Each key means the same as in `servers`."""

    datacenter: str | None = None
    """Datacenter of this server."""
    cpus: Cores | None = None
    """Cores of this server."""
    memory_mb: Megabytes | None = None
    """Memory of this server in MB."""
    flavor: str | None = None
    """Flavor of this server."""
    os: str | None = None
    """Operating system code of this server."""
    image: str | None = None
    """Image of this server."""
    billing: Billing | None = None
    """Billing of this server."""
    local_disk: bool | None = None
    """Whether this server has local disks."""
    disks: Disks | None = None
    """Disks of this server in GB."""
    nic_speed: NicSpeed | None = None
    """Network speed of this server in Mbit/s."""
    public_vlan: Identifier | None = None
    """Public VLAN ID."""
    private_vlan: Identifier | None = None
    """Private VLAN ID."""
    public_subnet: Identifier | None = None
    """Public subnet ID."""
    private_subnet: Identifier | None = None
    """Private subnet ID."""
    placement_group: Identifier | None = None
    """Placement group ID."""
    spread: bool | None = None
    """Put this server on a separate physical host."""
    dedicated_host: Identifier | None = None
    """Dedicated host ID."""
    transient: bool | None = None
    """Let the cloud reclaim this server at any time."""
    tags: tuple[str, ...] | None = None
    """Tags that replace the common ones."""
    notes: str | None = None
    """Notes of this server."""
    user_data: Annotated[str, AfterValidator(runnable)] | None = None
    """User data of this server."""
    post_install_uri: str | None = None
    """Provisioning script of this server."""
    protect: bool | None = None
    """Whether Pulumi refuses to delete this server."""


@dataclass(frozen=True, kw_only=True)
class Server:
    """One server, with every default and override resolved.

    Either `flavor` is set, or `cpus` and `memory_mb` are; either `os` or `image`.
    """

    name: str
    """Host name without the domain, for example `db-1`."""
    number: int
    """From 1, and kept for life: 2 in `galera-2`. A removed existing server leaves a gap."""
    domain: str
    datacenter: str
    cpus: int | None
    memory_mb: int | None
    flavor: str | None
    os: str | None
    image: str | None
    hourly: bool
    local_disk: bool
    disks_gb: tuple[int, ...]
    nic_speed: int
    private_only: bool
    public_vlan: int | None
    private_vlan: int | None
    public_subnet: int | None
    private_subnet: int | None
    placement_group: int | None
    spread_group: str | None
    """Name of the placement group that the stack makes for it and its neighbours."""
    dedicated_host: int | None
    transient: bool
    tags: tuple[str, ...]
    notes: str
    user_data: str
    post_install_uri: str | None
    protect: bool
    existing: ExistingServer | None = None
    """Its entry in `servers.existing`. Size, system and disks of such a server are not known here."""

    @property
    def fqdn(self) -> str:
        """Return the name of the server within the account: there is at most one server of each."""
        return f"{self.name}.{self.domain}" if self.domain else self.name

    @property
    def known_memory_mb(self) -> int | None:
        """Return the memory in MB; None for a flavor whose size is not known here."""
        if self.flavor is None:
            return self.memory_mb
        flavor = catalogue.flavor(self.flavor)
        return None if flavor is None else flavor.memory_mb


_NO_OVERRIDE = ServerOverride()


class Servers(Section):
    """The servers: how many, where, how large."""

    existing: Annotated[tuple[ExistingServer, ...], Field(min_length=1, max_length=100)] | None = None
    """Servers that you already have, in any order. With them nothing is ordered and no `cloud` section is
    needed; of the other keys here only `domain`, `datacenter` and `protect` apply, and none is required."""

    count: Annotated[int, Field(ge=1, le=100)] = 3
    """Number of servers."""

    hostname_prefix: str = "db"
    """Prefix of the host names: `db-1`, `db-2`, …"""

    domain: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """Domain of the host names, with at least two labels."""

    datacenter: str | None = None
    """Datacenter, such as `tor01`. Either this or `datacenters` is required."""

    datacenters: tuple[str, ...] = ()
    """Datacenters to spread the servers over, round robin."""

    fallback_datacenters: tuple[str, ...] = ()
    """Datacenters to try, in this order, when a server's own has no capacity."""

    cpus: Cores | None = None
    """Cores of each server: 1, 2, 4, 6, 8, 12, 16, 24, 30, 32, 48, 56 or 64; 2 unless there is a `flavor`."""

    memory_mb: Megabytes | None = None
    """Memory of each server in MB: 1 to 16, 24, 32, 48, 60, 64, 96, 120, 128, 192, 240, 256, 384, 448 or 512
    times 1024; 4096 unless there is a `flavor`."""

    flavor: str | None = None
    """Flavor, such as `B1_4X16X100`, instead of `cpus` and `memoryMb`."""

    os: str | None = None
    """Operating system code; `DEBIAN_12_64` unless there is an `image`. `slcli vs create-options` lists the
    codes."""

    image: str | None = None
    """UUID of an image to boot, instead of `os`."""

    billing: Billing = "hourly"
    """Billing period."""

    local_disk: bool = False
    """Use local disks instead of SAN."""

    disks: Disks | None = None
    """Disk sizes in GB: the first for the operating system (25 or 100), the second for Docker's data. Further
    disks: 10, 20, 25, 30, 40, 50, 75, 100, 125, 150, 175, 200, 250, 300, 350, 400, 500, 750, 1000, 1500 or
    2000. Default `[25, 25]`, with a flavor `[its own size, 25]`."""

    nic_speed: NicSpeed = 1000
    """Network speed in Mbit/s."""

    private_only: bool = False
    """Order the servers without a public interface. Needs `cloud.sshOver: private`, and a gateway of
    your own through which the servers reach their package sources and image registries."""

    public_vlan: Identifier | None = None
    """Public VLAN ID; by default the cloud chooses."""

    private_vlan: Identifier | None = None
    """Private VLAN ID; by default the cloud chooses."""

    public_subnet: Identifier | None = None
    """ID of a subnet in `publicVlan`."""

    private_subnet: Identifier | None = None
    """ID of a subnet in `privateVlan`."""

    placement_group: Identifier | None = None
    """ID of a placement group, which holds at most five servers."""

    spread: bool | None = None
    """Put each group of four servers on four physical hosts. Skips transient servers and those with a
    `placementGroup` or `dedicatedHost`. On for a new stack outside the sandbox, unless it has
    `fallbackDatacenters`."""

    security_group: bool = False
    """Filter the public interfaces with a cloud security group. It has the rules of `host.firewall`, even if
    that is off."""

    dedicated_host: Identifier | None = None
    """Dedicated host ID. Needs `cpus` and `memoryMb`, not a `flavor`."""

    transient: bool = False
    """Order cheaper servers that the cloud may reclaim at any time. Only for servers that belong to no
    quorum."""

    tags: tuple[str, ...] = ()
    """Tags, besides the stack's ownership tag."""

    notes: str = ""
    """Notes that the cloud shows with each server."""

    user_data: Annotated[str, AfterValidator(runnable)] = ""
    """User data (cloud-init), available to the server as metadata."""

    post_install_uri: str | None = None
    """`https` URL of a script that the cloud runs after the first boot."""

    protect: bool = False
    """Refuse to delete the servers."""

    overrides: Mapping[str, ServerOverride] = Field(default_factory=dict)
    """Settings of single servers, by host name: `{db-2: {datacenter: tor04}}`."""

    _numbers: Mapping[str, int] = {}

    def numbered(self, numbers: Mapping[str, int]) -> Servers:
        """Return a copy in which the existing servers have these numbers, and are in their order."""
        ordered = tuple(sorted(self.existing or (), key=lambda server: numbers[server.name]))
        copy = self.model_copy(update={"existing": ordered, "count": len(ordered)})
        copy._numbers = numbers
        return copy

    @property
    def names(self) -> tuple[str, ...]:
        """Return the host names without the domain, in order."""
        if self.existing:
            return tuple(server.name for server in self.existing)
        return tuple(f"{self.hostname_prefix}-{number}" for number in range(1, self.count + 1))

    @cached_property
    def expanded(self) -> tuple[Server, ...]:
        """Return each server with its defaults and overrides resolved, in order."""
        if self.existing:
            return tuple(self._listed(index, server) for index, server in enumerate(self.existing))
        return tuple(self._expand(index, name) for index, name in enumerate(self.names))

    def places(self, count: int) -> dict[str, str]:
        """Return the datacenter of each server by its name, if there were `count` ordered servers."""
        names = (f"{self.hostname_prefix}-{number}" for number in range(1, count + 1))
        servers = self.expanded if self.existing else map(self._expand, range(count), names, strict=True)
        return {server.name: server.datacenter for server in servers}

    def _listed(self, index: int, entry: ExistingServer) -> Server:
        named = replace(self._expand(0, entry.name), number=self._numbers.get(entry.name, index + 1))
        where = entry.datacenter or named.datacenter
        return replace(
            named, existing=entry, datacenter=where, cpus=None, memory_mb=None, os=None, disks_gb=()
        )

    def _expand(self, index: int, name: str) -> Server:
        own = self.overrides.get(name, _NO_OVERRIDE)
        flavor, cpus, memory_mb = self._size(own)
        image = own.image or (None if own.os else self.image)
        local_disk = self.local_disk if own.local_disk is None else own.local_disk
        billing = own.billing or self.billing
        protect = self.protect if own.protect is None else own.protect
        transient = self.transient if own.transient is None else own.transient
        return Server(
            name=name,
            number=index + 1,
            domain=self.domain,
            datacenter=own.datacenter or self._datacenter(index),
            cpus=cpus,
            memory_mb=memory_mb,
            flavor=flavor,
            os=None if image else own.os or self.os or DEFAULT_OS,
            image=image,
            hourly=billing == "hourly",
            local_disk=local_disk,
            disks_gb=own.disks or self.disks or _default_disks(flavor),
            nic_speed=own.nic_speed or self.nic_speed,
            private_only=self.private_only,
            public_vlan=own.public_vlan or self.public_vlan,
            private_vlan=own.private_vlan or self.private_vlan,
            public_subnet=own.public_subnet or self.public_subnet,
            private_subnet=own.private_subnet or self.private_subnet,
            placement_group=own.placement_group or self.placement_group,
            spread_group=None if transient else self._spread_group(index, own),
            dedicated_host=own.dedicated_host or self.dedicated_host,
            transient=transient,
            tags=self.tags if own.tags is None else own.tags,
            notes=self.notes if own.notes is None else own.notes,
            user_data=self.user_data if own.user_data is None else own.user_data,
            post_install_uri=own.post_install_uri or self.post_install_uri,
            protect=protect,
        )

    def _spread_group(self, index: int, own: ServerOverride) -> str | None:
        """Return the server's placement group.

        It depends only on its own number, so other servers never move it.
        """
        is_spread = self.spread if own.spread is None else own.spread
        placed = own.placement_group or self.placement_group or own.dedicated_host or self.dedicated_host
        if not is_spread or placed:
            return None
        vlan = own.private_vlan or self.private_vlan or own.public_vlan or self.public_vlan
        behind = f"-vlan{vlan}" if vlan else ""
        return f"{own.datacenter or self._datacenter(index)}{behind}-{index // SPREAD_SERVERS + 1}"

    def _datacenter(self, index: int) -> str:
        everywhere = self.datacenters or ((self.datacenter,) if self.datacenter else ("",))
        return everywhere[index % len(everywhere)]

    def _size(self, own: ServerOverride) -> tuple[str | None, int | None, int | None]:
        if own.flavor:
            return own.flavor, None, None
        if self.flavor and not (own.cpus or own.memory_mb):
            return self.flavor, None, None
        return (
            None,
            own.cpus or self.cpus or DEFAULT_CPUS,
            own.memory_mb or self.memory_mb or DEFAULT_MEMORY_MB,
        )


def _default_disks(flavor: str | None) -> tuple[int, ...]:
    known = catalogue.flavor(flavor) if flavor else None
    return DEFAULT_DISKS_GB if known is None else (known.boot_gb, *DEFAULT_DISKS_GB[1:])
