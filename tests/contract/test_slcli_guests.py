"""What the stock `slcli` does to a guest happens to the server behind it, not only to its bill."""

from collections.abc import Callable
from typing import Any

import pytest
import SoftLayer

from tests.contract.conftest import RunningCloud
from tests.contract.stock import UPGRADE, place, ready

HELP = (
    "order place --verify --preset B1_2X8X100 --billing hourly"
    " --complex-type SoftLayer_Container_Product_Order_Virtual_Guest"
    ' --extras {"virtualGuests":[{"hostname":"test","domain":"ibm.com"}]}'
    " PUBLIC_CLOUD_SERVER DALLAS13"
    " BANDWIDTH_0_GB_2 MONITORING_HOST_PING NOTIFICATION_EMAIL_AND_TICKET"
    " OS_DEBIAN_9_X_STRETCH_LAMP_64_BIT 1_IP_ADDRESS 1_IPV6_ADDRESS"
    " 1_GBPS_PUBLIC_PRIVATE_NETWORK_UPLINKS REBOOT_REMOTE_CONSOLE"
    " AUTOMATED_NOTIFICATION UNLIMITED_SSL_VPN_USERS_1_PPTP_VPN_USER_PER_ACCOUNT"
)


@pytest.fixture
def web(client: SoftLayer.API.BaseClient) -> int:
    """Return a guest with disks of 25 and 100 GB."""
    guest_id = place(client, "web")
    ready(client, guest_id)
    return guest_id


def capacities(client: SoftLayer.API.BaseClient, guest_id: int) -> dict[str, int]:
    """Return the size of each disk according to the API."""
    devices = client.call(
        "Virtual_Guest", "getBlockDevices", id=guest_id, mask="device,diskImage[capacity,type]"
    )
    return {
        each["device"]: each["diskImage"]["capacity"]
        for each in devices
        if each["diskImage"]["type"]["keyName"] != "SWAP"
    }


@pytest.mark.parametrize(
    ("option", "size"), [(("--resize-disk", "200", "2"), 200), (("--add-disk", "20"), 20)]
)
def test_another_size_is_a_new_disk_in_the_place_of_the_old(
    slcli: Callable[..., Any],
    cloud: RunningCloud,
    client: SoftLayer.API.BaseClient,
    web: int,
    option: tuple[str, ...],
    size: int,
) -> None:
    """The client counts disks from 1 to resize them, and from 0 to add one: both mean the second here."""
    slcli("vs", "upgrade", str(web), *option)
    ready(client, web)
    assert capacities(client, web) == {"0": 25, "2": size}
    assert cloud.driver.nodes[web].disks == {"/dev/xvdc": size}


def order_disk(client: SoftLayer.API.BaseClient, guest_id: int, words: str, category: str) -> None:
    """Order a disk by the words of its description, as the one of this category."""
    prices = client.call(
        "Virtual_Guest", "getUpgradeItemPrices", True, id=guest_id, mask="id,item,categories"
    )
    number = next(price["id"] for price in prices if price["item"]["description"] == words)
    price = {"id": number, "categories": [{"categoryCode": category}]}
    order = {"complexType": UPGRADE, "virtualGuests": [{"id": guest_id}], "prices": [price]}
    client.call("Product_Order", "placeOrder", order)


def test_a_disk_of_the_other_kind_comes_beside_the_guests_own(
    cloud: RunningCloud, client: SoftLayer.API.BaseClient, web: int
) -> None:
    order_disk(client, web, "300 GB (LOCAL)", "guest_disk1")
    ready(client, web)
    assert capacities(client, web) == {"0": 25, "2": 100, "3": 300}
    assert cloud.driver.nodes[web].disks == {"/dev/xvde": 300}


@pytest.mark.parametrize(
    ("words", "category", "refusal"),
    [
        ("100 GB (SAN)", "guest_disk1", "has this disk of 100 GB already"),
        ("100 GB (SAN)", "guest_disk0", "sandbox does not implement another first disk"),
        ("100 GB (SAN)", "guest_disk3", "Disk 3 cannot be added before disk 2"),
    ],
)
def test_an_order_that_brings_no_disk_is_refused(
    cloud: RunningCloud,
    client: SoftLayer.API.BaseClient,
    web: int,
    words: str,
    category: str,
    refusal: str,
) -> None:
    with pytest.raises(SoftLayer.SoftLayerAPIError, match=refusal):
        order_disk(client, web, words, category)
    assert cloud.orders()["orders"] == 1


def test_a_port_without_speed_is_off_until_it_has_one(
    slcli: Callable[..., Any], cloud: RunningCloud, client: SoftLayer.API.BaseClient, web: int
) -> None:
    slcli("vs", "edit", str(web), "--public-speed", "0")
    node = cloud.driver.nodes[web]
    assert node.ports_off == {"public"}
    slcli("vs", "reload", str(web))
    ready(client, web)
    assert node.ports_off == {"public"}
    slcli("vs", "edit", str(web), "--public-speed", "100", "--private-speed", "10")
    assert node.ports_off == set()


