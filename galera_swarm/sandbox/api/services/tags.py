"""SoftLayer_Tag in the sandbox's API: listing, setting and deleting the account's tags.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import refuse, refuse_missing
from galera_swarm.sandbox.api.images import image_of
from galera_swarm.sandbox.api.places import VLANS
from galera_swarm.sandbox.api.tagging import (
    GUEST,
    IMAGE,
    KINDS,
    SUBNET,
    VLAN,
    read_tags,
    set_tags,
    tag_view,
    tagged,
)
from galera_swarm.sandbox.api.wanted import as_int

SERVICE = "Tag"


@finder(SERVICE)
def _find(cloud: Cloud, call: Call) -> dict[str, Any]:
    for number, name in cloud.store.tags():
        if str(number) == str(object_id(call)):
            return tag_view(cloud, number, name)
    refuse_missing(call.object_id)


@method(SERVICE, "getTagByTagName", returns=f"{SERVICE}[]")
def _by_name(cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    return [tag_view(cloud, number, name) for number, name in cloud.store.tags() if name == call.arg(0)]


@method(SERVICE, "setTags")
def _set(cloud: Cloud, call: Call) -> bool:
    kind, owner = str(call.arg(1)), as_int("resourceTableId", call.arg(2))
    if kind == GUEST:
        cloud.guest(owner)
    elif kind == IMAGE:
        image_of(cloud, owner)
    elif (kind == VLAN and owner not in VLANS) or (
        kind == SUBNET and owner not in {vlan.subnet_id for vlan in VLANS.values()}
    ):
        refuse_missing(owner)
    set_tags(cloud, kind, owner, read_tags(call.arg(0, "")))
    return True


@method(SERVICE, "getAttachedTagsForCurrentUser", "getUnattachedTagsForCurrentUser", returns=f"{SERVICE}[]")
def _list(cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    attached = {name for _, _, names in tagged(cloud) for name in names}
    is_wanted = call.method == "getAttachedTagsForCurrentUser"
    return [
        tag_view(cloud, number, name)
        for number, name in cloud.store.tags()
        if (name in attached) == is_wanted
    ]


@method(SERVICE, "deleteTag")
def _delete(cloud: Cloud, call: Call) -> bool:
    name = str(call.arg(0, ""))
    with cloud.store.write():
        if name not in {known for _, known in cloud.store.tags()}:
            refuse_missing(name)
        if any(name in names for _, _, names in tagged(cloud)):
            refuse(f"Tag {name} is in use: take it off everything that has it first.")
        cloud.store.drop_tag(name)
    return True


@method(SERVICE, "getAllTagTypes", returns="Tag_Type[]")
def _types(_cloud: Cloud, _call: Call) -> list[dict[str, str]]:
    return [{"keyName": key, "description": description} for key, description in KINDS.items()]
