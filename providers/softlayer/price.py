"""Prices a SoftLayer guest (a virtual server): a running one by its billing item, a new one by verifyOrder.

Fees are decimal text on the wire (".02") and stay decimal here. A month of an hourly guest counts as 730
hours, as in IBM's own examples (ibm-cloud-docs/power-iaas, pricing.md).
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from providers.softlayer.alternatives import alternatives
from providers.softlayer.client import Api
from providers.softlayer.errors import CapacityError, NoPriceError, RefusedError
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.guest_order import complete_order, create_template

HOURS_PER_MONTH = 730


@dataclass(frozen=True, kw_only=True)
class Price:
    """A price before tax, or the difference of two; `hourly` is None if anything is billed monthly.

    currency: empty if the API named none; its documentation then specifies US dollars.
    """

    hourly: Decimal | None = Decimal(0)
    monthly: Decimal = Decimal(0)
    currency: str = ""

    def __add__(self, other: Price) -> Price:
        hourly = None if self.hourly is None or other.hourly is None else self.hourly + other.hourly
        currency = self.currency or other.currency
        return Price(hourly=hourly, monthly=self.monthly + other.monthly, currency=currency)

    def __neg__(self) -> Price:
        hourly = None if self.hourly is None else -self.hourly
        return Price(hourly=hourly, monthly=-self.monthly, currency=self.currency)


def billed(guest: Mapping[str, Any]) -> Price | None:
    """Return what a running guest is billed; None if the API shows this user no fee.

    A guest's billing item has only the fee for its cores; its children have the rest (softlayer-python#749).
    `recurringFee` is a price only with monthly billing; with hourly billing it is what has accrued so far.
    """
    item = guest.get("billingItem") or {}
    parts = [item, *(item.get("activeChildren") or [])]
    if guest.get("hourlyBillingFlag"):
        hourly = _total(parts, "hourlyRecurringFee")
        return None if hourly is None else Price(hourly=hourly, monthly=hourly * HOURS_PER_MONTH)
    monthly = _total(parts, "recurringFee")
    return None if monthly is None else Price(hourly=None, monthly=monthly)


def price_of(verified: Mapping[str, Any]) -> Price | None:
    """Return the price in a verifyOrder response, bare or in orderContainers; None if it shows none."""
    containers = verified.get("orderContainers") or [verified]
    prices = [price for container in containers for price in container.get("prices") or []]
    currency = str(verified.get("currencyShortName") or "USD")
    if any(container.get("useHourlyPricing") for container in containers):
        hourly = _ordered(verified, "preTaxRecurringHourly", prices, "hourlyRecurringFee")
        if hourly is None:
            return None
        return Price(hourly=hourly, monthly=hourly * HOURS_PER_MONTH, currency=currency)
    monthly = _ordered(verified, "preTaxRecurringMonthly", prices, "recurringFee")
    return None if monthly is None else Price(hourly=None, monthly=monthly, currency=currency)


def quote(api: Api, inputs: GuestInputs, *, patiently: bool = False) -> Price:
    """Ask the API what the guest would cost; buys nothing.

    patiently: retry after transient errors. Raises NoPriceError, or the CloudError that the order would.
    """
    price = price_of(_verified(api.call if patiently else api.call_once, inputs)[1])
    if price is None:
        message = f"{inputs.subject}: the API verifies its order and shows this user no price"
        raise NoPriceError(message)
    return price


def verified_order(api: Api, inputs: GuestInputs) -> tuple[dict[str, Any], Mapping[str, Any]]:
    """Return the complete order for a guest, and the API's verification of it; buys nothing."""
    return _verified(api.call, inputs)


def _verified(call: Callable[..., Any], inputs: GuestInputs) -> tuple[dict[str, Any], Mapping[str, Any]]:
    template = create_template(inputs)
    try:
        container = call("preparing the order", "Virtual_Guest", "generateOrderTemplate", template)
        order = complete_order(container, inputs)
        return order, call("verifying the order", "Product_Order", "verifyOrder", order)
    except CapacityError:
        raise
    except RefusedError as exc:
        message = f"{exc}{alternatives(call, inputs)}"
        raise RefusedError(message) from exc


def _ordered(
    verified: Mapping[str, Any], sum_: str, prices: Iterable[Mapping[str, Any]], key: str
) -> Decimal | None:
    """Return the order's own total or, as the official client computes it, the sum of its prices.

    A total of zero is ignored, because an order with hidden prices has it too.
    """
    return _total([verified], sum_) or _total(prices, key)


def _total(parts: Iterable[Mapping[str, Any]], key: str) -> Decimal | None:
    """Return the sum of a fee over all parts that have it; None where none has."""
    fees = [Decimal(str(part[key])) for part in parts if part.get(key) not in (None, "")]
    return sum(fees, Decimal(0)) if fees else None
