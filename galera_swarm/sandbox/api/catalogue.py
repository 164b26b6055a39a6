"""The product catalogue of the sandbox's SoftLayer API: packages, items, prices and flavors (presets).

Names, key names and sizes are the cloud's (2025/2026). **Every price and every id is invented**, as the
packages' names state. Ids are assigned in a fixed order, so they are the same in every sandbox. Each price
belongs to one category: a 25 GB disk has one price as the first disk, and others as the second to the fifth.
"""

from collections.abc import Iterable
from decimal import Decimal
from typing import Any

from galera_swarm.sandbox.api.offers import (
    CORES,
    DISK_CATEGORIES,
    FAMILIES,
    FIRST_DISKS_GB,
    FURTHER_DISKS_GB,
    LATER_SYSTEMS,
    LOCAL_FAMILIES,
    MEMORY_GB,
    OLD_SYSTEMS,
    PORT_SPEEDS,
    SYSTEMS,
)
from galera_swarm.sandbox.api.products import Flavor, Item, Package, Price

__all__ = ["Flavor", "Item", "Package", "Price"]

PUBLIC_SERVER = 835
CLOUD_SERVER = 46
DEDICATED_HOST = 813


class _Builder:
    """Builds the catalogue and assigns its ids. Most methods add one kind of product to a package."""

    def __init__(self) -> None:
        self._item = 2000
        self._price = 30000

    def item(self, **values: Any) -> Item:
        self._item += 1
        return Item(id=self._item, **values)

    def price(self, package: Package, item: Item, category: str, hourly: str | Decimal) -> Price:
        self._price += 1
        made = Price(
            id=self._price, package_id=package.id, item=item, category=category, hourly=Decimal(hourly)
        )
        package.prices.append(made)
        return made

    def sizes(self, package: Package) -> None:
        for cores in CORES:
            named = f"{cores} x 2.0 GHz or higher Core" + ("s" if cores > 1 else "")
            item = self.item(
                key_name=f"GUEST_CORES_{cores}",
                description=named,
                category="guest_core",
                capacity=cores,
                units="CORE",
            )
            self.price(package, item, "guest_core", Decimal("0.023") * cores)
        for gigabytes in MEMORY_GB:
            item = self.item(
                key_name=f"RAM_{gigabytes}_GB",
                description=f"{gigabytes} GB",
                category="ram",
                capacity=gigabytes,
                units="GB",
            )
            self.price(package, item, "ram", Decimal("0.015") * gigabytes)

    def disks(self, package: Package) -> None:
        for local in (False, True):
            kind = "LOCAL" if local else "SAN"
            for size in FURTHER_DISKS_GB:
                item = self.item(
                    key_name=f"GUEST_DISK_{size}_GB_{kind}",
                    description=f"{size} GB ({kind})",
                    category="guest_disk1",
                    capacity=size,
                    units="GB",
                    local=local,
                )
                # The stock client takes an item's last price when an order names only the item.
                for category in reversed(DISK_CATEGORIES):
                    if category == "guest_disk0" and size not in FIRST_DISKS_GB:
                        continue
                    free = category == "guest_disk0" and size == 25
                    self.price(package, item, category, "0" if free else Decimal("0.0002") * size)

    def systems(self, package: Package, sold: Iterable[tuple[str, str, str, str]]) -> None:
        for code, description, vendor, hourly in sold:
            item = self.item(
                key_name=f"OS_{code.replace('-', '_')}",
                description=description,
                category="os",
                capacity=0,
                units="N/A",
                reference_code=code,
                vendor=vendor,
            )
            self.price(package, item, "os", hourly)

    def network(self, package: Package) -> None:
        for speed in PORT_SPEEDS:
            shown = "1 Gbps" if speed == 1000 else f"{speed} Mbps"
            for uplink, hourly in (
                ("Public & Private Network Uplinks", "0.015"),
                ("Private Network Uplink", "0.01"),
            ):
                description = f"{shown} {uplink}"
                item = self.item(
                    key_name=description.upper().replace(" & ", "_").replace(" ", "_"),
                    description=description,
                    category="port_speed",
                    capacity=speed,
                    units="Mbps",
                )
                self.price(package, item, "port_speed", hourly if speed == 1000 else "0")

    def rest(self, package: Package) -> None:
        for key_name, description, category, capacity in (
            ("BANDWIDTH_0_GB_2", "0 GB Bandwidth Allotment", "bandwidth", 0),
            ("BANDWIDTH_250_GB", "250 GB Bandwidth Allotment", "bandwidth", 250),
            ("1_IP_ADDRESS", "1 IP Address", "pri_ip_addresses", 1),
            ("1_IPV6_ADDRESS", "1 IPv6 Address", "pri_ipv6_addresses", 1),
            ("REBOOT_REMOTE_CONSOLE", "Reboot / Remote Console", "remote_management", 0),
            ("NOTIFICATION_EMAIL_AND_TICKET", "Email and Ticket", "notification", 0),
            ("UNLIMITED_SSL_VPN_USERS", "Unlimited SSL VPN Users", "vpn_management", 0),
        ):
            item = self.item(
                key_name=key_name, description=description, category=category, capacity=capacity, units="N/A"
            )
            self.price(package, item, category, "0")

    def flavors(self, package: Package) -> None:
        number = 400
        for family, sizes in FAMILIES.items():
            for size in sizes.split():
                cpus, _, memory = size.partition("x")
                for disk in (100,) if family in LOCAL_FAMILIES else FIRST_DISKS_GB:
                    number += 2
                    parts = (
                        package.find("guest_core", int(cpus)),
                        package.find("ram", int(memory)),
                        package.find("guest_disk0", disk, local=family in LOCAL_FAMILIES),
                    )
                    package.flavors.append(
                        Flavor(
                            id=number,
                            name=f"{family}_{cpus}X{memory}X{disk}",
                            cpus=int(cpus),
                            memory_gb=int(memory),
                            disk_gb=disk,
                            prices=tuple(price for price in parts if price is not None),
                        )
                    )

    def additions(self, package: Package, *, dedicated: bool) -> None:
        """Add the items that were introduced later.

        They come last, because existing sandboxes' orders refer to the earlier ids.
        """
        for key_name, description, category in (
            ("MONITORING_HOST_PING", "Host Ping", "monitoring"),
            ("AUTOMATED_NOTIFICATION", "Automated Notification", "response"),
            (
                "UNLIMITED_SSL_VPN_USERS_1_PPTP_VPN_USER_PER_ACCOUNT",
                "Unlimited SSL VPN Users & 1 PPTP VPN User per account",
                "vpn_management",
            ),
        ):
            item = self.item(
                key_name=key_name, description=description, category=category, capacity=0, units="N/A"
            )
            self.price(package, item, category, "0")
        for code, key_name, description, vendor in OLD_SYSTEMS:
            item = self.item(
                key_name=key_name,
                description=description,
                category="os",
                capacity=0,
                units="N/A",
                reference_code=code,
                vendor=vendor,
            )
            self.price(package, item, "os", "0")
        for units, kind, hourly in (
            ("PRIVATE_CORE", "Dedicated", "0.035"),
            ("DEDICATED_CORE", "Dedicated Host", "0"),
        ):
            for cores in CORES if dedicated else ():
                item = self.item(
                    key_name=f"GUEST_CORES_{cores}_{kind.upper().replace(' ', '_')}",
                    description=f"{cores} x 2.0 GHz or higher Cores ({kind})",
                    category="guest_core",
                    capacity=cores,
                    units=units,
                )
                self.price(package, item, "guest_core", Decimal(hourly) * cores)

    def hosts(self, package: Package) -> None:
        item = self.item(
            key_name="56_CORES_X_242_RAM_X_1_4_TB",
            description="56 Cores X 242 RAM X 1.2 TB",
            category="dedicated_virtual_hosts",
            capacity=56,
            units="CORE",
            bundle=(
                ("1_4_TB_LOCAL_STORAGE_DEDICATED_HOST_CAPACITY", "dedicated_host_disk", 1200),
                ("242_GB_RAM", "dedicated_host_ram", 242),
            ),
        )
        self.price(package, item, item.category, "3.2")

    def package(self, package: Package, *, flavors: bool) -> None:
        self.sizes(package)
        self.disks(package)
        self.systems(package, SYSTEMS)
        self.network(package)
        self.rest(package)
        if flavors:
            self.flavors(package)


