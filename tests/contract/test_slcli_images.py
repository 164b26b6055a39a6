"""Images by the stock `slcli`: a server is captured, and others are made from it."""

from collections.abc import Callable
from typing import Any

import pytest
import SoftLayer

from tests.contract.conftest import RunningCloud
from tests.contract.stock import place, ready, wanted

FROM = "vs create -H copy -D example.com -d tor01 --flavor B1_2X8X25 --image"


@pytest.fixture
def web(client: SoftLayer.API.BaseClient) -> int:
    """Return a guest with disks of 25 and 100 GB."""
    guest_id = place(client, "web")
    ready(client, guest_id)
    return guest_id


def capture(slcli: Callable[..., Any], client: SoftLayer.API.BaseClient, web: int, *options: str) -> str:
    """Capture a guest; returns the image's global identifier."""
    shown = slcli("vs", "capture", str(web), "--name", "golden", *options)
    ready(client, web)
    return str(shown["globalIdentifier"])


def test_a_server_is_made_from_an_image(
    slcli: Callable[..., Any], cloud: RunningCloud, client: SoftLayer.API.BaseClient, web: int
) -> None:
    identifier = capture(slcli, client, web, "--all", "--note", "kept")
    (image,) = slcli("image", "list")
    assert (image["Name"], image["Visibility"], image["Notes"]) == ("golden", "PRIVATE", "kept")
    assert "Debian" in image["OS"]
    detail = slcli("image", "detail", "golden")
    assert (detail["Global Identifier"], detail["Datacenters"][0]["DC"]) == (identifier, "tor01")
    assert [each["Capacity"] for each in detail["Virtual Disks"]] == ["25 GB", "100 GB"]
    assert "100 GB (SAN)" in str(slcli(*FROM.split(), identifier, "--test"))
    slcli(*FROM.split(), str(image["Id"]))
    mask = "id,blockDeviceTemplateGroup,operatingSystemReferenceCode"
    by_name = {"virtualGuests": {"hostname": {"operation": "copy"}}}
    found = client.call("Account", "getVirtualGuests", mask=mask, filter=by_name)
    ready(client, found[0]["id"])
    assert found[0]["blockDeviceTemplateGroup"]["globalIdentifier"] == identifier
    spec = cloud.driver.nodes[found[0]["id"]].spec
    assert (spec.image_id, spec.disks_gb, spec.os_code) == (image["Id"], (25, 100), "DEBIAN_12_64")
    slcli("image", "edit", "golden", "--name", "silver", "--tag", "blue")
    assert "silver" in str(slcli("tags", "details", "blue", "--name"))
    slcli("image", "delete", "silver")
    assert slcli("image", "list") == []
    assert cloud.driver.images == {}


def test_disks_beside_an_image_are_refused_in_the_clouds_words(
    slcli: Callable[..., Any], cloud: RunningCloud, client: SoftLayer.API.BaseClient, web: int
) -> None:
    identifier = capture(slcli, client, web)
    words = "Invalid value provided for 'blockDevices'. Block devices may not be provided when using an image"
    with pytest.raises(SoftLayer.SoftLayerAPIError, match=words) as refusal:
        slcli(*FROM.split(), identifier, "--disk", "25", "--disk", "100")
    assert refusal.value.faultCode == "SoftLayer_Exception_InvalidValue"
    assert cloud.orders()["orders"] == 1


def test_a_server_is_reinstalled_from_an_image(
    slcli: Callable[..., Any], cloud: RunningCloud, client: SoftLayer.API.BaseClient, web: int
) -> None:
    capture(slcli, client, web)
    (image,) = slcli("image", "list")
    slcli("vs", "reload", str(web), "--image", str(image["Id"]))
    ready(client, web)
    node = cloud.driver.nodes[web]
    assert (node.installs, node.spec.image_id) == (2, image["Id"])


def test_an_image_that_is_being_captured_makes_no_server(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, web: int
) -> None:
    cloud.driver.fail = "The disk is full."
    transaction = SoftLayer.VSManager(client).capture(web, "golden")
    order = {"localDiskFlag": None, "blockDevices": None, "operatingSystemReferenceCode": None}
    image = {"globalIdentifier": transaction["globalIdentifier"]}
    with pytest.raises(SoftLayer.SoftLayerAPIError, match=f"captured by transaction {transaction['id']}"):
        client.call("Virtual_Guest", "createObject", wanted(blockDeviceTemplateGroup=image, **order))
