"""Calculates what each server of a stack costs now, and what it would cost after a run.

Previews, `status` and the check of `cloud.maxMonthlyCost` use it. A guest is a SoftLayer virtual server.
The source is the account, not the state, because a guest from an interrupted run is adopted and not bought
again. A running guest's price comes from its billing item, and a new one's from verifying its order. A resize
is the difference of two orders, so its price is known even to a user who may not see billing items.
"""

import dataclasses
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import reduce
from operator import add
from typing import Any

from providers.softlayer.client import Api
from providers.softlayer.errors import CapacityError, CloudError
from providers.softlayer.guest_diff import SIZES
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.guest_wire import GUEST_MASK, is_going, observe
from providers.softlayer.mark import carries
from providers.softlayer.price import Price, billed, quote
from providers.softlayer.upgrade import max_speed, needed

#: The reason shown when a running guest has no visible price.
UNSEEN = "the API does not show it to this user, who may lack the permission to view the account summary"
#: Free, like every operating system that we support, and never withdrawn.
_ANY_SYSTEM = "UBUNTU_LATEST"

NOTHING = Price()
ORDERED, ANEW, RESIZED, CANCELLED, KEPT = "ordered", "ordered again", "resized", "cancelled", ""


@dataclass(frozen=True, kw_only=True)
class Moves:
    """What a run does to the servers of the last deployment.

    names: the host name and domain of each. replaced: the host names that are cancelled and ordered again.
    resized: the host names that are resized in place.
    """

    names: frozenset[tuple[str, str]] = frozenset()
    replaced: frozenset[str] = frozenset()
    resized: frozenset[str] = frozenset()


@dataclass(frozen=True, kw_only=True)
class Cost:
    """The cost of one server. action: what the run does to it: ORDERED, RESIZED and so on.

    `now`, `after` and `change` are each a price, or the reason why it is unknown.
    """

    fqdn: str
    action: str
    now: Price | str = NOTHING
    after: Price | str = NOTHING
    change: Price | str = NOTHING


def costs(api: Api, guests: Sequence[GuestInputs], moves: Moves, *, patiently: bool = False) -> list[Cost]:
    """Return the costs of the declared guests, then of the guests that would be cancelled.

    patiently: retry after transient errors. Raises CloudError if the account's guests cannot be listed; a
    single unavailable price is replaced by the reason.
    """
    live = _live(api, guests, moves, patiently=patiently)
    known: dict[GuestInputs, Price | str] = {}

    def price(guest: GuestInputs) -> Price | str:
        kind = dataclasses.replace(guest, hostname="any")
        if kind not in known:
            known[kind] = _quoted(api, guest, patiently=patiently)
        return known[kind]

    found = [_cost(guest, live.get(guest.hostname), moves, price) for guest in guests]
    declared = {guest.hostname for guest in guests}
    for hostname, guest in live.items():
        if hostname not in declared:
            now = billed(guest) or UNSEEN
            name = f"{hostname}.{guest.get('domain')}"
            found.append(Cost(fqdn=name, action=CANCELLED, now=now, change=_minus(NOTHING, now)))
    return found


def _quoted(api: Api, guest: GuestInputs, *, patiently: bool) -> Price | str:
    """Return the price in the datacenter that the order would go to: the first that has capacity."""
    why = ""
    for place in (guest.datacenter, *guest.fallback_datacenters):
        try:
            return quote(api, dataclasses.replace(guest, datacenter=place), patiently=patiently)
        except CapacityError as exc:
            why = str(exc)
        except CloudError as exc:
            return str(exc)
    return why


def _cost(
    wanted: GuestInputs,
    guest: Mapping[str, Any] | None,
    moves: Moves,
    price: Callable[[GuestInputs], Price | str],
) -> Cost:
    if guest is None:
        new = price(wanted)
        return Cost(fqdn=wanted.fqdn, action=ORDERED, after=new, change=new)
    # A guest that is being provisioned may have no billing item yet; it will cost what was ordered.
    now = billed(guest) or (UNSEEN if guest.get("provisionDate") else price(wanted))
    if wanted.hostname in moves.replaced:
        new = price(wanted)
        return Cost(fqdn=wanted.fqdn, action=ANEW, now=now, after=new, change=_minus(new, now))
    sizes = (*SIZES, "disks") if wanted.hostname in moves.resized else ()
    if needed(guest, wanted, ("nic_speed", *sizes)):
        new, old = (price(shape) for shape in _shapes(guest, wanted))
        change = _minus(new, old)
        return Cost(fqdn=wanted.fqdn, action=RESIZED, now=now, after=_plus(now, change), change=change)
    return Cost(fqdn=wanted.fqdn, action=KEPT, now=now, after=now)


def _shapes(guest: Mapping[str, Any], wanted: GuestInputs) -> tuple[GuestInputs, GuestInputs]:
    """Return the guest after and before the run, as if both were ordered today."""
    real = observe(guest, wanted)
    new = dataclasses.replace(wanted, os_code=_ANY_SYSTEM, image_id=None)
    speed = min(wanted.nic_speed, max_speed(guest) or wanted.nic_speed)
    sizes = {size: getattr(real, size) for size in (*SIZES, "disks")}
    return new, dataclasses.replace(new, **sizes, nic_speed=speed)


def _live(
    api: Api, guests: Sequence[GuestInputs], moves: Moves, *, patiently: bool
) -> dict[str, Mapping[str, Any]]:
    """Return the stack's guests by host name.

    Stacks of the same name share an ownership tag (`mark`), so host names are compared too.
    """
    names = moves.names.union((guest.hostname, guest.domain) for guest in guests)
    call = api.call if patiently else api.call_once
    doing = "looking up its servers"
    domains = sorted({domain for _, domain in names if domain})
    wanted = {"operation": "in", "options": [{"name": "data", "value": domains}]}
    filters = {"virtualGuests": {"domain": wanted}}
    found = call(doing, "Account", "getVirtualGuests", mask=GUEST_MASK, filter=filters, iter=True)
    if not isinstance(found, list) or not all(isinstance(guest, dict) and guest.get("id") for guest in found):
        raise api.malformed_error(doing)
    live: dict[str, Mapping[str, Any]] = {}
    for guest in found:
        name = str(guest.get("hostname") or "").lower(), str(guest.get("domain") or "").lower()
        is_there = not is_going(guest, api.clock.utc_now())
        if name in names and is_there and carries(guest, guests[0].mark):
            live[name[0]] = guest
    return live


def total(prices: Iterable[Price | str]) -> Price:
    """Return the sum of the known prices."""
    return reduce(add, (price for price in prices if isinstance(price, Price)), NOTHING)


def unknown(found: Sequence[Cost]) -> Iterator[str]:
    """Yield one message for each reason why prices are unknown, naming the servers."""
    reasons: dict[tuple[str, str], list[str]] = {}
    for cost in found:
        if isinstance(cost.now, str):
            reasons.setdefault(("present price", cost.now), []).append(cost.fqdn)
        if isinstance(cost.change, str) and cost.change != cost.now:
            reasons.setdefault(("price", cost.change), []).append(cost.fqdn)
    for (what, why), names in reasons.items():
        yield f"the {what} of {', '.join(names)} is not known: {why}"


def _plus(price: Price | str, other: Price | str) -> Price | str:
    return price if isinstance(price, str) else other if isinstance(other, str) else price + other


def _minus(price: Price | str, other: Price | str) -> Price | str:
    return _plus(price, other if isinstance(other, str) else -other)
