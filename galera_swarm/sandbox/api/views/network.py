"""The objects that the sandbox's SoftLayer API returns for datacenters, routers, VLANs, subnets and
addresses.

A value that is a function is evaluated only if the request's object mask or filter needs that property.
"""

from ipaddress import ip_address
from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.places import DATACENTERS, PUBLIC_NETWORK_6, VLANS, Datacenter, Vlan
from galera_swarm.sandbox.api.records import Guest
from galera_swarm.sandbox.api.tagging import SUBNET, VLAN, references


def location(place: Datacenter) -> dict[str, Any]:
    """Return the SoftLayer_Location."""
    return {
        "id": place.id,
        "name": place.name,
        "longName": place.long_name,
        "statusId": 2,
        "regions": lambda: [region(place)],
        "priceGroups": [],
        "groups": [],
    }


def region(place: Datacenter) -> dict[str, Any]:
    """Return the SoftLayer_Location_Region."""
    return {
        "keyname": place.region,
        "description": f"{place.name.upper()} - {place.long_name}",
        "sortOrder": place.index,
        "location": lambda: {
            "locationId": place.id,
            "location": lambda: location(place),
            "locationPackageDetails": [{"locationId": place.id, "isAvailable": 1}],
        },
        "locations": lambda: [{"location": {"id": place.id, "name": place.name}}],
    }


def pod(place: Datacenter) -> dict[str, Any]:
    """Return the SoftLayer_Network_Pod."""
    return {
        "name": place.pod,
        "capabilities": ["SUPPORTS_MULTIPLE_SUBNETS"],
        "datacenterId": place.id,
        "datacenterName": place.name,
        "datacenterLongName": place.long_name,
        "frontendRouterId": place.public_router,
        "frontendRouterName": f"fcr01a.{place.name}",
        "backendRouterId": place.private_router,
        "backendRouterName": f"bcr01a.{place.name}",
    }


def router(place: Datacenter, *, public: bool) -> dict[str, Any]:
    """Return the SoftLayer_Hardware_Router."""
    hostname = f"{'fcr' if public else 'bcr'}01a.{place.name}"
    return {
        "id": place.public_router if public else place.private_router,
        "hostname": hostname,
        "domain": "softlayer.com",
        "fullyQualifiedDomainName": f"{hostname}.softlayer.com",
        "datacenter": lambda: location(place),
        "topLevelLocation": lambda: location(place),
    }


def routers() -> list[dict[str, Any]]:
    """Return every router of every datacenter."""
    return [router(place, public=public) for place in DATACENTERS for public in (True, False)]


def vlan(cloud: Cloud, known: Vlan) -> dict[str, Any]:
    """Return the SoftLayer_Network_Vlan. `sandbox.api.services.network` completes its guests."""
    edits = cloud.store.edits("vlan", known.id)
    kind = "fcr01a" if known.public else "bcr01a"
    return {
        "id": known.id,
        "accountId": ACCOUNT_ID,
        "vlanNumber": known.number,
        "name": edits.get("name", ""),
        "note": edits.get("note", ""),
        "primarySubnetId": known.subnet_id,
        "fullyQualifiedName": f"{known.place.name}.{kind}.{known.number}",
        "networkSpace": "PUBLIC" if known.public else "PRIVATE",
        "podName": known.place.pod,
        "datacenter": lambda: location(known.place),
        "tagReferences": lambda: references(cloud, VLAN, known.id, edits.get("tags", [])),
        "virtualGuests": lambda: [guest_stub(guest) for guest in guests_of(cloud, known)],
        "subnets": lambda: [subnet(cloud, known)],
        "primarySubnets": lambda: [subnet(cloud, known)],
        "primarySubnet": lambda: subnet(cloud, known),
        "primaryRouter": lambda: router(known.place, public=known.public),
        "totalPrimaryIpAddressCount": known.network.num_addresses,
    }


def guests_of(cloud: Cloud, known: Vlan) -> list[Guest]:
    """Return the visible guests on a VLAN."""
    return [guest for guest in cloud.visible_guests() if known.id in (guest.public_vlan, guest.private_vlan)]


