"""Validates an upgrade order in the sandbox's SoftLayer API, and computes the server's new sizes.

ordering.py applies the result. The order (a container) names one guest, and prices or a preset (flavor).
"""

from dataclasses import dataclass
from typing import Any

from galera_swarm.sandbox.api.catalogue import FLAVORS, PACKAGES, Flavor, Price
from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import or_missing, refuse, refuse_as, refuse_unimplemented
from galera_swarm.sandbox.api.hosts import on_host
from galera_swarm.sandbox.api.offers import CATEGORY_IDS, DISK_CATEGORIES
from galera_swarm.sandbox.api.records import MAX_DISKS, Guest
from galera_swarm.sandbox.api.requests import order_price
from galera_swarm.sandbox.api.wanted import as_dict, as_int, as_list

_MB_PER_GB = 1024


@dataclass(frozen=True, kw_only=True)
class Upgrade:
    """A guest with the sizes that it will have."""

    guest: Guest
    prices: list[Price]
    flavor: Flavor | None
    cpus: int
    dedicated: bool
    memory_mb: int
    nic_mbps: int
    disks_gb: tuple[int, ...]
    new_disks: tuple[int, ...]
    """Positions of the new, empty disks, including any that replace an old disk."""


def plan_upgrade(cloud: Cloud, container: dict[str, Any]) -> Upgrade:
    """Read and check an upgrade container; raises `ApiError` where the cloud refuses it."""
    guests = as_list("virtualGuests", container.get("virtualGuests"))
    if len(guests) != 1:
        refuse_as("Order", "An upgrade order names exactly one guest in virtualGuests.")
    guest = cloud.idle_guest(as_dict("virtualGuests", guests[0]).get("id"), "upgrade")
    flavor = _flavor(guest, container.get("presetId"))
    chosen = _prices(guest, as_list("prices", container.get("prices")))
    if not chosen and flavor is None:
        refuse_as("Order", "An upgrade order needs prices or a preset.")
    prices = (list(flavor.prices) if flavor else []) + [price for _, price in chosen]
    sizes = {category: price.item.capacity for category, price in chosen}
    cores = next((price.item for category, price in chosen if category == "guest_core"), None)
    disks, new_disks = _disks(guest, chosen)
    return Upgrade(
        guest=guest,
        prices=prices,
        flavor=flavor,
        cpus=flavor.cpus if flavor else sizes.get("guest_core", guest.cpus),
        dedicated=cores.units != "CORE" if cores else guest.dedicated,
        memory_mb=flavor.memory_gb * _MB_PER_GB
        if flavor
        else sizes.get("ram", 0) * _MB_PER_GB or guest.memory_mb,
        nic_mbps=sizes.get("port_speed", guest.nic_mbps),
        disks_gb=disks,
        new_disks=new_disks,
    )


def _flavor(guest: Guest, preset: Any) -> Flavor | None:
    if not preset:
        return None
    flavor = or_missing(FLAVORS.get(as_int("presetId", preset)), preset)
    if guest.flavor is None:
        refuse(f"Could not place order. Guest {guest.id} was not ordered with a flavor.")
    if flavor.local != guest.local_disk:
        refuse("Could not place order. An upgrade cannot switch between local and SAN disks.")
    if flavor.disk_gb != guest.disks_gb[0]:
        refuse("Could not place order. An upgrade cannot change the first disk.")
    return flavor


def _prices(guest: Guest, entries: list[Any]) -> list[tuple[str, Price]]:
    """Return each ordered price with its category; the order may name another, such as a disk's position."""
    chosen = []
    by_id = {number: code for code, number in CATEGORY_IDS.items()}
    for entry in entries:
        category, price = order_price(entry)
        for named in as_list("categories", as_dict("prices", entry).get("categories")):
            requested = named.get("categoryCode") or by_id.get(as_int("categories.id", named.get("id") or 0))
            category = requested or category
        if guest.flavor and category in ("guest_core", "ram"):
            refuse("Could not place order. A guest with a flavor is upgraded by its preset only.")
        moved = PACKAGES[guest.package_id].find(category, price.item.capacity, local=price.item.local)
        price = price if price.category == category or moved is None else moved
        if category == "guest_core" and not _is_for(guest, price):
            refuse(
                "Could not place order. Guests on a dedicated host have cores of their own, and no others do."
            )
        chosen.append((category, on_host(price) if guest.dedicated_host_id else price))
    return chosen


def _is_for(guest: Guest, price: Price) -> bool:
    """Return whether the cores suit the guest: a dedicated host's guests have their own kind of cores."""
    return (price.item.units == "DEDICATED_CORE") == (guest.dedicated_host_id is not None)


def _disks(guest: Guest, chosen: list[tuple[str, Price]]) -> tuple[tuple[int, ...], tuple[int, ...]]:
    """Return the sizes of all disks after the upgrade, and which are new.

    Ordering an existing disk replaces it with an empty one. A disk of the other kind (local on a guest with
    SAN disks) is added beside it, unused (softlayer.github.io#127, bosh-softlayer-cpi-release#294).
    """
    disks, new = list(guest.disks_gb), []
    for category, price in chosen:
        if category not in DISK_CATEGORIES:
            continue
        index, size = DISK_CATEGORIES.index(category), price.item.capacity
        if guest.local_disk and (index >= len(disks) or not price.item.local):
            refuse("Could not place order. A guest with local disks takes no further disk.")
        if price.item.local != guest.local_disk:
            index = len(disks)
        if index >= MAX_DISKS:
            refuse(f"Could not place order. A guest has at most {MAX_DISKS} disks.")
        if index > len(disks):
            refuse(f"Could not place order. Disk {index} cannot be added before disk {len(disks)}.")
        if index == 0:
            refuse_unimplemented("another first disk for a server that is there: order a server")
        if index < len(disks) and disks[index] == size:
            refuse(f"Could not place order. Guest {guest.id} has this disk of {size} GB already.")
        disks[index:] = [size, *disks[index + 1 :]]
        new.append(index)
    return tuple(disks), tuple(new)


def upgrade_prices(guest: Guest) -> list[Price]:
    """Return the prices that an upgrade of this guest can choose from, including its current ones."""
    kinds = (
        ("port_speed", *DISK_CATEGORIES)
        if guest.flavor
        else ("guest_core", "ram", "port_speed", *DISK_CATEGORIES)
    )
    offered = [
        price
        for price in PACKAGES[guest.package_id].prices
        if price.category in kinds and (price.category != "guest_core" or _is_for(guest, price))
    ]
    # Disks of both kinds are offered, whichever the guest has; only the order of the two is made up here.
    return sorted(
        offered, key=lambda price: price.category in DISK_CATEGORIES and price.item.local != guest.local_disk
    )
