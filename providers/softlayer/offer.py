"""The cost lines of a preview: what a run orders, resizes and cancels, and the stack's total.

They never fail a run: an unavailable price is reported with its reason.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from providers.softlayer.client import Api, connect
from providers.softlayer.costs import CANCELLED, RESIZED, Cost, Moves, costs, total, unknown
from providers.softlayer.credentials import Credentials
from providers.softlayer.errors import CloudError
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.maximum import KEY, refusal
from providers.softlayer.price import Price

#: The timeout of each API call in a preview.
PATIENCE_SECONDS = 10.0


def offer(
    guests: Sequence[GuestInputs], moves: Moves, *, maximum: int | None, username: str, api_key: str
) -> list[str]:
    """Return a line for each server whose price the run changes, then the stack's total.

    moves: what the run does to the existing servers. maximum: the limit on the monthly cost, if any. Never
    raises a CloudError.
    """
    credentials = Credentials(username=username, api_key=api_key, timeout_seconds=PATIENCE_SECONDS)
    try:
        return lines(connect(guests[0].endpoint, credentials, "the price"), guests, moves, maximum)
    except CloudError as exc:
        return [f"the stack's cost is unknown: {exc}"]


def lines(api: Api, guests: Sequence[GuestInputs], moves: Moves, maximum: int | None = None) -> list[str]:
    """Return the same lines as `offer`, but raise CloudError if the account's guests cannot be listed."""
    found = costs(api, guests, moves)
    summary = [*(_line(cost) for cost in found if cost.action), *_sum(found, maximum)]
    refused = None if maximum is None else refusal(found, maximum)
    if refused and not refused.is_certain:
        return [*summary, f"`up` would refuse this: {refused.reason}"]
    return [*summary, *unknown(found)]


def _line(cost: Cost) -> str:
    """Return the line for one server; `operations/deploy/changes.py` parses it."""
    is_difference = cost.action in (RESIZED, CANCELLED)
    shown = cost.change if is_difference else cost.after
    price = "at an unknown price" if isinstance(shown, str) else _each(shown, "+" if is_difference else "")
    return f"{cost.fqdn} would be {cost.action}: {price}"


def _sum(found: Sequence[Cost], maximum: int | None) -> Iterator[str]:
    """Yield the total before and after the change; nothing if no price is known at all."""
    now, after, change = (total(getattr(cost, part) for cost in found) for part in ("now", "after", "change"))
    if all(isinstance(cost.now, str) and not cost.action for cost in found):
        return
    currency = after.currency or now.currency or "USD"
    limit = "" if maximum is None else f", {KEY} {maximum}"
    rest = " without the unknown prices" if any(unknown(found)) else ""
    if any(cost.action for cost in found):
        sums = f"{now.monthly:.2f} → {after.monthly:.2f} {currency} per month ({change.monthly:+.2f})"
    else:
        sums = f"{now.monthly:.2f} {currency} per month, as before"
    yield f"the stack{rest}, before tax: {sums}{limit}"


def _each(price: Price, sign: str) -> str:
    currency = price.currency or "USD"
    monthly = f"{price.monthly:{sign}.2f} {currency} per month"
    return monthly if price.hourly is None else f"{_plain(price.hourly, sign)} {currency} per hour, {monthly}"


def _plain(fee: Decimal, sign: str) -> str:
    """Format a fee with cents, or with as many digits as it has beyond them."""
    return f"{fee:{sign}.2f}" if fee == fee.quantize(Decimal("0.01")) else f"{fee.normalize():{sign}f}"
