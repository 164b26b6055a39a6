"""SoftLayer_Account, its users, orders and invoices, in the sandbox's API.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

from collections.abc import Iterable
from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import or_missing, refuse_missing
from galera_swarm.sandbox.api.hosts import hosts
from galera_swarm.sandbox.api.images import images
from galera_swarm.sandbox.api.places import VLANS, Vlan
from galera_swarm.sandbox.api.services.guests import cancel
from galera_swarm.sandbox.api.services.placement_groups import placement_groups
from galera_swarm.sandbox.api.services.security_groups import security_groups
from galera_swarm.sandbox.api.views.billing import (
    all_billing_items,
    billing_order,
    find_billing_item,
    guest_billing_item,
    user,
)
from galera_swarm.sandbox.api.views.guests import guest_view, ssh_key
from galera_swarm.sandbox.api.views.hosts import host_billing_item, host_view
from galera_swarm.sandbox.api.views.images import image_view
from galera_swarm.sandbox.api.views.invoices import invoices, pending_invoice
from galera_swarm.sandbox.api.views.network import routers, subnets_of, vlan


@finder("Account")
def account(cloud: Cloud, _call: Call | None = None) -> dict[str, Any]:
    """Return the only account; its relations are the lists that clients read."""

    def guests(hourly: bool | None = None) -> list[dict[str, Any]]:
        chosen = [each for each in cloud.visible_guests() if hourly in (None, each.hourly)]
        return [guest_view(cloud, each) for each in chosen]

    def subnets(vlans: Iterable[Vlan]) -> list[dict[str, Any]]:
        return [subnet for known in vlans for subnet in subnets_of(cloud, known)]

    return {
        "id": ACCOUNT_ID,
        "accountStatusId": 1001,
        "brandId": 2,
        "companyName": "galera-swarm sandbox",
        "createDate": "2026-01-01T00:00:00+00:00",
        "email": f"{cloud.username}@sandbox.invalid",
        "firstName": "Sandbox",
        "lastName": "User",
        "isReseller": 0,
        "virtualGuests": guests,
        "hourlyVirtualGuests": lambda: guests(hourly=True),
        "monthlyVirtualGuests": lambda: guests(hourly=False),
        "sshKeys": lambda: [ssh_key(each) for each in cloud.store.ssh_keys()],
        "networkVlans": lambda: [vlan(cloud, each) for each in VLANS.values()],
        "subnets": lambda: subnets(VLANS.values()),
        "publicSubnets": lambda: subnets(each for each in VLANS.values() if each.public),
        "privateSubnets": lambda: subnets(each for each in VLANS.values() if not each.public),
        "orders": lambda: [billing_order(cloud, each) for each in cloud.store.orders()],
        "allTopLevelBillingItems": lambda: [
            *(guest_billing_item(cloud, each) for each in cloud.visible_guests()),
            *(host_billing_item(cloud, host) for host in hosts(cloud)),
        ],
        "allBillingItems": lambda: all_billing_items(cloud),
        "users": lambda: [user(cloud)],
        "dedicatedHosts": lambda: [host_view(cloud, host) for host in hosts(cloud)],
        "blockDeviceTemplateGroups": lambda: [image_view(cloud, image) for image in images(cloud)],
        "privateBlockDeviceTemplateGroups": lambda: [image_view(cloud, image) for image in images(cloud)],
        "placementGroups": lambda: placement_groups(cloud),
        "securityGroups": lambda: security_groups(cloud),
        "routers": routers,
        "tags": lambda: [{"id": number, "name": name} for number, name in cloud.store.tags()],
        "invoices": lambda: invoices(cloud),
        "pendingInvoice": lambda: pending_invoice(cloud),
        "nextInvoiceTotalAmount": lambda: pending_invoice(cloud)["invoiceTotalAmount"],
    }


@method("Account", "getCurrentUser", returns="User_Customer")
def _current_user(cloud: Cloud, _call: Call) -> dict[str, Any]:
    return user(cloud)


@finder("User_Customer")
def _user(cloud: Cloud, call: Call) -> dict[str, Any]:
    shown = user(cloud)
    if str(object_id(call)) != str(shown["id"]):
        refuse_missing(call.object_id)
    return shown


@finder("Billing_Order")
def _order(cloud: Cloud, call: Call) -> dict[str, Any]:
    text = str(object_id(call))
    known = or_missing(cloud.store.order(int(text)) if text.isdigit() else None, call.object_id)
    return billing_order(cloud, known)


@method("Billing_Order", "getAllObjects", returns="Billing_Order[]")
def _orders(cloud: Cloud, _call: Call) -> list[dict[str, Any]]:
    return [billing_order(cloud, each) for each in cloud.store.orders()]


@finder("Billing_Item")
def _billing_item(cloud: Cloud, call: Call) -> dict[str, Any]:
    return or_missing(find_billing_item(cloud, object_id(call)), call.object_id)[1]


@finder("Billing_Invoice")
def _invoice(cloud: Cloud, call: Call) -> dict[str, Any]:
    for known in invoices(cloud):
        if str(known["id"]) == str(object_id(call)):
            return known
    refuse_missing(call.object_id)


@finder("Billing_Invoice_Item")
def _invoice_item(cloud: Cloud, call: Call) -> dict[str, Any]:
    for known in (item for invoice in invoices(cloud) for item in invoice["items"]):
        if str(known["id"]) == str(object_id(call)):
            found = find_billing_item(cloud, known["billingItemId"])
            return {**known, "billingItem": found[1] if found else None}
    refuse_missing(call.object_id)


@method("Billing_Item", "cancelItem", "cancelService")
def _cancel_item(cloud: Cloud, call: Call) -> bool:
    """Cancel the guest whose top-level billing item the call names; its other items cannot be cancelled."""
    found = find_billing_item(cloud, object_id(call))
    if found is None or found[0].lines[0].billing_item_id != found[1]["id"]:
        refuse_missing(call.object_id)
    with cloud.store.write():
        guest = cloud.idle_guest(found[0].id, "cancel")
        cancel(cloud, guest)
        transaction = cloud.transactions.add(guest, "reclaim")
    cloud.transactions.begin(transaction)
    return True
