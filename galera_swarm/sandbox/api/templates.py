"""Converts `Wanted`, the request for one server, into the argument of `placeOrder` (an order container).

The sandbox's SoftLayer API returns it from `generateOrderTemplate`, and places it for `createObject`. A
flavor, or preset, is a named combination of cores, memory and first disk.
"""

from typing import Any

from galera_swarm.sandbox.api.catalogue import CLOUD_SERVER, PACKAGES, PUBLIC_SERVER, Price
from galera_swarm.sandbox.api.fees import show_price
from galera_swarm.sandbox.api.hosts import on_host
from galera_swarm.sandbox.api.offers import DISK_CATEGORIES
from galera_swarm.sandbox.api.records import disk_device
from galera_swarm.sandbox.api.requests import GUEST_ORDER
from galera_swarm.sandbox.api.wanted import Wanted

_MB_PER_GB = 1024


def needed_prices(wanted: Wanted) -> list[Price]:
    """Return every price that this guest costs, those of its flavor included."""
    package = PACKAGES[PUBLIC_SERVER if wanted.flavor else CLOUD_SERVER]
    found: list[Price | None] = list(wanted.flavor.prices) if wanted.flavor else []
    disks = list(zip(DISK_CATEGORIES, wanted.disks_gb, strict=False))
    if not wanted.flavor:
        found += [
            package.cores(wanted.cpus, _cores_of(wanted)),
            package.find("ram", wanted.memory_mb // _MB_PER_GB),
        ]
    for category, size in disks[1:] if wanted.flavor else disks:
        found.append(package.find(category, size, local=wanted.local_disk))
    found.append(package.system(wanted.os_code))
    found.append(package.uplink(wanted.nic_mbps, private=wanted.private_only))
    if wanted.ipv6:
        found.append(package.find("pri_ipv6_addresses", 1))
    for category in ("bandwidth", "pri_ip_addresses", "remote_management", "notification", "vpn_management"):
        found.append(package.find(category, {"pri_ip_addresses": 1}.get(category, 0)))
    prices = [price for price in found if price is not None]
    return [on_host(price) for price in prices] if wanted.dedicated_host_id else prices


def _cores_of(wanted: Wanted) -> str:
    """Return the units of the cores: shared, single-tenant, or on a dedicated host."""
    if wanted.dedicated_host_id:
        return "DEDICATED_CORE"
    return "PRIVATE_CORE" if wanted.dedicated else "CORE"


def to_container(wanted: Wanted) -> dict[str, Any]:
    """Return the order container of one guest.

    The flavor's own prices are not named: the preset stands for them.
    """
    preset = {price.id for price in wanted.flavor.prices} if wanted.flavor else set()
    container: dict[str, Any] = {
        "complexType": GUEST_ORDER,
        "packageId": PUBLIC_SERVER if wanted.flavor else CLOUD_SERVER,
        "location": str(wanted.datacenter.id),
        "quantity": 1,
        "useHourlyPricing": wanted.hourly,
        "prices": [show_price(price) for price in needed_prices(wanted) if price.id not in preset],
        "virtualGuests": [_to_guest(wanted)],
        "sshKeys": [{"sshKeyIds": list(wanted.ssh_key_ids)}] if wanted.ssh_key_ids else [],
        "provisionScripts": [wanted.post_install_uri] if wanted.post_install_uri else [],
        "sourceVirtualGuestId": None,
        "imageTemplateId": int(wanted.image) if wanted.image else None,
        "hostId": wanted.dedicated_host_id,
    }
    if wanted.flavor:
        container["presetId"] = wanted.flavor.id
    return container


def _to_guest(wanted: Wanted) -> dict[str, Any]:
    def component(vlan: int | None, groups: tuple[int, ...]) -> dict[str, Any]:
        bound = [{"securityGroup": {"id": group}} for group in groups]
        return {
            **({"networkVlan": {"id": vlan}} if vlan else {}),
            **({"securityGroupBindings": bound} if bound else {}),
        }

    return {
        "hostname": wanted.hostname,
        "domain": wanted.domain,
        "startCpus": wanted.cpus,
        "maxMemory": wanted.memory_mb,
        "hourlyBillingFlag": wanted.hourly,
        "localDiskFlag": wanted.local_disk,
        "privateNetworkOnlyFlag": wanted.private_only,
        "dedicatedAccountHostOnlyFlag": wanted.dedicated,
        "transientGuestFlag": wanted.transient,
        "operatingSystemReferenceCode": wanted.os_code,
        "datacenter": {"name": wanted.datacenter.name},
        "networkComponents": [{"maxSpeed": wanted.nic_mbps}],
        "primaryNetworkComponent": component(wanted.public_vlan, wanted.public_groups),
        "primaryBackendNetworkComponent": component(wanted.private_vlan, wanted.private_groups),
        "blockDevices": [
            {"device": disk_device(index), "diskImage": {"capacity": size}}
            for index, size in enumerate(wanted.disks_gb)
        ],
        "userData": [{"value": value} for value in wanted.user_data],
        "supplementalCreateObjectOptions": {
            "bootMode": wanted.boot_mode,
            "flavorKeyName": wanted.flavor.name if wanted.flavor else None,
        },
    }
