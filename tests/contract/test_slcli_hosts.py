"""Dedicated hosts, and guests on them, by the stock `slcli`."""

from collections.abc import Callable
from typing import Any

import pytest
import SoftLayer

from tests.contract.conftest import RunningCloud
from tests.contract.stock import gone, ready, until

HOST = "dedicatedhost create -H big -D example.com -d tor01 -f 56_CORES_X_242_RAM_X_1_4_TB"
GUEST = "vs create -D example.com -d tor01 --os DEBIAN_12_64 --host-id"


@pytest.fixture
def host(slcli: Callable[..., Any], client: SoftLayer.API.BaseClient) -> str:
    """Return the id of a host that is billed by the hour."""
    assert "3.2" in str(slcli(*HOST.split(), "--verify"))
    assert client.call("Account", "getDedicatedHosts") == []
    slcli(*HOST.split())
    (shown,) = slcli("dedicatedhost", "list")
    assert (shown["Name"], shown["Datacenter"], shown["CPU (allocated/total)"]) == ("big", "tor01", "0/56")
    return str(shown["Id"])


def test_a_host_takes_guests_and_goes_when_it_is_empty(
    slcli: Callable[..., Any], client: SoftLayer.API.BaseClient, host: str
) -> None:
    slcli(*GUEST.split(), host, "-H", "db-1", "-c", "4", "-m", "8192")
    (guest,) = client.call(
        "Account", "getVirtualGuests", mask="id,dedicatedHost[id],billingItem[hourlyRecurringFee]"
    )
    assert guest["dedicatedHost"]["id"] == int(host)
    assert guest["billingItem"]["hourlyRecurringFee"] == "0"
    ready(client, guest["id"])
    assert slcli("vs", "detail", str(guest["id"]))["dedicated_host_id"] == int(host)
    slcli("vs", "upgrade", str(guest["id"]), "--cpu", "8", "--private")
    ready(client, guest["id"])
    billed = client.call("Virtual_Guest", "getBillingItem", id=guest["id"], mask="hourlyRecurringFee")
    assert billed == {"hourlyRecurringFee": "0"}
    shown = slcli("dedicatedhost", "detail", host, "--price", "--guests")
    assert (shown["price_rate"], [each["hostname"] for each in shown["guests"]]) == (3.2, ["db-1"])
    (listed,) = slcli("dedicatedhost", "list")
    assert (listed["CPU (allocated/total)"], listed["Memory (allocated/total)"]) == ("8/56", "8/242")
    assert [each["hostname"] for each in slcli("dedicatedhost", "list-guests", host, "--cpu", "8")] == [
        "db-1"
    ]
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="has guests"):
        slcli("dedicatedhost", "cancel", host)
    assert "Cancelled" in str(slcli("dedicatedhost", "cancel-guests", host))
    until(lambda: gone(client, guest["id"]))
    slcli("dedicatedhost", "cancel", host)
    assert "No dedicated hosts" in str(slcli("dedicatedhost", "list"))
    assert "56 Cores X 242 RAM" in str(slcli("account", "invoice-detail", _open_invoice(client)))


def _open_invoice(client: SoftLayer.API.BaseClient) -> str:
    return str(client.call("Account", "getPendingInvoice")["id"])


@pytest.mark.parametrize(
    ("options", "refusal"),
    [
        ("-c 56 -m 262144", "no room"),
        ("-c 4 -m 8192 --billing monthly", "billed by the hour"),
        ("-c 4 -m 8192 -d dal13", "is in tor01"),
    ],
)
def test_a_host_refuses_what_it_cannot_take(
    slcli: Callable[..., Any], cloud: RunningCloud, host: str, options: str, refusal: str
) -> None:
    with pytest.raises(SoftLayer.SoftLayerAPIError, match=refusal):
        slcli(*GUEST.split(), host, "-H", "db-1", *options.split())
    assert cloud.orders()["guestOrders"] == 0
