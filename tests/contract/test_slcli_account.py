"""The stock `slcli` shows the account's costs so far, and gets a clear error for unimplemented features."""

from collections.abc import Callable
from typing import Any

import pytest
import SoftLayer

from tests.contract.stock import place, ready


def test_the_open_invoice_shows_what_guests_cost(
    slcli: Callable[..., Any], client: SoftLayer.API.BaseClient
) -> None:
    ready(client, place(client, "web"))
    (invoice,) = slcli("account", "invoices")
    assert (invoice["Status"], invoice["Type"], invoice["Invoice Amount"]) == ("OPEN", "RECURRING", ".201")
    assert {each["Type"] for each in slcli("account", "invoices", "--closed", "--all")} == {
        "NEW",
        "RECURRING",
    }
    (item,) = slcli("account", "invoice-detail", str(invoice["Id"]))
    assert item["Description"] == "2 x 2.0 GHz or higher Cores (1hrs * .046) (web.example.com)"
    assert item["Monthly"] == "$0.20"
    detailed = slcli("account", "invoice-detail", str(invoice["Id"]), "--details")
    assert "8 GB (1hrs * .12)" in [each["Description"] for each in detailed]
    billed = client.call("Billing_Invoice_Item", "getBillingItem", id=item["Item Id"], mask="hostName")
    assert billed == {"hostName": "web"}
    summary = slcli("account", "summary")
    assert (summary["Upcoming Invoice"], summary["Virtual Guests"]) == (".201", 1)


@pytest.mark.parametrize(
    ("words", "lacking"),
    [
        ("hardware create-options", "the package BARE_METAL_SERVER"),
        ("block volume-options", "the package with id 759"),
        (
            "block volume-order --storage-type endurance --size 20 --os-type LINUX --location tor01 --tier 2",
            "a package for storage_as_a_service",
        ),
        ("dns zone-create example.com", "the service SoftLayer_Dns_Domain"),
    ],
)
def test_an_unimplemented_feature_is_attributed_to_the_sandbox(
    slcli: Callable[..., Any], words: str, lacking: str
) -> None:
    with pytest.raises(Exception, match=f"The sandbox does not implement {lacking}"):
        slcli(*words.split())
