"""Computes what each billing item has cost in each month, for the invoices of the sandbox's API.

A billing item is one priced part of a server or dedicated host, such as its memory or a disk.
Nothing is stored: an upgrade's order names the billing items that it changes, so the orders are the history.
Every started hour counts. Monthly items are paid in advance: the first month with the order, and each later
one with the previous month's invoice.
"""

import math
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.hosts import all_hosts
from galera_swarm.sandbox.api.records import Guest, Host, PriceLine, now

_HOUR_SECONDS = 3600


@dataclass(frozen=True, kw_only=True)
class Month:
    """One calendar month in UTC, which is a billing cycle here."""

    year: int
    month: int

    @property
    def start(self) -> datetime:
        """Return the month's first moment."""
        return datetime(self.year, self.month, 1, tzinfo=UTC)

    @property
    def following(self) -> Month:
        """Return the next month."""
        return Month(year=self.year + self.month // 12, month=self.month % 12 + 1)


def month_of(moment: datetime) -> Month:
    """Return the month that contains a moment."""
    moment = moment.astimezone(UTC)
    return Month(year=moment.year, month=moment.month)


@dataclass(frozen=True, kw_only=True)
class Charge:
    """What one billing item cost in one month. `hours` is None with monthly billing."""

    line: PriceLine
    hours: int | None
    amount: Decimal


def charges(cloud: Cloud, month: Month) -> Iterator[tuple[Guest | Host, list[Charge]]]:
    """Yield what each guest and host cost in a month so far, its own billing item first."""
    history = _history(cloud)
    owners: list[Guest | Host] = [*cloud.store.all_guests(), *all_hosts(cloud)]
    for guest in owners:
        found = [
            charge
            for line in guest.lines
            if (charge := _charge(guest, history[line.billing_item_id], month)) is not None
        ]
        if found:
            yield guest, found


def months(cloud: Cloud) -> list[Month]:
    """Return each month from the first order to the present one."""
    orders = cloud.store.orders()
    last = month_of(now())
    found = [month_of(datetime.fromisoformat(orders[0].create_date))] if orders else [last]
    while found[-1] != last:
        found.append(found[-1].following)
    return found


def _history(cloud: Cloud) -> dict[int, list[tuple[datetime, PriceLine]]]:
    """Return the versions of each billing item, each with the time from which it applied."""
    found = defaultdict(list)
    for order in cloud.store.orders():
        for line in order.lines:
            found[line.billing_item_id].append((datetime.fromisoformat(order.create_date), line))
    return found


def _charge(guest: Guest | Host, history: list[tuple[datetime, PriceLine]], month: Month) -> Charge | None:
    """Return what one billing item cost in a month, described by its last version in that month."""
    if not history:
        return None
    end = datetime.fromisoformat(guest.cancel_date) if guest.cancel_date else now()
    ends = [moment for moment, _ in history[1:]] + [end]
    parts = []
    for (start, line), stop in zip(history, ends, strict=True):
        since, until = max(start, month.start), min(stop, month.following.start)
        if since <= until and start < month.following.start and stop >= month.start:
            parts.append((line, max(1, math.ceil((until - since).total_seconds() / _HOUR_SECONDS))))
    if not parts:
        return None
    line = parts[-1][0]
    if guest.hourly:
        hours = sum(hours for _, hours in parts)
        amount = sum((Decimal(line.hourly) * hours for line, hours in parts), Decimal(0))
        return Charge(line=line, hours=hours, amount=amount)
    if guest.cancel_date and end < month.following.start:
        return None
    return Charge(line=line, hours=None, amount=Decimal(line.monthly))
