"""Captured server images (SoftLayer_Virtual_Guest_Block_Device_Template_Group) in the sandbox's API.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

import uuid
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.driver import NodeError
from galera_swarm.sandbox.api.errors import refuse, refuse_value
from galera_swarm.sandbox.api.images import KIND, check_captured, image_of, put_image
from galera_swarm.sandbox.api.records import Image, disk_device, stamp
from galera_swarm.sandbox.api.tagging import IMAGE, read_tags, set_tags
from galera_swarm.sandbox.api.views.guests import transaction_view
from galera_swarm.sandbox.api.views.images import image_view
from galera_swarm.sandbox.api.wanted import as_dict, as_list

SERVICE = "Virtual_Guest_Block_Device_Template_Group"


@finder(SERVICE)
def _find(cloud: Cloud, call: Call) -> dict[str, Any]:
    return image_view(cloud, image_of(cloud, object_id(call)))


@method(SERVICE, "getPublicImages", returns=f"{SERVICE}[]")
def _public(_cloud: Cloud, _call: Call) -> list[Any]:
    return []


@method("Virtual_Guest", "createArchiveTemplate")
def _capture(cloud: Cloud, call: Call) -> dict[str, Any]:
    name = str(call.arg(0, "")).strip()
    if not name:
        refuse_value("groupName", name, "An image has a name.")
    devices = {
        str(as_dict("blockDevices", each).get("device")) for each in as_list("blockDevices", call.arg(1))
    }
    with cloud.store.write():
        guest = cloud.idle_guest(object_id(call), "capture")
        chosen = [index for index in range(len(guest.disks_gb)) if disk_device(index) in devices]
        if chosen != list(range(len(chosen))) or not chosen:
            refuse("An image holds the first disk, and further ones without a gap.")
        image = Image(
            id=cloud.store.next_id(KIND),
            global_identifier=str(uuid.uuid4()),
            name=name,
            note=str(call.arg(2, "")),
            create_date=stamp(),
            datacenter=guest.datacenter,
            os_code=guest.os_code,
            disks_gb=[guest.disks_gb[index] for index in chosen],
            guest_id=guest.id,
        )
        transaction = cloud.transactions.add(guest, "capture", image_id=image.id, add_disks=chosen[1:])
        image.transaction_id = transaction.id
        put_image(cloud, image)
    cloud.transactions.begin(transaction)
    shown = transaction_view(cloud, transaction)
    return {**shown, "guest": None, "globalIdentifier": image.global_identifier}


@method(SERVICE, "editObject")
def _edit(cloud: Cloud, call: Call) -> bool:
    changes = as_dict("templateObject", call.arg(0))
    with cloud.store.write():
        image = image_of(cloud, object_id(call))
        image.name = str(changes.get("name") or image.name)
        image.note = str(changes.get("note") or image.note)
        put_image(cloud, image)
    return True


@method(SERVICE, "setTags")
def _tag(cloud: Cloud, call: Call) -> bool:
    set_tags(cloud, IMAGE, image_of(cloud, object_id(call)).id, read_tags(call.arg(0, "")))
    return True


@method(SERVICE, "deleteObject")
def _delete(cloud: Cloud, call: Call) -> bool:
    image = image_of(cloud, object_id(call))
    check_captured(cloud, image)
    try:
        cloud.driver.drop_image(image.id)
    except NodeError as exc:
        refuse(f"Unable to delete image {image.id}: {exc}")
    with cloud.store.write():
        image.deleted = True
        put_image(cloud, image)
        set_tags(cloud, IMAGE, image.id, [])
    return True
