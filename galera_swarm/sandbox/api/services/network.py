"""SoftLayer's services for datacenters, routers, VLANs, subnets and addresses, in the sandbox's API.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import or_missing, refuse_missing
from galera_swarm.sandbox.api.places import BY_ID, DATACENTERS, VLANS, Datacenter, Vlan
from galera_swarm.sandbox.api.tagging import SUBNET, VLAN, read_tags, set_tags
from galera_swarm.sandbox.api.views.guests import guest_view
from galera_swarm.sandbox.api.views.network import address, location, pod, router, subnet, vlan
from galera_swarm.sandbox.api.wanted import as_dict, as_int


@finder("Location")
def _location(_cloud: Cloud, call: Call) -> dict[str, Any]:
    return location(_datacenter(object_id(call)))


def _datacenter(number: object) -> Datacenter:
    return or_missing(BY_ID.get(as_int("id", number)), number)


@method("Location", "getDatacenters", returns="Location[]")
@method("Location_Datacenter", "getDatacenters", returns="Location[]")
def _datacenters(_cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return [location(known) for known in DATACENTERS]


@method("Location_Datacenter", "getHardwareRouters", returns="Hardware_Router[]", root="hardwareRouters")
def _routers(_cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    known = _datacenter(object_id(call))
    return [router(known, public=True), router(known, public=False)]


@method("Network_Pod", "getAllObjects", returns="Network_Pod[]")
def _pods(_cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return [pod(known) for known in DATACENTERS]


def _vlan_of(call: Call) -> Vlan:
    return or_missing(VLANS.get(as_int("id", object_id(call))), call.object_id)


@finder("Network_Vlan")
def _vlan(cloud: Cloud, call: Call) -> dict[str, Any]:
    known = _vlan_of(call)
    guests = [each for each in cloud.visible_guests() if known.id in (each.public_vlan, each.private_vlan)]
    return vlan(cloud, known) | {"virtualGuests": lambda: [guest_view(cloud, each) for each in guests]}


@method("Network_Vlan", "editObject")
def _edit_vlan(cloud: Cloud, call: Call) -> bool:
    changes = as_dict("templateObject", call.arg(0))
    kept = {name: str(changes[name]) for name in ("name", "note") if changes.get(name) is not None}
    cloud.store.edit("vlan", _vlan_of(call).id, kept)
    return True


@method("Network_Vlan", "setTags")
def _tag_vlan(cloud: Cloud, call: Call) -> bool:
    set_tags(cloud, VLAN, _vlan_of(call).id, read_tags(call.arg(0, "")))
    return True


@finder("Network_Subnet")
def _subnet(cloud: Cloud, call: Call) -> dict[str, Any]:
    number = as_int("id", object_id(call))
    for known in VLANS.values():
        if number == known.subnet_id:
            return subnet(cloud, known)
        if number == known.subnet6_id and known.public:
            return subnet(cloud, known, version=6)
    refuse_missing(call.object_id)


@method("Network_Subnet", "editNote")
def _note_subnet(cloud: Cloud, call: Call) -> bool:
    cloud.store.edit("subnet", _subnet(cloud, call)["id"], {"note": str(call.arg(0, ""))})
    return True


@method("Network_Subnet", "setTags")
def _tag_subnet(cloud: Cloud, call: Call) -> bool:
    set_tags(cloud, SUBNET, _subnet(cloud, call)["id"], read_tags(call.arg(0, "")))
    return True


@finder("Network_Subnet_IpAddress")
def _address(cloud: Cloud, call: Call) -> dict[str, Any]:
    return or_missing(address(cloud, str(object_id(call))), call.object_id)


@method("Network_Subnet_IpAddress", "getByIpAddress", returns="Network_Subnet_IpAddress")
def _by_address(cloud: Cloud, call: Call) -> dict[str, Any] | None:
    return address(cloud, str(call.arg(0)))


@method("Network_Subnet_IpAddress", "editObject")
def _note_address(cloud: Cloud, call: Call) -> bool:
    changes = as_dict("templateObject", call.arg(0))
    cloud.store.edit("address", _address(cloud, call)["id"], {"note": str(changes.get("note") or "")})
    return True
