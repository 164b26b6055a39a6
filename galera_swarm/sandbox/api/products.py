"""The types of the sandbox's SoftLayer catalogue, which catalogue.py fills: items, prices and packages."""

from dataclasses import dataclass, field
from decimal import Decimal

from galera_swarm.sandbox.api.offers import DISK_CATEGORIES, LOCAL_FAMILIES

HOURS_A_MONTH = Decimal("663.6")
"""A month costs this many hours, which makes monthly guests a little cheaper than 730 hours."""


@dataclass(frozen=True, kw_only=True)
class Item:
    """A product, such as a disk size or an operating system."""

    id: int
    key_name: str
    description: str
    category: str
    capacity: int
    units: str
    local: bool = False
    reference_code: str | None = None
    vendor: str | None = None
    bundle: tuple[tuple[str, str, int], ...] = ()
    """What it consists of: key name, category and capacity of each part."""


@dataclass(frozen=True, kw_only=True)
class Price:
    """What an item costs in one category of one package."""

    id: int
    package_id: int
    item: Item
    category: str
    hourly: Decimal

    @property
    def monthly(self) -> Decimal:
        """Return the price in dollars per month."""
        return (self.hourly * HOURS_A_MONTH).quantize(Decimal("0.01"))


@dataclass(frozen=True, kw_only=True)
class Flavor:
    """A preset: cores, memory and first disk that are ordered under one name."""

    id: int
    name: str
    cpus: int
    memory_gb: int
    disk_gb: int
    prices: tuple[Price, ...]

    @property
    def local(self) -> bool:
        """Return whether its disks are in the host rather than on the storage network."""
        return self.name.split("_")[0] in LOCAL_FAMILIES

    @property
    def max_disks(self) -> int:
        """Return how many disks such a guest may have."""
        return 2 if self.name.startswith("U1_") else len(DISK_CATEGORIES)


@dataclass(frozen=True, kw_only=True)
class Package:
    """A set of prices and flavors that can be ordered together."""

    id: int
    key_name: str
    name: str
    type_key: str
    prices: list[Price] = field(default_factory=list)
    flavors: list[Flavor] = field(default_factory=list)

    def find(self, category: str, capacity: int, *, local: bool = False) -> Price | None:
        """Return the price of this capacity in a category, if it is offered."""
        for price in self.prices:
            same_kind = not category.startswith("guest_disk") or price.item.local == local
            if price.category == category and price.item.capacity == capacity and same_kind:
                return price
        return None

    def cores(self, count: int, units: str) -> Price | None:
        """Return the price of cores that are shared (`CORE`), single-tenant (`PRIVATE_CORE`), or on a
        dedicated host (`DEDICATED_CORE`).
        """
        for price in self.prices:
            if (price.category, price.item.capacity, price.item.units) == ("guest_core", count, units):
                return price
        return None

    def uplink(self, speed: int, *, private: bool) -> Price | None:
        """Return the price of a port speed in Mbps, on both networks or on the private one only."""
        for price in self.prices:
            is_private = "Public" not in price.item.description
            if price.category == "port_speed" and price.item.capacity == speed and is_private == private:
                return price
        return None

    def system(self, code: str) -> Price | None:
        """Return the price of an operating system by its full reference code."""
        return next((price for price in self.prices if price.item.reference_code == code), None)

    @property
    def items(self) -> list[Item]:
        """Return every item once, in catalogue order."""
        return list({price.item.id: price.item for price in self.prices}.values())
