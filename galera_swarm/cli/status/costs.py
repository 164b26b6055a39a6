"""The part of `galera-swarm status` that shows the servers' costs, from SoftLayer's billing items."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any

from galera_swarm.cli.client.outputs import Outputs
from providers.softlayer.client import connect
from providers.softlayer.costs import UNSEEN, total
from providers.softlayer.credentials import Credentials, from_config
from providers.softlayer.errors import CloudError
from providers.softlayer.maximum import KEY
from providers.softlayer.price import Price, billed

#: How long the account may take to answer, in seconds.
PATIENCE_SECONDS = 8.0
_FEES = "id,hourlyRecurringFee,recurringFee"
_MASK = (
    "id,hostname,hourlyBillingFlag,"
    f"billingItem[{_FEES},nextInvoiceTotalRecurringAmount,activeChildren[{_FEES}]]"
)


@dataclass(frozen=True, kw_only=True)
class CostsNow:
    """The price of each server by its host name, and why others have none.

    invoiced: what the next invoice has of them so far. maximum: `cloud.maxMonthlyCost`, if set.
    """

    prices: Mapping[str, Price] = field(default_factory=dict)
    invoiced: Decimal = Decimal(0)
    maximum: int | None = None
    trouble: str = ""

    def monthly(self, server: str) -> str:
        """Return what one server costs in a month."""
        return f"{self.prices[server].monthly:.2f}" if server in self.prices else "-"


def ask_costs(cloud: Mapping[str, Any] | str, outputs: Outputs) -> CostsNow | None:
    """Ask the account what the stack's servers cost. None if no server was ordered from a cloud.

    cloud: that section of the configuration, or why it is unreadable. Failures go in `trouble`, never raised.
    """
    names = {int(server["id"]): str(server["hostname"]) for server in outputs.get("servers", ())}
    if isinstance(cloud, str):
        return CostsNow(trouble=cloud)
    if not names or not cloud.get("endpoint"):
        return None
    maximum = int(cloud["maxMonthlyCost"]) if cloud.get("maxMonthlyCost") else None
    try:
        guests = _guests(cloud, list(names))
    except CloudError as fault:
        return CostsNow(maximum=maximum, trouble=str(fault))
    found = {names[number]: billed(guest) for number, guest in guests.items() if number in names}
    hidden = [name for name, price in found.items() if price is None]
    gone = [name for number, name in names.items() if number not in guests]
    troubles = [f"{', '.join(hidden)}: {UNSEEN}"] if hidden else []
    troubles += [f"{', '.join(gone)}: no longer in the account"] if gone else []
    items = [guest.get("billingItem") or {} for guest in guests.values()]
    return CostsNow(
        prices={name: price for name, price in found.items() if price is not None},
        invoiced=sum(
            (Decimal(str(item.get("nextInvoiceTotalRecurringAmount") or 0)) for item in items), Decimal(0)
        ),
        maximum=maximum,
        trouble="; ".join(troubles),
    )


def _guests(cloud: Mapping[str, Any], ids: list[int]) -> dict[int, Mapping[str, Any]]:
    known = from_config(cloud)
    with_timeout = Credentials(
        username=known.username, api_key=known.api_key, timeout_seconds=PATIENCE_SECONDS
    )
    api = connect(str(cloud["endpoint"]), with_timeout, "the stack's costs")
    wanted = {"id": {"operation": "in", "options": [{"name": "data", "value": ids}]}}
    found = api.call_once(
        "reading billing items",
        "Account",
        "getVirtualGuests",
        mask=_MASK,
        filter={"virtualGuests": wanted},
        limit=len(ids),
    )
    return {int(guest["id"]): guest for guest in found or []}


def cost_line(costs: CostsNow) -> str:
    """Return what all servers cost together."""
    if not costs.prices:
        return f"costs are not known: {costs.trouble}"
    sum_ = total(costs.prices.values())
    currency = sum_.currency or "USD"
    parts = [f"costs {sum_.monthly:.2f} {currency} per month before tax"]
    if costs.maximum is not None:
        parts.append(f"{KEY} is {costs.maximum}")
    if costs.invoiced:
        parts.append(f"{costs.invoiced:.2f} {currency} on the next invoice so far")
    if costs.trouble:
        parts.append(f"not counted: {costs.trouble}")
    return "; ".join(parts)
