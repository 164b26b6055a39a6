"""Builds the order of a SoftLayer guest (a virtual server), which price.py then verifies.

The API's generateOrderTemplate turns `create_template`'s result into an order; `complete_order` finishes it.
"""

from collections.abc import Mapping
from typing import Any

from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.mark import sign

# Device 1 is the swap partition; extra disks begin at device 2.
_DEVICES = ("0", "2", "3", "4", "5")
# The API refuses disks together with an image (softlayer-python#325). So such an order is generated with an
# operating system, whose price is then removed, as terraform-provider-ibm does.
_NO_SYSTEM = "UBUNTU_LATEST"


def create_template(inputs: GuestInputs) -> dict[str, Any]:
    """Return the object of Virtual_Guest::generateOrderTemplate."""
    template: dict[str, Any] = {
        "hostname": inputs.hostname,
        "domain": inputs.domain,
        "datacenter": {"name": inputs.datacenter},
        "hourlyBillingFlag": inputs.hourly,
        "privateNetworkOnlyFlag": inputs.private_only,
        "networkComponents": [{"maxSpeed": inputs.nic_speed}],
        "blockDevices": [
            {"device": device, "diskImage": {"capacity": size}}
            for device, size in zip(_DEVICES, inputs.disks, strict=False)
        ],
    }
    if inputs.flavor:
        template["supplementalCreateObjectOptions"] = {"flavorKeyName": inputs.flavor}
    else:
        template["startCpus"] = inputs.cpus
        template["maxMemory"] = inputs.memory_mb
        template["localDiskFlag"] = inputs.local_disk
    template["operatingSystemReferenceCode"] = _NO_SYSTEM if inputs.image_id else inputs.os_code
    template |= _components(inputs)
    if inputs.ssh_key_ids:
        template["sshKeys"] = [{"id": key} for key in inputs.ssh_key_ids]
    if inputs.post_install_uri:
        template["postInstallScriptUri"] = inputs.post_install_uri
    if inputs.transient:
        template["transientGuestFlag"] = True
    if inputs.dedicated:
        template["dedicatedAccountHostOnlyFlag"] = True
    if inputs.dedicated_host_id is not None:
        template["dedicatedHost"] = {"id": inputs.dedicated_host_id}
    return template


def _components(inputs: GuestInputs, *, ordered: bool = False) -> dict[str, Any]:
    """Return the settings of the network interfaces, for the template or, if `ordered`, for the order.

    A security group that is attached later filters only after a restart. The private interface gets none: the
    cloud provisions through it, and hangs if it is blocked.
    """
    public = _network(inputs.public_vlan_id, inputs.public_subnet_id, ordered=ordered)
    if inputs.security_group_id is not None:
        public["securityGroupBindings"] = [{"securityGroup": {"id": inputs.security_group_id}}]
    private = _network(inputs.private_vlan_id, inputs.private_subnet_id, ordered=ordered)
    return {
        **({"primaryNetworkComponent": public} if public else {}),
        **({"primaryBackendNetworkComponent": private} if private else {}),
    }


def _network(vlan_id: int | None, subnet_id: int | None, *, ordered: bool) -> dict[str, Any]:
    if vlan_id is None:
        return {}
    # As slcli names it in a template, and terraform-provider-ibm in an order.
    subnet = {"primarySubnetId": subnet_id} if ordered else {"primarySubnet": {"id": subnet_id}}
    return {"networkVlan": {"id": vlan_id, **({} if subnet_id is None else subnet)}}


def complete_order(container: Mapping[str, Any], inputs: GuestInputs) -> dict[str, Any]:
    """Add what generateOrderTemplate drops: user data with the ownership tag, subnets, image, group, host."""
    order = dict(container)
    guests = [dict(guest) for guest in order.get("virtualGuests") or [{}]]
    guests[0]["userData"] = [{"value": sign(inputs.user_data, inputs.mark)}]
    guests[0] |= _components(inputs, ordered=True)
    if inputs.image_id:
        order["prices"] = [price for price in order.get("prices") or [] if not _is_system(price)]
        order["imageTemplateGlobalIdentifier"] = inputs.image_id
        guests[0].pop("operatingSystemReferenceCode", None)
        guests[0]["blockDeviceTemplateGroup"] = {"globalIdentifier": inputs.image_id}
    if inputs.placement_group_id is not None:
        guests[0]["placementGroupId"] = inputs.placement_group_id
    order["virtualGuests"] = guests
    if inputs.dedicated_host_id is not None:
        order["hostId"] = inputs.dedicated_host_id
    return order


def _is_system(price: Mapping[str, Any]) -> bool:
    """Return whether the price is for an operating system; not every response includes the category."""
    categories = {category.get("categoryCode") for category in price.get("categories") or []}
    return "os" in categories or "ubuntu" in str((price.get("item") or {}).get("description")).lower()
