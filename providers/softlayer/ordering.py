"""Finds or orders a SoftLayer guest (a virtual server) for its provider, without ever buying it twice.

The API has no idempotency token, so the name serves as one: look before ordering, order once, and search if
the outcome is unknown (ADR 5). `_place` handles each outcome.

A guest is ours if it has the stack's ownership tag (`mark`), which an order carries in its user data. A new
guest may not show its user data yet (`unsigned`).
"""

import dataclasses
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from providers.softlayer.client import PATIENCE, Api
from providers.softlayer.clock import backoff_pauses, jittered
from providers.softlayer.errors import CapacityError, OrderDoubtError, OwnershipError
from providers.softlayer.faults import Kind
from providers.softlayer.group_room import wait_for_room
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.guest_wire import GUEST_MASK, created_at, is_cancelled
from providers.softlayer.lookup import Holders, Order, holders, holds_name, open_orders
from providers.softlayer.mark import carries, is_unsigned
from providers.softlayer.price import verified_order
from providers.softlayer.progress import Progress

# How far this machine's clock may be ahead of the cloud's when createDate decides.
CLOCK_SKEW = timedelta(minutes=15)


@dataclass(frozen=True)
class Acquired:
    """The guest of a declaration: its id, its order where known, and whether it was there before."""

    guest_id: int
    order_id: int | None
    adopted: bool


def acquire(api: Api, inputs: GuestInputs, still_wanted: Callable[[], None]) -> Acquired:
    """Find the declared guest, or order it once. `still_wanted` is called just before money is spent.

    Raises OwnershipError if the name belongs to somebody else, OrderDoubtError if an order's outcome stays
    unknown, CapacityError or RefusedError if the cloud declines, or the CloudError of a failing API.
    """
    found = _existing(api, inputs)
    if found is not None:
        return found
    if inputs.placement_group_id is not None:
        wait_for_room(api, inputs.placement_group_id, still_wanted)
    for datacenter in (inputs.datacenter, *inputs.fallback_datacenters):
        in_datacenter = dataclasses.replace(inputs, datacenter=datacenter)
        try:
            order, _ = verified_order(api, in_datacenter)
            return _place(api, in_datacenter, order, still_wanted)
        except CapacityError as exc:
            full = exc
            sys.stderr.write(f"{inputs.subject}: {datacenter} has no capacity for it\n")
    raise full


def _existing(api: Api, inputs: GuestInputs) -> Acquired | None:
    """Return the guest of an earlier run, awaited if only its order is listed; None if the name is free."""
    held = holders(api, inputs)
    too_new = [guest for guest in held.unsigned if not guest.get("provisionDate")]
    _refuse_others(inputs, (*held.foreign, *(guest for guest in held.unsigned if guest not in too_new)))
    if held.ours:
        return Acquired(_only(inputs, held.ours), None, adopted=True)
    if too_new:
        why = (
            f"guest {too_new[0].get('id')} has that name and shows no user data yet, so no ownership tag"
            " either"
        )
        return _search(api, inputs, since=None, why=why)
    orders = open_orders(api, inputs)
    pending = [order for order in orders if not _is_obsolete(api, inputs, order)]
    if not pending:
        return None
    return _search(
        api, inputs, since=None, why=f"order {pending[0].order_id} ({pending[0].status}) is pending"
    )


def _place(
    api: Api, inputs: GuestInputs, order: Mapping[str, Any], still_wanted: Callable[[], None]
) -> Acquired:
    """Send the order. Retries only if it was certainly not carried out, and after another lookup."""
    begun = api.clock.monotonic()
    sent_at = api.clock.utc_now()
    for pause in backoff_pauses(1.0, 2.0, 30.0):
        still_wanted()
        receipt, fault = api.once("Product_Order", "placeOrder", order)
        if fault is None:
            return _from_receipt(api, inputs, receipt, sent_at)
        if fault.kind is Kind.BROKEN:
            return _search(api, inputs, since=sent_at, why=f"its order was cut off: {fault.text}")
        wait = jittered(pause)
        if api.clock.monotonic() - begun + wait > PATIENCE.get(fault.kind, 0.0):
            raise fault.error(inputs.subject, "ordering it", api.endpoint) from fault.cause
        api.clock.sleep(wait)
        found = _new_holder(inputs, holders(api, inputs), sent_at)
        if found is not None:
            return found
    raise AssertionError  # backoff_pauses() never ends


