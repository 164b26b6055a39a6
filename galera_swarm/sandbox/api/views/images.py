"""The objects that the sandbox's SoftLayer API returns for captured server images.

An image is a group with one child for each datacenter that holds its disks; here there is one. A value that
is a function is evaluated only if the request's object mask or filter needs that property.
"""

from typing import Any

from galera_swarm.sandbox.api.catalogue import CLOUD_SERVER, PACKAGES
from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.places import BY_NAME
from galera_swarm.sandbox.api.records import Image, disk_device
from galera_swarm.sandbox.api.tagging import IMAGE, references
from galera_swarm.sandbox.api.views.catalogue import software_description
from galera_swarm.sandbox.api.views.guests import transaction_view
from galera_swarm.sandbox.api.views.network import location

_CHILD = 10_000_000
"""Added to an image's id to give the id of its child."""
_GB = float(1024**3)
"""In bytes, as a float: XML-RPC's integers are too small."""


def image_view(cloud: Cloud, image: Image) -> dict[str, Any]:
    """Return the SoftLayer_Virtual_Guest_Block_Device_Template_Group."""
    child = _child(cloud, image)
    tags = cloud.store.edits("image", image.id).get("tags", [])
    return {
        **_common(image),
        "id": image.id,
        "globalIdentifier": image.global_identifier,
        "parentId": None,
        "children": [child],
        "firstChild": child,
        "datacenters": lambda: [location(BY_NAME[image.datacenter])],
        "tagReferences": lambda: references(cloud, IMAGE, image.id, tags),
        "accountReferences": [],
    }


def _common(image: Image) -> dict[str, Any]:
    return {
        "accountId": ACCOUNT_ID,
        "name": image.name,
        "note": image.note,
        "summary": image.note,
        "createDate": image.create_date,
        "publicFlag": 0,
        "statusId": 1,
        "flexImageFlag": False,
        "imageType": {"keyName": "SYSTEM", "name": "System", "description": ""},
        "imageTypeKeyName": "SYSTEM",
        "status": {"keyName": "ACTIVE", "keyname": "ACTIVE", "name": "Active"},
    }


def _child(cloud: Cloud, image: Image) -> dict[str, Any]:
    def transaction() -> dict[str, Any] | None:
        under_way = [
            each for each in cloud.store.unfinished(image.guest_id) if each.id == image.transaction_id
        ]
        return transaction_view(cloud, under_way[0]) if under_way else None

    return {
        **_common(image),
        "id": image.id + _CHILD,
        "parentId": image.id,
        "datacenter": lambda: location(BY_NAME[image.datacenter]),
        "transaction": transaction,
        "blockDevicesDiskSpaceTotal": sum(image.disks_gb) * _GB,
        "blockDevices": lambda: [_device(image, index, size) for index, size in enumerate(image.disks_gb)],
    }


def _device(image: Image, index: int, size: int) -> dict[str, Any]:
    system = PACKAGES[CLOUD_SERVER].system(image.os_code)
    software = [{"softwareDescription": software_description(system.item)}] if system and not index else []
    return {
        "id": image.id * 10 + index,
        "device": disk_device(index),
        "groupId": image.id + _CHILD,
        "diskSpace": size * _GB,
        "units": "B",
        "diskImage": {
            "id": image.id * 10 + index,
            "name": f"{image.name}-{disk_device(index)}",
            "capacity": size,
            "units": "GB",
            "softwareReferences": software,
        },
    }
