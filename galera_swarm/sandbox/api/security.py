"""Security groups in the sandbox's SoftLayer API: their rules, their bindings, and the limits of both.

A binding attaches a group to a network component, which is the public or private interface of a guest.
Limits and refusals follow IBM's guide (security-groups: sg_perf_limits, sg_guidelines) and the API's
reference. The cloud's exact messages are not known.
"""

import ipaddress
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import or_missing, refuse, refuse_value
from galera_swarm.sandbox.api.records import stamp
from galera_swarm.sandbox.api.wanted import as_int

GROUP, RULE, BINDING = "security_group", "security_rule", "security_binding"
LIMITS: Mapping[str, int] = {
    "SECURITY_GROUPS_PER_ACCOUNT": 500,
    "SECURITY_GROUPS_PER_NETWORK_COMPONENT": 5,
    "RULES_PER_SECURITY_GROUP": 50,
    "REMOTE_RULES_PER_SECURITY_GROUP": 5,
    "NETWORK_COMPONENTS_PER_SECURITY_GROUP": 100,
}
_PROTOCOLS = ("icmp", "tcp", "udp", "vrrp")


def component_id(guest_id: int, *, public: bool) -> int:
    """Return the id of a guest's network component; half of it, rounded down, is the guest's id."""
    return guest_id * 2 + int(public)


def security_group(cloud: Cloud, group_id: object) -> dict[str, Any]:
    """Return a group by its id."""
    found = next((group for group in cloud.store.objects(GROUP) if str(group["id"]) == str(group_id)), None)
    return or_missing(found, group_id)


def bindings(
    cloud: Cloud, *, group_id: int | None = None, component: int | None = None
) -> list[dict[str, Any]]:
    """Return the bindings of a group or of a component, without those of guests that are gone."""
    return [
        binding
        for binding in cloud.store.objects(BINDING)
        if group_id in (None, binding["securityGroupId"])
        and component in (None, binding["networkComponentId"])
        and _guest_exists(cloud, binding["networkComponentId"])
    ]


def _guest_exists(cloud: Cloud, component: int) -> bool:
    guest = cloud.store.guest(component // 2)
    return guest is not None and not guest.gone


def bind(cloud: Cloud, group_id: object, component: int, *, in_force: bool) -> None:
    """Bind a component to a group; part of the caller's commit.

    in_force: the component was ordered with groups. Otherwise a group filters only after a restart.
    """
    group = security_group(cloud, group_id)
    existing = bindings(cloud, component=component)
    if group["id"] in [binding["securityGroupId"] for binding in existing]:
        return
    if len(existing) >= LIMITS["SECURITY_GROUPS_PER_NETWORK_COMPONENT"]:
        refuse(f"Network component {component} has as many security groups as it can have.")
    if len(bindings(cloud, group_id=group["id"])) >= LIMITS["NETWORK_COMPONENTS_PER_SECURITY_GROUP"]:
        refuse(f"Security group {group['id']} has as many network components as it can have.")
    made = {
        "id": cloud.store.next_id(BINDING),
        "networkComponentId": component,
        "securityGroupId": group["id"],
        "inForce": in_force or any(binding["inForce"] for binding in existing),
    }
    cloud.store.put_object(BINDING, made)


def activate_groups(cloud: Cloud, guest_id: int) -> None:
    """Activate all of a guest's groups, as a restart does."""
    with cloud.store.write():
        for public in (False, True):
            for binding in bindings(cloud, component=component_id(guest_id, public=public)):
                cloud.store.put_object(BINDING, binding | {"inForce": True})


def check_rule(cloud: Cloud, rule: Mapping[str, Any]) -> dict[str, Any]:
    """Return a rule's own properties as the API keeps them."""
    direction, protocol = rule.get("direction"), rule.get("protocol") or None
    if direction not in ("ingress", "egress"):
        refuse_value("direction", direction, "It must be ingress or egress.")
    if protocol not in (None, *_PROTOCOLS):
        refuse_value("protocol", protocol, f"It must be one of {', '.join(_PROTOCOLS)}.")
    ports = {name: _port(name, rule.get(name), protocol) for name in ("portRangeMin", "portRangeMax")}
    first, last = ports.values()
    if protocol in ("tcp", "udp") and ((first is None) != (last is None) or (first or 0) > (last or 0)):
        refuse_value("portRangeMin", first, "A range of ports has a first and a last one.")
    address, group = rule.get("remoteIp") or None, rule.get("remoteGroupId") or None
    if address and group:
        refuse_value("remoteIp", address, "It does not go with remoteGroupId.")
    if group:
        group = security_group(cloud, group)["id"]
    version = _version(address)
    ethertype = rule.get("ethertype") or version or "IPv4"
    if ethertype not in ("IPv4", "IPv6") or version not in (None, ethertype):
        refuse_value("ethertype", ethertype, "It must be IPv4 or IPv6, the one of remoteIp.")
    return {
        "direction": direction,
        "ethertype": ethertype,
        "protocol": protocol,
        **ports,
        "remoteIp": address,
        "remoteGroupId": group,
    }


def _port(name: str, given: Any, protocol: str | None) -> int | None:
    if given in (None, "", -1):
        return None
    if protocol in (None, "vrrp"):
        refuse_value(name, given, "Ports need a protocol that has them.")
    number = as_int(name, given)
    if not 0 <= number <= (255 if protocol == "icmp" else 65535):
        refuse_value(name, given, "There is no such port.")
    return number


def _version(address: str | None) -> str | None:
    if not address:
        return None
    try:
        return f"IPv{ipaddress.ip_network(address, strict=False).version}"
    except ValueError:
        refuse_value("remoteIp", address, "It must be an address or a network in CIDR form.")


def put_rules(cloud: Cloud, group: Mapping[str, Any], rules: Sequence[Mapping[str, Any]]) -> None:
    """Store a group with these rules, within the limits."""
    if len(rules) > LIMITS["RULES_PER_SECURITY_GROUP"]:
        refuse(f"Security group {group['id']} takes {LIMITS['RULES_PER_SECURITY_GROUP']} rules.")
    others = [other for other in cloud.store.objects(GROUP) if other["id"] != group["id"]]
    named = [rule["remoteGroupId"] for owner in others for rule in owner["rules"]]
    named += [rule["remoteGroupId"] for rule in rules]
    for remote in {rule["remoteGroupId"] for rule in rules} - {None}:
        if named.count(remote) > LIMITS["REMOTE_RULES_PER_SECURITY_GROUP"]:
            refuse(f"Security group {remote} is named by as many rules as it can be.")
    cloud.store.put_object(GROUP, {**group, "rules": [dict(rule) for rule in rules], "modifyDate": stamp()})
