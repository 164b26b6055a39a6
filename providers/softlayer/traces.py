"""Finds a stack's servers (guests) and pending orders in the SoftLayer account, without Pulumi's state.

Commands use it to find servers that a state has lost, and the topology guard to refuse a second state.
A server's ownership tag (`mark`) is visible as soon as its user data is. Before that, a guest or an order can
only be matched by name.
"""

import os
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from providers.softlayer.client import Api, connect
from providers.softlayer.credentials import from_config
from providers.softlayer.errors import CloudError
from providers.softlayer.guest_wire import GUEST_MASK, is_cancelled
from providers.softlayer.lookup import Order, orders_of
from providers.softlayer.mark import carries, is_unsigned, mark_of
from providers.softlayer.ordering import read_guest


@dataclass(frozen=True, kw_only=True)
class Names:
    """The names that a stack's servers can have: a prefix, a dash and a number, in one domain."""

    prefix: str
    domain: str

    def have(self, hostname: str, domain: str) -> bool:
        """Return whether a name is one of these."""
        numbered = rf"{re.escape(self.prefix)}-[0-9]+"
        return domain.lower() == self.domain.lower() and bool(re.fullmatch(numbered, hostname, re.IGNORECASE))


@dataclass(frozen=True, kw_only=True)
class Traces:
    """The objects in the account that belong to a stack.

    marked: live guests with the ownership tag. unborn: matching guests that are too new to show it. orders:
    matching orders without a visible guest.
    """

    marked: tuple[Mapping[str, Any], ...]
    unborn: tuple[Mapping[str, Any], ...]
    orders: tuple[Order, ...]


def traces_of(api: Api, mark: str, names: Names, known: Collection[str]) -> Traces:
    """Return the stack's traces, except the guests with `known` ids. Raises CloudError."""
    guests = api.listing(
        "looking for servers of this stack", "Account", "getVirtualGuests", mask=GUEST_MASK, filters=None
    )
    live = [guest for guest in guests if not is_cancelled(guest)]
    unknown = [guest for guest in live if str(guest["id"]) not in known]
    held = {fqdn_of(guest) for guest in live}
    return Traces(
        marked=tuple(guest for guest in unknown if carries(guest, mark)),
        unborn=tuple(
            guest
            for guest in unknown
            if names.have(str(guest.get("hostname") or ""), str(guest.get("domain") or ""))
            and _is_too_new_for_mark(guest, mark)
        ),
        orders=tuple(
            order
            for order in orders_of(api, names.have)
            if order.fqdn not in held and str(order.guest_id) not in known and _may_be_ours(api, order, mark)
        ),
    )


def second_state(cloud: Any, orders: Sequence[Mapping[str, Any]]) -> str:
    """Return why an empty state must not place these orders; empty if it may.

    If the servers exist, another state already manages them, and this one would adopt them too.
    """
    mark, wanted = orders[0]["mark"], set(map(fqdn_of, orders))
    names = Names(prefix=orders[0]["hostname"].rpartition("-")[0], domain=orders[0]["domain"])
    stack, variable = mark.partition(":")[2], "GALERA_SWARM_NEW_STATE"
    if mark_of(os.environ.get(variable, "")) == mark:
        return ""
    try:
        seen = traces_of(
            connect(orders[0]["endpoint"], from_config(cloud), f"stack {stack}"), mark, names, ()
        )
    except CloudError as exc:
        return str(exc)
    taken = {*map(fqdn_of, (*seen.marked, *seen.unborn)), *(order.fqdn for order in seen.orders)}
    found = ", ".join(sorted(wanted & taken))
    return found and (
        f"this state of stack {stack} is empty, but its servers exist ({found}); log in to the backend with"
        f" their state, or run `galera-swarm recover-state --stack {stack}`; to adopt them without it, set"
        f" {variable}={stack}"
    )


def fqdn_of(guest: Mapping[str, Any]) -> str:
    """Return a guest's full name in lower case."""
    return f"{guest.get('hostname') or ''}.{guest.get('domain') or ''}".lower()


def _is_too_new_for_mark(guest: Mapping[str, Any], mark: str) -> bool:
    return not carries(guest, mark) and is_unsigned(guest) and not guest.get("provisionDate")


def _may_be_ours(api: Api, order: Order, mark: str) -> bool:
    """Return whether the order's guest may be the stack's.

    A guest that cannot be read may not be visible yet.
    """
    guest = None if order.guest_id is None else read_guest(api, order.guest_id)
    if guest is None:
        return True
    return (
        not is_cancelled(guest)
        and fqdn_of(guest) == order.fqdn
        and (carries(guest, mark) or is_unsigned(guest))
    )