def _build() -> dict[int, Package]:
    builder = _Builder()
    public = Package(
        id=PUBLIC_SERVER,
        key_name="PUBLIC_CLOUD_SERVER",
        name="Public Virtual Server (sandbox, invented prices)",
        type_key="VIRTUAL_SERVER_INSTANCE",
    )
    cloud = Package(
        id=CLOUD_SERVER,
        key_name="CLOUD_SERVER",
        name="Cloud Server (sandbox, invented prices)",
        type_key="VIRTUAL_SERVER_INSTANCE",
    )
    builder.package(public, flavors=True)
    builder.package(cloud, flavors=False)
    builder.additions(public, dedicated=False)
    builder.additions(cloud, dedicated=True)
    hosts = Package(
        id=DEDICATED_HOST,
        key_name="DEDICATED_HOST",
        name="Dedicated Host (sandbox, invented prices)",
        type_key="DEDICATED_HOST",
    )
    builder.hosts(hosts)
    for package in (public, cloud):
        builder.systems(package, LATER_SYSTEMS)
    return {public.id: public, cloud.id: cloud, hosts.id: hosts}


PACKAGES = _build()
PRICES = {price.id: price for package in PACKAGES.values() for price in package.prices}
FLAVORS = {flavor.id: flavor for package in PACKAGES.values() for flavor in package.flavors}
FLAVORS_BY_NAME = {flavor.name: flavor for flavor in FLAVORS.values()}
ITEMS = {item.id: item for package in PACKAGES.values() for item in package.items}
