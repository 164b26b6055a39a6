"""SoftLayer_Network_SecurityGroup in the sandbox's API, and the methods of servers' network interfaces.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

import uuid
from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import or_missing, refuse, refuse_missing
from galera_swarm.sandbox.api.records import stamp
from galera_swarm.sandbox.api.security import (
    BINDING,
    GROUP,
    LIMITS,
    RULE,
    bind,
    bindings,
    check_rule,
    put_rules,
    security_group,
)
from galera_swarm.sandbox.api.views.guests import guest_view, network_component
from galera_swarm.sandbox.api.wanted import as_dict, as_int, as_list

SERVICE = "Network_SecurityGroup"
_COMPONENT = "Virtual_Guest_Network_Component"


def security_groups(cloud: Cloud) -> list[dict[str, Any]]:
    """Return all security groups of the account."""
    return [_view(cloud, group) for group in cloud.store.objects(GROUP)]


def _view(cloud: Cloud, group: dict[str, Any]) -> dict[str, Any]:
    def bound() -> list[dict[str, Any]]:
        return [
            binding | {"networkComponent": _component(cloud, binding["networkComponentId"])}
            for binding in bindings(cloud, group_id=group["id"])
        ]

    return {**group, "accountId": ACCOUNT_ID, "networkComponentBindings": bound}


def _component(cloud: Cloud, number: int) -> dict[str, Any]:
    """Return a network component by its id: twice its guest's id, plus 1 for the public interface."""
    guest = cloud.guest(number // 2)
    if number % 2 and guest.private_only:
        refuse_missing(number)
    return network_component(cloud, guest, public=bool(number % 2))


def _request(**more: Any) -> dict[str, Any]:
    return {"requestId": uuid.uuid4().hex, **more}


@finder(SERVICE)
def _find(cloud: Cloud, call: Call) -> dict[str, Any]:
    return _view(cloud, security_group(cloud, object_id(call)))


@method(SERVICE, "getAllObjects", returns=f"{SERVICE}[]", root="securityGroups")
def _all(cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return security_groups(cloud)


@method(SERVICE, "getLimits")
def _limits(_cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return [{"typeKey": name, "value": value} for name, value in LIMITS.items()]


@method(SERVICE, "createObject", returns=SERVICE)
def _create(cloud: Cloud, call: Call) -> dict[str, Any]:
    template = as_dict("templateObject", call.arg(0))
    with cloud.store.write():
        if len(cloud.store.objects(GROUP)) >= LIMITS["SECURITY_GROUPS_PER_ACCOUNT"]:
            refuse("The account has as many security groups as it can have.")
        group = {
            "id": cloud.store.next_id(GROUP),
            "name": str(template.get("name") or ""),
            "description": str(template.get("description") or ""),
            "createDate": stamp(),
            "modifyDate": stamp(),
            "rules": [],
        }
        cloud.store.put_object(GROUP, group)
    return _view(cloud, group)


@method(SERVICE, "editObject")
def _edit(cloud: Cloud, call: Call) -> bool:
    changes = as_dict("templateObject", call.arg(0))
    edited = {name: str(changes[name]) for name in ("name", "description") if changes.get(name) is not None}
    with cloud.store.write():
        group = security_group(cloud, object_id(call))
        cloud.store.put_object(GROUP, group | edited | {"modifyDate": stamp()})
    return True


@method(SERVICE, "deleteObject")
def _delete(cloud: Cloud, call: Call) -> bool:
    with cloud.store.write():
        group = security_group(cloud, object_id(call))
        if bindings(cloud, group_id=group["id"]):
            refuse(f"Unable to delete security group {group['id']}: network components are attached to it.")
        others = [other for other in cloud.store.objects(GROUP) if other["id"] != group["id"]]
        if any(rule["remoteGroupId"] == group["id"] for other in others for rule in other["rules"]):
            refuse(f"Unable to delete security group {group['id']}: rules of other groups name it.")
        cloud.store.drop_object(GROUP, group["id"])
    return True


@method(SERVICE, "addRules")
def _add_rules(cloud: Cloud, call: Call) -> dict[str, Any]:
    with cloud.store.write():
        group = security_group(cloud, object_id(call))
        kept = {"securityGroupId": group["id"], "createDate": stamp(), "modifyDate": stamp()}
        added = [
            {"id": cloud.store.next_id(RULE), **check_rule(cloud, as_dict("ruleTemplates", rule)), **kept}
            for rule in as_list("ruleTemplates", call.arg(0))
        ]
        put_rules(cloud, group, [*group["rules"], *added])
    return _request(rules=added)


@method(SERVICE, "editRules")
def _edit_rules(cloud: Cloud, call: Call) -> dict[str, Any]:
    with cloud.store.write():
        group = security_group(cloud, object_id(call))
        rules = {rule["id"]: rule for rule in group["rules"]}
        edited = []
        for raw in as_list("ruleTemplates", call.arg(0)):
            changes = as_dict("ruleTemplates", raw)
            number = as_int("id", changes.get("id"))
            rule = or_missing(rules.get(number), number)
            rules[number] = rule | check_rule(cloud, rule | changes) | {"modifyDate": stamp()}
            edited.append(rules[number])
        put_rules(cloud, group, [*rules.values()])
    return _request(rules=edited)


@method(SERVICE, "removeRules")
def _remove_rules(cloud: Cloud, call: Call) -> dict[str, Any]:
    with cloud.store.write():
        group = security_group(cloud, object_id(call))
        removed = [as_int("ruleIds", number) for number in as_list("ruleIds", call.arg(0))]
        missing = {*removed} - {rule["id"] for rule in group["rules"]}
        if missing:
            refuse_missing(min(missing))
        put_rules(cloud, group, [rule for rule in group["rules"] if rule["id"] not in removed])
    return _request(rules=[])


@method(SERVICE, "attachNetworkComponents", "detachNetworkComponents")
def _bind(cloud: Cloud, call: Call) -> dict[str, Any]:
    with cloud.store.write():
        group = security_group(cloud, object_id(call))
        for raw in as_list("networkComponentIds", call.arg(0)):
            number = _component(cloud, as_int("networkComponentIds", raw))["id"]
            cloud.idle_guest(number // 2, "change the security groups of")
            if call.method == "attachNetworkComponents":
                bind(cloud, group["id"], number, in_force=False)
            else:
                for binding in bindings(cloud, group_id=group["id"], component=number):
                    cloud.store.drop_object(BINDING, binding["id"])
    return _request()


@finder(_COMPONENT)
def _find_component(cloud: Cloud, call: Call) -> dict[str, Any]:
    return _component(cloud, as_int("id", object_id(call)))


@method(_COMPONENT, "getGuest", returns="Virtual_Guest")
def _guest(cloud: Cloud, call: Call) -> dict[str, Any]:
    return guest_view(cloud, cloud.guest(as_int("id", object_id(call)) // 2))


@method(_COMPONENT, "securityGroupsReady")
def _ready(cloud: Cloud, call: Call) -> bool:
    """Return whether the component's groups filter already; false until its guest was restarted."""
    number = _component(cloud, as_int("id", object_id(call)))["id"]
    return all(binding["inForce"] for binding in bindings(cloud, component=number))
