"""SoftLayer_Virtual_PlacementGroup in the sandbox's API: groups that spread servers over different hosts.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters. The
refusals follow IBM's guide (vsi_placegroup, vsi_managing_placegroup); the exact messages are not known.
"""

from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import refuse, refuse_missing, refuse_value
from galera_swarm.sandbox.api.placement import KIND, group_of, guests_in
from galera_swarm.sandbox.api.places import BY_ROUTER, DATACENTERS
from galera_swarm.sandbox.api.records import stamp
from galera_swarm.sandbox.api.views.guests import guest_view
from galera_swarm.sandbox.api.views.network import router
from galera_swarm.sandbox.api.wanted import as_dict, as_int

SERVICE = "Virtual_PlacementGroup"
_RULE = {"id": 1, "keyName": "SPREAD", "name": "SPREAD"}


def placement_groups(cloud: Cloud) -> list[dict[str, Any]]:
    """Return all placement groups of the account."""
    return [_view(cloud, group) for group in cloud.store.objects(KIND)]


def _view(cloud: Cloud, group: dict[str, Any]) -> dict[str, Any]:
    place = BY_ROUTER[group["backendRouterId"]]
    return {
        **group,
        "accountId": ACCOUNT_ID,
        "rule": _RULE,
        "backendRouter": lambda: router(place, public=False),
        "guests": lambda: [guest_view(cloud, guest) for guest in guests_in(cloud, group["id"])],
    }


@finder(SERVICE)
def _find(cloud: Cloud, call: Call) -> dict[str, Any]:
    return _view(cloud, group_of(cloud, object_id(call)))


@method(SERVICE, "createObject", returns=SERVICE)
def _create(cloud: Cloud, call: Call) -> dict[str, Any]:
    template = as_dict("templateObject", call.arg(0))
    number = as_int("backendRouterId", template.get("backendRouterId"))
    place = BY_ROUTER.get(number)
    if place is None or place.private_router != number:
        refuse_value("backendRouterId", number, "It must be one of getAvailableRouters.")
    if as_int("ruleId", template.get("ruleId")) != _RULE["id"]:
        refuse_missing(template.get("ruleId"))
    with cloud.store.write():
        group = {
            "id": cloud.store.next_id(KIND),
            "name": _free_name(cloud, template.get("name")),
            "backendRouterId": number,
            "ruleId": _RULE["id"],
            "createDate": stamp(),
            "modifyDate": None,
        }
        cloud.store.put_object(KIND, group)
    return _view(cloud, group)


def _free_name(cloud: Cloud, given: Any, but: object = None) -> str:
    """Return the given name; refuse it if it is empty, or if a group other than `but` has it."""
    name = str(given or "").strip()
    if not name:
        refuse_value("name", given, "A placement group has a name.")
    if any(group["name"] == name and group["id"] != but for group in cloud.store.objects(KIND)):
        refuse_value("name", name, "The account has a placement group of that name.")
    return name


@method(SERVICE, "editObject")
def _edit(cloud: Cloud, call: Call) -> bool:
    changes = as_dict("templateObject", call.arg(0))
    with cloud.store.write():
        group = group_of(cloud, object_id(call))
        for name in ("backendRouterId", "ruleId"):
            if changes.get(name) not in (None, group[name]):
                refuse_value(name, changes[name], "Of a placement group only the name can be changed.")
        name = _free_name(cloud, changes.get("name", group["name"]), but=group["id"])
        cloud.store.put_object(KIND, group | {"name": name, "modifyDate": stamp()})
    return True


@method(SERVICE, "deleteObject")
def _delete(cloud: Cloud, call: Call) -> bool:
    with cloud.store.write():
        group = group_of(cloud, object_id(call))
        left = guests_in(cloud, group["id"])
        if left:
            names = ", ".join(guest.fqdn for guest in left)
            refuse(f"Unable to delete placement group {group['id']}: it has guests ({names}).")
        cloud.store.drop_object(KIND, group["id"])
    return True


@method(SERVICE, "getAvailableRouters", returns="Hardware[]")
def _routers(_cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    requested = call.arg(0)
    places = [
        place for place in DATACENTERS if requested is None or place.id == as_int("datacenterId", requested)
    ]
    return [router(place, public=False) | {"accountId": ACCOUNT_ID} for place in places]


@method("Virtual_PlacementGroup_Rule", "getAllObjects")
def _rules(_cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return [_RULE]
