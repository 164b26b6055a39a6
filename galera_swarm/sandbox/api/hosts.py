"""Dedicated hosts in the sandbox's SoftLayer API: machines that an account rents whole for its guests.

Cores, memory, local disks and uplinks of these guests are included in the host's price. That, and the rule
for hourly billing, are from IBM's guide (vsi_dedicated_pricing).
"""

from collections.abc import Sequence
from dataclasses import asdict, replace
from decimal import Decimal
from typing import Any

from galera_swarm.sandbox.api.catalogue import DEDICATED_HOST, PACKAGES, Price
from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import or_missing, refuse, refuse_as
from galera_swarm.sandbox.api.places import BY_ROUTER
from galera_swarm.sandbox.api.records import Guest, Host, PriceLine, stamp
from galera_swarm.sandbox.api.wanted import (
    Wanted,
    as_dict,
    as_flag,
    as_int,
    as_list,
    check_domain,
    check_hostname,
)

KIND = "dedicated_host"
_MB_PER_GB = 1024
_INCLUDED = ("guest_core", "ram", "port_speed")


def all_hosts(cloud: Cloud) -> list[Host]:
    """Return all hosts, including cancelled ones, oldest first."""
    found = []
    for document in cloud.store.objects(KIND):
        lines = [PriceLine(**line) for line in document["lines"]]
        found.append(Host(**{**document, "lines": lines}))
    return found


def hosts(cloud: Cloud) -> list[Host]:
    """Return the hosts that are not cancelled."""
    return [host for host in all_hosts(cloud) if host.cancel_date is None]


def host_of(cloud: Cloud, host_id: object) -> Host:
    """Return a host by its id."""
    return or_missing(next((host for host in hosts(cloud) if str(host.id) == str(host_id)), None), host_id)


def put_host(cloud: Cloud, host: Host) -> None:
    """Store a host as it is now."""
    cloud.store.put_object(KIND, asdict(host))


def guests_on(cloud: Cloud, host_id: int) -> list[Guest]:
    """Return the guests that take up room on a host."""
    return [guest for guest in cloud.store.guests() if guest.dedicated_host_id == host_id]


def used_capacity(cloud: Cloud, host: Host) -> tuple[int, int, int]:
    """Return the cores, the GB of memory and the GB of local disks that a host's guests use."""
    return _sum([_size(guest) for guest in guests_on(cloud, host.id)])


def _size(guest: Guest | Wanted) -> tuple[int, int, int]:
    disks = sum(guest.disks_gb) if guest.local_disk else 0
    return guest.cpus, guest.memory_mb // _MB_PER_GB, disks


def _sum(sizes: Sequence[tuple[int, int, int]]) -> tuple[int, int, int]:
    return sum(each[0] for each in sizes), sum(each[1] for each in sizes), sum(each[2] for each in sizes)


def check_host_capacity(cloud: Cloud, wanted: Sequence[Wanted]) -> None:
    """Refuse guests that their dedicated host cannot take."""
    for number in {each.dedicated_host_id for each in wanted} - {None}:
        host = host_of(cloud, number)
        joining = [each for each in wanted if each.dedicated_host_id == number]
        if any(each.datacenter.name != host.datacenter for each in joining):
            refuse(f"Could not place order. Dedicated host {host.id} is in {host.datacenter}.")
        if host.hourly and not all(each.hourly for each in joining):
            refuse(f"Could not place order. Guests of dedicated host {host.id} are billed by the hour.")
        cpus, memory, disk = _sum([used_capacity(cloud, host), *map(_size, joining)])
        if cpus > host.cpus or memory > host.memory_gb or disk > host.disk_gb:
            refuse(f"Could not place order. Dedicated host {host.id} has no room for {joining[0].hostname}.")


def on_host(price: Price) -> Price:
    """Return the price for a guest on a dedicated host."""
    is_included = price.category in _INCLUDED or price.item.local
    return replace(price, hourly=Decimal(0)) if is_included else price


def read_hosts(container: dict[str, Any]) -> tuple[Price, list[Host]]:
    """Return the hosts that an order container asks for, without ids, and the price of each."""
    named = [as_dict("prices", price).get("id") for price in as_list("prices", container.get("prices"))]
    found = [price for price in PACKAGES[DEDICATED_HOST].prices if price.id in named]
    if len(found) != 1 or len(named) != 1:
        refuse_as("Order", "An order of dedicated hosts names exactly one of their prices.")
    made = []
    for raw in as_list("hardware", container.get("hardware")):
        wanted = as_dict("hardware", raw)
        network = as_dict("primaryBackendNetworkComponent", wanted.get("primaryBackendNetworkComponent"))
        router = as_int("router.id", as_dict("router", network.get("router")).get("id"))
        place = BY_ROUTER.get(router)
        if place is None or place.private_router != router:
            refuse_as("Order", "A dedicated host needs a back-end router: getAvailableRouters lists them.")
        if str(container.get("location")) not in (place.region, place.name, str(place.id)):
            refuse_as("Order", f"Router {router} is not in {container.get('location')}.")
        room = {category: capacity for _, category, capacity in found[0].item.bundle}
        made.append(
            Host(
                id=0,
                order_id=0,
                name=check_hostname(wanted.get("hostname")),
                domain=check_domain(wanted.get("domain")),
                datacenter=place.name,
                cpus=found[0].item.capacity,
                memory_gb=room["dedicated_host_ram"],
                disk_gb=room["dedicated_host_disk"],
                create_date=stamp(),
                modify_date=stamp(),
                hourly=as_flag(container.get("useHourlyPricing")),
            )
        )
    if not made:
        refuse_as("Order", "An order of dedicated hosts names them in hardware.")
    return found[0], made
