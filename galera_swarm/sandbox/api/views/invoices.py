"""The invoices that the sandbox's SoftLayer API returns: one for each month, and one for each order."""

from decimal import Decimal
from typing import Any

from galera_swarm.sandbox.api.cloud import ACCOUNT_ID, Cloud
from galera_swarm.sandbox.api.fees import fee
from galera_swarm.sandbox.api.hosts import all_hosts
from galera_swarm.sandbox.api.places import BY_NAME
from galera_swarm.sandbox.api.records import Guest, Host, Order, now, stamp
from galera_swarm.sandbox.api.usage import Charge, Month, charges, month_of, months
from galera_swarm.sandbox.api.views.catalogue import category
from galera_swarm.sandbox.api.views.network import location

_RECURRING, _INITIAL = 600_000_000, 700_000_000
"""The offsets of the ids of monthly invoices and of orders' invoices."""
_EACH = 10_000_000
"""An invoice item's id is its billing item's id, plus this for every month since 2025."""


def invoices(cloud: Cloud) -> list[dict[str, Any]]:
    """Return all invoices: those of orders, then the monthly ones, of which the last is still open."""
    initial = [initial_invoice(order, cloud) for order in cloud.store.orders() if order.kind != "upgrade"]
    return initial + [_recurring(cloud, month) for month in months(cloud)]


def pending_invoice(cloud: Cloud) -> dict[str, Any]:
    """Return the open invoice of the current month."""
    return _recurring(cloud, month_of(now()))


def _recurring(cloud: Cloud, month: Month) -> dict[str, Any]:
    is_open = month == month_of(now())
    found = list(charges(cloud, month))
    total = sum((charge.amount for _, each in found for charge in each), Decimal(0))
    number = _RECURRING + month.year * 100 + month.month
    items = [_item(number, month, guest, each) for guest, each in found]
    closed = None if is_open else stamp(month.following.start)
    return _invoice(number, "RECURRING", stamp(month.start), closed, total, items)


def initial_invoice(order: Order, cloud: Cloud) -> dict[str, Any]:
    """Return the invoice of an order: the first month of its monthly items."""
    found = []
    total = Decimal(0)
    owners: list[Guest | Host] = [host for host in all_hosts(cloud) if host.order_id == order.id]
    owners += [known for each in order.guest_ids if (known := cloud.store.guest(each)) is not None]
    for guest in owners:
        own = {line.billing_item_id for line in guest.lines}
        paid = [
            Charge(line=line, hours=None, amount=Decimal(0 if guest.hourly else line.monthly))
            for line in order.lines
            if line.billing_item_id in own
        ]
        total += sum((charge.amount for charge in paid), Decimal(0))
        if paid:
            found.append(_item(_INITIAL + order.id, Month(year=2025, month=1), guest, paid))
    return _invoice(_INITIAL + order.id, "NEW", order.create_date, order.create_date, total, found)


def _invoice(
    number: int, kind: str, created: str, closed: str | None, total: Decimal, items: list[dict[str, Any]]
) -> dict[str, Any]:
    return {
        "id": number,
        "accountId": ACCOUNT_ID,
        "createDate": created,
        "modifyDate": closed or stamp(),
        "closedDate": closed,
        "typeCode": kind,
        "statusCode": "CLOSED" if closed else "OPEN",
        "startingBalance": "0",
        "endingBalance": fee(total) if closed else None,
        "amount": fee(total),
        "invoiceTotalAmount": fee(total),
        "invoiceTotalPreTaxAmount": fee(total),
        "invoiceTotalRecurringAmount": fee(total),
        "invoiceTotalOneTimeAmount": "0",
        "invoiceTopLevelItems": items,
        "items": [each for item in items for each in (item, *item["children"])],
    }


def _item(invoice: int, month: Month, guest: Guest | Host, found: list[Charge]) -> dict[str, Any]:
    """Return the SoftLayer_Billing_Invoice_Item of a guest or host, with what belongs to it as children."""

    def shown(charge: Charge) -> dict[str, Any]:
        line = charge.line
        used = "" if charge.hours is None else f" ({charge.hours}hrs * {line.hourly})"
        return {
            "id": (month.year * 12 + month.month - 2025 * 12) * _EACH + line.billing_item_id,
            "invoiceId": invoice,
            "billingItemId": line.billing_item_id,
            "categoryCode": line.category,
            "description": line.description + used,
            "hostName": guest.hostname,
            "domainName": guest.domain,
            "createDate": guest.create_date,
            "oneTimeAfterTaxAmount": "0",
            "recurringAfterTaxAmount": fee(charge.amount),
            "hourlyRecurringFee": line.hourly,
            "recurringFee": fee(charge.amount),
            "hourlyFlag": guest.hourly,
            "category": lambda: category(line.category),
            "location": lambda: location(BY_NAME[guest.datacenter]),
            "children": [],
        }

    return shown(found[0]) | {"children": [shown(charge) for charge in found[1:]]}
