"""Stores and shows the tags of guests, VLANs, subnets and images, in the sandbox's SoftLayer API."""

from collections.abc import Iterator
from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.errors import refuse_as, refuse_unimplemented

GUEST = "GUEST"
VLAN = "NETWORK_VLAN"
SUBNET = "NETWORK_SUBNET"
IMAGE = "IMAGE_TEMPLATE"
KINDS = {GUEST: "CCI", VLAN: "Vlan", SUBNET: "Subnet", IMAGE: "Image Template"}
"""The keys of the tag types, with their descriptions."""
_TABLES = {VLAN: "vlan", SUBNET: "subnet", IMAGE: "image"}
"""The kinds under which `Store.edit` keeps an object's tags. Guests keep theirs in their own record."""


def read_tags(text: Any) -> list[str]:
    """Return the distinct tags of a comma-separated list."""
    names = [name.strip() for name in str(text).split(",")]
    for name in names:
        if len(name) > 256:
            refuse_as("InvalidValue", "A tag has at most 256 characters.")
    return list(dict.fromkeys(name for name in names if name))


def set_tags(cloud: Cloud, kind: str, owner: int, names: list[str]) -> None:
    """Replace an object's tags. The caller checks that the object exists."""
    with cloud.store.write():
        for name in names:
            cloud.store.tag_id(name)
        if kind == GUEST:
            guest = cloud.guest(owner)
            guest.tags = names
            cloud.store.put_guest(guest)
        elif kind in _TABLES:
            cloud.store.edit(_TABLES[kind], owner, {"tags": names})
        else:
            refuse_unimplemented(f"tags of the kind {kind}; it has them of {', '.join(KINDS)}")


def tagged(cloud: Cloud) -> Iterator[tuple[str, int, list[str]]]:
    """Yield the kind, the id and the tag names of every object that has tags."""
    for guest in cloud.visible_guests():
        if guest.tags:
            yield GUEST, guest.id, guest.tags
    for kind, table in _TABLES.items():
        for owner, document in cloud.store.documents(table).items():
            if document.get("tags"):
                yield kind, owner, document["tags"]


def references(cloud: Cloud, kind: str, owner: int, names: list[str]) -> list[dict[str, Any]]:
    """Return the tags of one object, as SoftLayer_Tag_Reference."""
    return [_reference(kind, owner, cloud.store.tag_id(name), name) for name in names]


def tag_view(cloud: Cloud, number: int, name: str) -> dict[str, Any]:
    """Return the SoftLayer_Tag with all its references."""
    return tag(number, name) | {
        "references": lambda: [
            _reference(kind, owner, number, name) for kind, owner, names in tagged(cloud) if name in names
        ]
    }


def _reference(kind: str, owner: int, number: int, name: str) -> dict[str, Any]:
    """Return the SoftLayer_Tag_Reference that links the tag `number` to the object `owner`."""
    return {
        "id": owner * 1000 + number % 1000,
        "tagId": number,
        "resourceTableId": owner,
        "tag": tag(number, name),
        "tagType": {"keyName": kind, "description": KINDS[kind]},
    }


def tag(number: int, name: str) -> dict[str, Any]:
    """Return the SoftLayer_Tag without its references."""
    return {"id": number, "name": name, "accountId": ACCOUNT_ID, "internal": 0}
