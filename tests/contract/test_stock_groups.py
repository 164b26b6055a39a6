"""Placement groups on the sandbox, asked by the stock client and its command line."""

from collections.abc import Callable
from typing import Any

import pytest
import SoftLayer

from tests.contract.conftest import RunningCloud
from tests.contract.stock import CREATE, gone, place, ready, until, wanted


def make_group(client: SoftLayer.API.BaseClient, name: str = "spread", datacenter: str = "tor01") -> int:
    """Return a placement group in a datacenter, by the stock manager."""
    manager = SoftLayer.PlacementManager(client)
    (router,) = manager.get_backend_router_id_from_hostname(f"bcr01a.{datacenter}")
    (rule,) = manager.get_rule_id_from_name("spread")
    return int(manager.create({"name": name, "backendRouterId": router, "ruleId": rule})["id"])


def order(client: SoftLayer.API.BaseClient, hostname: str, group: int) -> int:
    """Order a guest into a group as the stock manager does: the group is added to the template."""
    template = client.call("Virtual_Guest", "generateOrderTemplate", wanted(hostname))
    template["virtualGuests"][0]["placementGroupId"] = group
    receipt = client.call("Product_Order", "placeOrder", template)
    return int(receipt["orderDetails"]["virtualGuests"][0]["id"])


def test_a_group_takes_five_guests(client: SoftLayer.API.BaseClient) -> None:
    group = make_group(client)
    for number in range(5):
        order(client, f"db-{number}", group)
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="takes 5 guests"):
        order(client, "db-6", group)
    (shown,) = SoftLayer.PlacementManager(client).list()
    assert (shown["guestCount"], shown["rule"]["keyName"]) == (5, "SPREAD")


def test_a_group_is_of_one_datacenter(client: SoftLayer.API.BaseClient) -> None:
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="not in tor01"):
        order(client, "db-1", make_group(client, datacenter="tor04"))


def test_a_group_with_guests_stays_until_they_are_gone(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient
) -> None:
    manager = SoftLayer.PlacementManager(client)
    group = make_group(client)
    guest = order(client, "db-1", group)
    ready(client, guest)
    cloud.restart()
    client = cloud.client()
    manager = SoftLayer.PlacementManager(client)
    with pytest.raises(SoftLayer.SoftLayerAPIError, match=r"has guests \(db-1\.example\.com\)"):
        manager.delete(group)
    client.call("Virtual_Guest", "deleteObject", id=guest)
    until(lambda: gone(client, guest))
    assert manager.delete(group) is True
    assert manager.list() == []


def test_a_name_is_taken_once(client: SoftLayer.API.BaseClient) -> None:
    make_group(client)
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="of that name"):
        make_group(client)


def test_a_guest_without_a_group_shows_none(client: SoftLayer.API.BaseClient) -> None:
    guest = client.call("Virtual_Guest", "getObject", id=place(client), mask="mask[id,placementGroupId]")
    assert guest.get("placementGroupId") is None


def test_slcli_makes_fills_shows_and_deletes_a_group(
    slcli: Callable[..., Any], client: SoftLayer.API.BaseClient
) -> None:
    group = ("vs", "placementgroup")
    options = slcli(*group, "create-options")
    assert "bcr01a.tor01" in options
    assert "SPREAD" in options
    slcli(*group, "create", "--name", "spread", "-b", "bcr01a.tor01", "-r", "SPREAD")
    slcli(*CREATE.split(), "--placementgroup", "spread")
    guest = client.call("Account", "getVirtualGuests", mask="mask[id]")[0]["id"]
    ready(client, guest)
    assert [(group["Name"], group["Guests"]) for group in slcli(*group, "list")] == [("spread", 1)]
    assert "web.example.com" in str(slcli(*group, "detail", "spread"))
    slcli(*group, "delete", "spread", "--purge")
    until(lambda: gone(client, guest))
    slcli(*group, "delete", "spread")
    assert slcli(*group, "list") in ([], "")