def guest_stub(guest: Guest) -> dict[str, Any]:
    """Return a guest as networks show it: names and addresses."""
    ready = guest.provision_date is not None
    return {
        "id": guest.id,
        "hostname": guest.hostname,
        "domain": guest.domain,
        "fullyQualifiedDomainName": guest.fqdn,
        "globalIdentifier": guest.global_identifier,
        "primaryIpAddress": guest.public_ip if ready else None,
        "primaryBackendIpAddress": guest.private_ip if ready else None,
    }


def subnet(cloud: Cloud, known: Vlan, *, version: int = 4) -> dict[str, Any]:
    """Return the SoftLayer_Network_Subnet: the primary subnet of a VLAN, or its IPv6 one."""
    network = known.network if version == 4 else PUBLIC_NETWORK_6
    number = known.subnet_id if version == 4 else known.subnet6_id
    edits = cloud.store.edits("subnet", number)
    shown = {
        "id": number,
        "networkIdentifier": str(network.network_address),
        "netmask": str(network.netmask),
        "cidr": network.prefixlen,
        "gateway": str(network[1]),
        "broadcastAddress": str(network.broadcast_address) if version == 4 else "",
        "subnetType": "PRIMARY" if version == 4 else "PRIMARY_6",
        "networkVlanId": known.id,
        "version": version,
        "usableIpAddressCount": min(network.num_addresses, 2**31) - 3,
        "totalIpAddresses": min(network.num_addresses, 2**31 - 1),
        "note": edits.get("note", ""),
        "addressSpace": "PUBLIC" if known.public else "PRIVATE",
        "podName": known.place.pod,
    }
    return shown | {
        "datacenter": lambda: location(known.place),
        "networkVlan": lambda: vlan(cloud, known),
        "tagReferences": lambda: references(cloud, SUBNET, number, edits.get("tags", [])),
        "virtualGuests": lambda: [
            guest_stub(guest) for guest in guests_of(cloud, known) if version == 4 or guest.public_ipv6
        ],
        "ipAddresses": lambda: _addresses(cloud, known, shown),
    }


def subnets_of(cloud: Cloud, known: Vlan) -> list[dict[str, Any]]:
    """Return the subnets of a VLAN that guests have addresses of."""
    guests = guests_of(cloud, known)
    found = [subnet(cloud, known)] if guests else []
    if known.public and any(guest.public_ipv6 for guest in guests):
        found.append(subnet(cloud, known, version=6))
    return found


def _addresses(cloud: Cloud, known: Vlan, shown: dict[str, Any]) -> list[dict[str, Any]]:
    """Return all addresses of an IPv4 subnet, and of an IPv6 one those in use."""
    users = {}
    for guest in guests_of(cloud, known):
        public = guest.public_ip if shown["version"] == 4 else guest.public_ipv6
        users[public if known.public else guest.private_ip] = guest
    if shown["version"] == 4:
        texts = [str(address) for address in known.network]
    else:
        texts = sorted(text for text in users if text)
    notes = cloud.store.documents("address")
    found = []
    for text in texts:
        number = shown["id"] * 1000 + int(ip_address(text)) % 256
        user = users.get(text)
        found.append(
            {
                "id": number,
                "ipAddress": text,
                "subnetId": shown["id"],
                "note": notes.get(number, {}).get("note", ""),
                "isNetwork": text == shown["networkIdentifier"],
                "isGateway": text == shown["gateway"],
                "isBroadcast": text == shown["broadcastAddress"],
                "isReserved": False,
                "subnet": shown,
                "virtualGuest": guest_stub(user) if user else None,
            }
        )
    return found


def address(cloud: Cloud, wanted: str) -> dict[str, Any] | None:
    """Return the SoftLayer_Network_Subnet_IpAddress of an address or id; None outside the guests' subnets."""
    for known in VLANS.values():
        for each in subnets_of(cloud, known):
            for found in each["ipAddresses"]():
                if wanted in (found["ipAddress"], str(found["id"])):
                    return dict(found)
    return None
