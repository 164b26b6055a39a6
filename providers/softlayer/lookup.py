"""Finds what the SoftLayer account has under a name: live guests (virtual servers) and open orders.

Both lookups precede every order. An order that awaits approval has no guest yet, and ordering the name again
would buy the server twice.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from providers.softlayer.client import Api
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.guest_wire import GUEST_MASK, created_at, is_cancelled
from providers.softlayer.mark import carries, is_unsigned

# The zone in which the API compares order dates is not documented: ask for a day more, compare here.
_ZONE_MARGIN = timedelta(days=1)
# An order may await approval over weekends and holidays, so all orders of that period are read. An approved
# order produces its guest within minutes; an older one belongs to a guest that was cancelled.
_PENDING_WINDOW = timedelta(days=14)
_APPROVED_WINDOW = timedelta(hours=1)
_ITEM_MASK = "hostName,domainName,categoryCode,billingItem[id,cancellationDate,provisionTransaction[guestId]]"
_ORDER_MASK = f"id,status,createDate,items[{_ITEM_MASK}]"
_DEAD_ORDER = ("CANCEL", "REJECT", "DENIED", "DELETED")


@dataclass(frozen=True)
class Order:
    """An order for a guest, with `fqdn` in lower case; `guest_id` is known once the guest is billed."""

    order_id: int
    status: str
    guest_id: int | None
    fqdn: str


@dataclass(frozen=True)
class Holders:
    """The live guests of one name.

    ours: with our ownership tag. unsigned: without user data so far, which is where an order carries that
    tag. foreign: all others.
    """

    ours: tuple[Mapping[str, Any], ...]
    unsigned: tuple[Mapping[str, Any], ...]
    foreign: tuple[Mapping[str, Any], ...]


def holders(api: Api, inputs: GuestInputs) -> Holders:
    """Look up the guests that have the declared name, ignoring cancelled ones."""
    found = api.listing(
        "looking up the name",
        "Account",
        "getVirtualGuests",
        mask=GUEST_MASK,
        filters={
            "virtualGuests": {
                "hostname": {"operation": f"_= {inputs.hostname}"},
                "domain": {"operation": f"_= {inputs.domain}"},
            }
        },
    )
    live = [guest for guest in found if holds_name(guest, inputs) and not is_cancelled(guest)]
    ours = tuple(guest for guest in live if carries(guest, inputs.mark))
    rest = [guest for guest in live if not carries(guest, inputs.mark)]
    return Holders(
        ours=ours,
        unsigned=tuple(guest for guest in rest if is_unsigned(guest)),
        foreign=tuple(guest for guest in rest if not is_unsigned(guest)),
    )


def open_orders(api: Api, inputs: GuestInputs, since: datetime | None = None) -> tuple[Order, ...]:
    """Return the orders for this name that may still produce a guest; `since` excludes older ones."""
    return orders_of(api, lambda *name: name == (inputs.hostname, inputs.domain), since)


def orders_of(
    api: Api, wanted: Callable[[str, str], bool], since: datetime | None = None
) -> tuple[Order, ...]:
    """Return an Order for each wanted (host name, domain) for which an order may still produce a guest."""
    now = api.clock.utc_now()
    begin = ((since or now - _PENDING_WINDOW) - _ZONE_MARGIN).strftime("%m/%d/%Y %H:%M:%S")
    found = api.listing(
        "looking up orders of the name",
        "Account",
        "getOrders",
        mask=_ORDER_MASK,
        filters={
            "orders": {
                "createDate": {
                    "operation": "greaterThanDate",
                    "options": [{"name": "date", "value": [begin]}],
                }
            }
        },
    )
    fresh = [raw for raw in found if _is_fresh(raw, since, now)]
    return tuple(order for raw in fresh for order in _open_orders(raw, wanted))


def _is_fresh(raw: Mapping[str, Any], since: datetime | None, now: datetime) -> bool:
    """Return whether an order is recent enough to be in progress.

    An order without a date counts as recent.
    """
    made = created_at(raw)
    if made is None:
        return True
    waits = "PENDING" in str(raw.get("status") or "").upper()
    return made >= (since or now - (_PENDING_WINDOW if waits else _APPROVED_WINDOW))


def _open_orders(raw: Mapping[str, Any], wanted: Callable[[str, str], bool]) -> Iterator[Order]:
    """Yield an Order for each wanted name that the raw order may still produce."""
    status = str(raw.get("status") or "")
    if any(word in status.upper() for word in _DEAD_ORDER):
        return
    items = [(_name_of(item), item.get("billingItem")) for item in raw.get("items") or []]
    for name in dict.fromkeys(name for name, _ in items if wanted(*name)):
        billing = [entry for named, entry in items if named == name and entry]
        if any(entry.get("cancellationDate") for entry in billing):
            continue
        made = [(entry.get("provisionTransaction") or {}).get("guestId") for entry in billing]
        guests = [int(number) for number in made if number]
        yield Order(int(raw["id"]), status, guests[0] if guests else None, ".".join(name))


def holds_name(guest: Mapping[str, Any], inputs: GuestInputs) -> bool:
    """Return whether a guest has exactly the declared name, whatever the filter let through."""
    return (
        str(guest.get("hostname") or "").lower() == inputs.hostname
        and str(guest.get("domain") or "").lower() == inputs.domain
    )


def _name_of(item: Mapping[str, Any]) -> tuple[str, str]:
    return str(item.get("hostName") or "").lower(), str(item.get("domainName") or "").lower()