def _from_receipt(api: Api, inputs: GuestInputs, receipt: Any, sent_at: datetime) -> Acquired:
    """Return the guest in an order's receipt. Falls back to a search if the receipt names none."""
    details = receipt.get("orderDetails") or {} if isinstance(receipt, dict) else {}
    containers = details.get("orderContainers") or [details]
    guests = [guest for box in containers for guest in box.get("virtualGuests") or [] if guest.get("id")]
    if len(guests) == 1:
        order_id = receipt.get("orderId")
        return Acquired(int(guests[0]["id"]), int(order_id) if order_id else None, adopted=False)
    return _search(api, inputs, since=sent_at, why="its order was accepted, and the receipt names no guest")


def _search(api: Api, inputs: GuestInputs, *, since: datetime | None, why: str) -> Acquired:
    """Search for a guest that was ordered; `since` is when we sent the order, None for an earlier run."""
    progress = Progress(api.clock, inputs.subject)
    deadline = api.clock.monotonic() + api.doubt_seconds
    begin = None if since is None else since - CLOCK_SKEW
    for pause in backoff_pauses(0.3, 1.5, 10.0):
        found = _new_holder(inputs, holders(api, inputs), since)
        if found is not None:
            return found
        orders = open_orders(api, inputs, begin)
        for order in orders:
            if _produced_our_guest(api, inputs, order, since):
                return Acquired(order.guest_id or 0, order.order_id, adopted=True)
        if api.clock.monotonic() + pause > deadline:
            raise OrderDoubtError(_unknown_outcome_message(api, inputs, why, orders))
        progress.report(f"looking for the guest, {why}")
        api.clock.sleep(pause)
    raise AssertionError  # backoff_pauses() never ends


def _produced_our_guest(api: Api, inputs: GuestInputs, order: Order, since: datetime | None) -> bool:
    """Return whether an order's guest, not in the account's list yet, can already be read and is ours."""
    guest = None if order.guest_id is None else read_guest(api, order.guest_id)
    if guest is None or is_cancelled(guest) or not holds_name(guest, inputs):
        return False
    return carries(guest, inputs.mark) or (since is not None and is_unsigned(guest))


def _unknown_outcome_message(api: Api, inputs: GuestInputs, why: str, orders: tuple[Order, ...]) -> str:
    """Return the message for an order whose guest did not appear."""
    known = ", ".join(f"{order.order_id} ({order.status})" for order in orders)
    seen = (
        f"order {known} exists without a guest"
        if orders
        else "neither a guest nor an order of that name is listed"
    )
    return (
        f"{inputs.subject}: {why}; after {api.doubt_seconds:.0f} s {seen}, and nothing was ordered a second"
        " time: check `slcli account orders` and `slcli vs list`, then run again, which searches again"
        " before it orders"
    )


def _new_holder(inputs: GuestInputs, held: Holders, since: datetime | None) -> Acquired | None:
    """Return the guest that took the name: it has our mark, or has none yet but is newer than our order."""
    young = [
        guest
        for guest in held.unsigned
        if since is not None and (made := created_at(guest)) is not None and made >= since - CLOCK_SKEW
    ]
    _refuse_others(inputs, held.foreign)
    candidates = (*held.ours, *young)
    return Acquired(_only(inputs, candidates), None, adopted=True) if candidates else None


def _refuse_others(inputs: GuestInputs, others: tuple[Mapping[str, Any], ...]) -> None:
    """Stop when a guest that is not ours holds the name."""
    if others:
        ids = ", ".join(str(guest.get("id")) for guest in others)
        message = (
            f"{inputs.subject}: the account already has a guest of that name (id {ids}) without this stack's"
            f" ownership tag {inputs.mark}, and it is left alone: give this server another name, or cancel"
            f" that guest (`slcli vs cancel {ids}`) if it is not needed"
        )
        raise OwnershipError(message)


def _only(inputs: GuestInputs, guests: tuple[Mapping[str, Any], ...]) -> int:
    """Return the id of the only guest. The user has to resolve duplicates."""
    if len(guests) > 1:
        ids = ", ".join(str(guest.get("id")) for guest in guests)
        message = (
            f"{inputs.subject}: {len(guests)} guests carry that name and this stack's ownership tag (ids"
            f" {ids}): cancel all but one with `slcli vs cancel ID` and run again"
        )
        raise OrderDoubtError(message)
    return int(guests[0]["id"])


def _is_obsolete(api: Api, inputs: GuestInputs, order: Order) -> bool:
    """Return whether the order's guest has since been cancelled or renamed.

    False for a guest that cannot be read, since it may not be visible yet.
    """
    guest = None if order.guest_id is None else read_guest(api, order.guest_id)
    return guest is not None and (is_cancelled(guest) or not holds_name(guest, inputs))


def read_guest(api: Api, guest_id: int) -> dict[str, Any] | None:
    """Read a guest with the full mask; None only if the API reports that it does not exist.

    Raises BrokenCallError for any other response that is not this guest.
    """
    return api.found("reading it", "Virtual_Guest", guest_id, mask=GUEST_MASK)
