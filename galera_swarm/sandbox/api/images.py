"""The captured server images of the sandbox's SoftLayer API, and the rules for ordering from an image.

`Wanted` is a validated request for one guest (a virtual server).
"""

from dataclasses import asdict, replace
from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.errors import refuse, refuse_missing
from galera_swarm.sandbox.api.records import Image
from galera_swarm.sandbox.api.wanted import Wanted

KIND = "image"


def images(cloud: Cloud) -> list[Image]:
    """Return the account's images, oldest first."""
    return [image for image in _all(cloud) if not image.deleted]


def _all(cloud: Cloud) -> list[Image]:
    return [Image(**document) for document in cloud.store.objects(KIND)]


def image_of(cloud: Cloud, identifier: object) -> Image:
    """Return an image by its id or its global identifier."""
    for image in images(cloud):
        if str(identifier) in (str(image.id), image.global_identifier):
            return image
    refuse_missing(identifier)


def former_image(cloud: Cloud, image_id: int | None) -> Image | None:
    """Return the image that a guest was created from, even if it has been deleted since."""
    return next((image for image in _all(cloud) if image.id == image_id), None)


def put_image(cloud: Cloud, image: Image) -> None:
    """Store an image as it is now."""
    cloud.store.put_object(KIND, asdict(image))


def with_disks(cloud: Cloud, wanted: Wanted) -> Wanted:
    """Fill in the image's disks and operating system, for a request that names no disks."""
    if wanted.image is None:
        return wanted
    image = image_of(cloud, wanted.image)
    return replace(
        wanted,
        image=str(image.id),
        os_code=image.os_code,
        disks_gb=(max(wanted.disks_gb[0], image.disks_gb[0]), *image.disks_gb[1:]),
    )


def with_system(cloud: Cloud, wanted: Wanted) -> Wanted:
    """Fill in the image's operating system for an order that names its disks.

    Refuse disks that are too small.
    """
    if wanted.image is None:
        return wanted
    image = image_of(cloud, wanted.image)
    check_captured(cloud, image)
    disks = wanted.disks_gb
    if len(disks) < len(image.disks_gb) or any(
        ordered < captured for ordered, captured in zip(disks, image.disks_gb, strict=False)
    ):
        needed = ", ".join(f"{size} GB" for size in image.disks_gb)
        refuse(f"Could not place order. Image {image.id} needs disks of {needed}.")
    return replace(wanted, image=str(image.id), os_code=image.os_code)


def check_captured(cloud: Cloud, image: Image) -> None:
    """Refuse an image that is not finished."""
    if any(each.id == image.transaction_id for each in cloud.store.unfinished(image.guest_id)):
        refuse(
            f"Image {image.id} is still being captured by transaction {image.transaction_id}: wait for it."
        )


def named_image(container: dict[str, Any], guest: dict[str, Any]) -> str | None:
    """Return the image that an order container names, in any of the places where clients do."""
    group = guest.get("blockDeviceTemplateGroup") or {}
    found = (
        container.get("imageTemplateGlobalIdentifier")
        or container.get("imageTemplateId")
        or (group.get("globalIdentifier") if isinstance(group, dict) else None)
    )
    return str(found) if found else None