def test_rescue_lasts_until_the_next_reboot(slcli: Callable[..., Any], cloud: RunningCloud, web: int) -> None:
    slcli("vs", "rescue", str(web))
    assert cloud.driver.nodes[web].in_rescue
    slcli("vs", "reboot", str(web))
    assert not cloud.driver.nodes[web].in_rescue


CREATE = ("vs", "create", "-H", "v6", "-D", "example.com", "-d", "tor01", "--os", "DEBIAN_12_64")


def test_a_guest_can_have_an_ipv6_address(
    slcli: Callable[..., Any], cloud: RunningCloud, client: SoftLayer.API.BaseClient
) -> None:
    slcli(*CREATE, "--flavor", "B1_2X8X25", "--ipv6")
    guest_id = client.call("Account", "getVirtualGuests", mask="id")[0]["id"]
    ready(client, guest_id)
    mask = "primaryNetworkComponent[primaryVersion6IpAddressRecord]"
    component = client.call("Virtual_Guest", "getObject", id=guest_id, mask=mask)["primaryNetworkComponent"]
    assert component["primaryVersion6IpAddressRecord"]["ipAddress"] == "fd00:10:140::a"
    assert cloud.driver.nodes[guest_id].spec.public_ipv6 == "fd00:10:140::a"
    assert [each["Identifier"] for each in slcli("subnet", "list", "--ipv6")] == ["fd00:10:140::/64"]


def test_a_guest_of_its_own_machine_has_cores_of_that_kind(
    slcli: Callable[..., Any], client: SoftLayer.API.BaseClient
) -> None:
    cost = str(slcli(*CREATE, "-c", "2", "-m", "4096", "--dedicated", "--test"))
    assert "Cores (Dedicated)" in cost
    slcli(*CREATE, "-c", "2", "-m", "4096", "--dedicated")
    (guest,) = client.call("Account", "getVirtualGuests", mask="id,dedicatedAccountHostOnlyFlag")
    assert guest["dedicatedAccountHostOnlyFlag"] is True


def test_the_clients_own_example_of_an_order_is_taken(slcli: Callable[..., Any]) -> None:
    shown = slcli(*HELP.split())
    assert {price["keyName"] for price in shown} >= {"OS_DEBIAN_9_X_STRETCH_LAMP_64_BIT", "1_IPV6_ADDRESS"}


def test_guests_are_found_by_words_and_by_properties(slcli: Callable[..., Any], web: int) -> None:
    slcli("vs", "edit", str(web), "--tag", "blue")
    for words in (
        ("--hostname", "we"),
        ("web", "--domain", "example", "--datacenter", "Toronto", "--tag", "blue"),
        ("10.140.0.10",),
    ):
        assert [each["id"] for each in slcli("vs", "list", "--search", *words)] == [web], words
    assert slcli("vs", "list", "--search", "--hostname", "db") == []
    assert len(slcli("search", "--advanced", "_objectType:SoftLayer_Virtual_Guest hostname:web")) == 1
    assert slcli("search", "--advanced", "hostname:we") == []


def test_tags_are_shown_with_what_has_them(slcli: Callable[..., Any], web: int) -> None:
    slcli("vs", "edit", str(web), "--tag", "blue")
    slcli("vlan", "edit", "1200071", "--tags", "blue,front")
    assert {each["Tag"]: each["Count"] for each in slcli("tags", "list")} == {"blue": 2, "front": 1}
    assert "web.example.com" in str(slcli("tags", "details", "blue", "--name"))
    assert "web.example.com" in str(slcli("tags", "taggable"))
    slcli("vs", "edit", str(web), "--tag", "green")
    slcli("vlan", "edit", "1200071", "--tags", "front")
    assert "blue" in str(slcli("tags", "cleanup"))
    assert [each["Tag"] for each in slcli("tags", "list")] == ["front", "green"]


def test_an_order_and_the_systems_are_shown_with_their_values(
    slcli: Callable[..., Any], client: SoftLayer.API.BaseClient, web: int
) -> None:
    number = client.call("Account", "getOrders")[0]["id"]
    shown = {row["Key"]: row["Value"] for row in slcli("order", "lookup", str(number))}
    assert shown["Create Date"]
    assert shown["Status"] == "APPROVED"
    assert "2 x 2.0 GHz or higher Cores" in str(shown["Items"])
    assert "DEBIAN_12" in str(slcli("vs", "os-available"))


def test_a_subnet_is_shown_with_who_has_its_addresses(slcli: Callable[..., Any], web: int) -> None:
    slcli("subnet", "edit", "1300071", "--note", "front", "--tags", "blue")
    shown = slcli("subnet", "detail", "1300071")
    assert (shown["identifier"], shown["note"], shown["gateway"]) == ("10.140.0.0/24", "front", "10.140.0.1")
    assert [each["hostname"] for each in shown["vs"]] == ["web"]
    assert shown["ipAddresses"]["1300071010"] == "In use"
    assert slcli("subnet", "lookup", "10.140.0.10")["device"]["id"] == web
