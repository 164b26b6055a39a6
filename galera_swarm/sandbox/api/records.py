"""The records of the sandbox's SoftLayer API, as dataclasses that store.py keeps as JSON in SQLite."""

from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Literal

TransactionKind = Literal["provision", "reload", "upgrade", "capture", "reclaim"]

_DEVICES = ("0", "2", "3", "4", "5")
_NODE_DEVICES = {"0": "/dev/xvda", "2": "/dev/xvdc", "3": "/dev/xvde", "4": "/dev/xvdf", "5": "/dev/xvdg"}

MAX_DISKS = len(_DEVICES)


def now() -> datetime:
    """Return the current time in UTC."""
    return datetime.now(UTC)


def stamp(moment: datetime | None = None) -> str:
    """Return a date as the API shows it: text with the zone, in whole seconds."""
    return (moment or now()).isoformat(timespec="seconds")


def disk_device(index: int) -> str:
    """Return the API's device number of the n-th disk; device 1 is the swap disk and cannot be ordered."""
    return _DEVICES[index]


def node_device(index: int) -> str:
    """Return the path that the n-th disk has inside the server."""
    return _NODE_DEVICES[_DEVICES[index]]


@dataclass(kw_only=True)
class SshKey:
    """A public key of the account."""

    id: int
    label: str
    key: str
    fingerprint: str
    notes: str
    create_date: str
    modify_date: str


@dataclass(kw_only=True)
class PriceLine:
    """One price of an order, as it was when that was placed. Fees are decimal text in US dollars."""

    price_id: int
    item_id: int
    category: str
    description: str
    hourly: str
    monthly: str
    order_item_id: int = 0
    billing_item_id: int = 0


@dataclass(kw_only=True)
class Guest:
    """A virtual server. Its record is kept after the server is removed (`gone`), so that no id is reused."""

    id: int
    order_id: int
    global_identifier: str
    uuid: str
    hostname: str
    domain: str
    create_date: str
    modify_date: str
    provision_date: str | None = None
    cancel_date: str | None = None
    gone: bool = False
    visible_from: str | None = None
    """Set by a fault script: until this time the order is visible, but its guest is not."""
    datacenter: str
    package_id: int
    flavor: str | None
    cpus: int
    memory_mb: int
    disks_gb: list[int]
    os_code: str
    image_id: int | None = None
    hourly: bool
    local_disk: bool
    private_only: bool
    dedicated: bool
    dedicated_host_id: int | None = None
    transient: bool
    nic_mbps: int
    public_speed: int
    private_speed: int
    public_vlan: int | None
    private_vlan: int
    public_ip: str | None
    public_ipv6: str | None = None
    private_ip: str
    ssh_key_ids: list[int]
    ssh_keys: list[str]
    user_data: list[str]
    post_install_uri: str | None
    boot_mode: str | None = None
    root_password: str
    placement_group_id: int | None = None
    notes: str = ""
    tags: list[str] = field(default_factory=list)
    last_reload_id: int | None = None
    lines: list[PriceLine] = field(default_factory=list)

    @property
    def fqdn(self) -> str:
        """Return the host name with its domain."""
        return f"{self.hostname}.{self.domain}"


@dataclass(kw_only=True)
class Host:
    """A dedicated host; it is kept when it is cancelled, since invoices name it."""

    id: int
    order_id: int
    name: str
    domain: str
    datacenter: str
    cpus: int
    memory_gb: int
    disk_gb: int
    create_date: str
    modify_date: str
    hourly: bool
    cancel_date: str | None = None
    lines: list[PriceLine] = field(default_factory=list)

    @property
    def hostname(self) -> str:
        """Return `name`, so that hosts and guests can be billed by the same code."""
        return self.name


@dataclass(kw_only=True)
class Image:
    """A captured server; it is kept when it is deleted, since guests made from it name it."""

    id: int
    global_identifier: str
    name: str
    note: str
    create_date: str
    datacenter: str
    os_code: str
    disks_gb: list[int]
    guest_id: int
    transaction_id: int | None = None
    deleted: bool = False


@dataclass(kw_only=True)
class Order:
    """An order as it was committed: one for each placeOrder or createObject."""

    id: int
    kind: Literal["guest", "upgrade", "host"]
    create_date: str
    status: str
    username: str
    guest_ids: list[int]
    lines: list[PriceLine] = field(default_factory=list)


@dataclass(kw_only=True)
class Transaction:
    """A job on a guest. It lasts at least `seconds`; if a fault script has `held` it, until released."""

    id: int
    guest_id: int
    kind: TransactionKind
    create_date: str
    started: float
    seconds: float
    held: bool = False
    done: bool = False
    done_date: str | None = None
    error: str | None = None
    add_disks: list[int] = field(default_factory=list)
    """Indexes of the disks that an upgrade attaches, or that an image gets beside the first."""
    image_id: int | None = None
    """The image that a capture makes."""
