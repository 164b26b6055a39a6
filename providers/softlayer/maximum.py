"""Judges a run against `cloud.maxMonthlyCost`, for the topology guard, previews and `status`.

| The run | All prices are known | A price is unknown |
| --- | --- | --- |
| leaves the stack at or below the maximum | passes | - |
| certainly does not raise the cost | passes, whatever the cost | passes |
| raises the cost above the maximum | refused | - |
| may do so | - | refused, except in a preview |
"""

from collections.abc import Sequence
from dataclasses import dataclass
from decimal import Decimal

from providers.softlayer.costs import Cost, total, unknown
from providers.softlayer.price import Price

KEY = "cloud.maxMonthlyCost"


@dataclass(frozen=True, kw_only=True)
class Refusal:
    """Why a run is refused. is_certain: not caused by a missing price, so a preview fails too."""

    reason: str
    is_certain: bool


def refusal(found: Sequence[Cost], maximum: int) -> Refusal | None:
    """Apply the table above. found: each server's cost `now`, `after` the run, and the `change`.

    Each of these is a Price, or a text that says why it is unknown.
    """
    after = total(cost.after for cost in found)
    is_whole = not any(isinstance(cost.after, str) for cost in found)
    if (is_whole and after.monthly <= maximum) or sum(_at_most(cost) for cost in found) <= 0:
        return None
    if after.monthly > maximum and not any(isinstance(cost.change, str) for cost in found):
        change = total(cost.change for cost in found)
        reason = (
            f"the servers would cost {after.monthly:.2f} {after.currency or 'USD'} per month before tax,"
            f" {change.monthly:.2f} more than now, and {KEY} allows {maximum}; nothing was ordered: order"
            " less, or raise it"
        )
        return Refusal(reason=reason, is_certain=True)
    reason = (
        f"{KEY} allows {maximum}, and the new cost is unknown: {'; '.join(unknown(found))}; nothing was"
        " ordered: fix that, or remove the limit"
    )
    return Refusal(reason=reason, is_certain=False)


def _at_most(cost: Cost) -> Decimal:
    """Return an upper bound on what a server adds to the monthly cost."""
    for known in (cost.change, cost.after):
        if isinstance(known, Price):
            return known.monthly
    return Decimal("Infinity")
