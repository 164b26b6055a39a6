"""The maximum monthly cost, for each case of the table in providers/softlayer/maximum.py."""

from decimal import Decimal

import pytest

from providers.softlayer.costs import ANEW, CANCELLED, KEPT, ORDERED, RESIZED, Cost
from providers.softlayer.maximum import refusal
from providers.softlayer.price import Price

HIDDEN = "nobody may see it"


def usd(monthly: int) -> Price:
    return Price(hourly=None, monthly=Decimal(monthly), currency="USD")


def cost(action: str, now: Price | str, after: Price | str, change: Price | str) -> Cost:
    return Cost(fqdn="db-1.example.com", action=action, now=now, after=after, change=change)


KNOWN = cost(KEPT, usd(60), usd(60), usd(0))
UNSEEN = cost(KEPT, HIDDEN, HIDDEN, usd(0))
FURTHER = cost(ORDERED, usd(0), usd(60), usd(60))
UNPRICED = cost(ORDERED, usd(0), HIDDEN, HIDDEN)
UNSEEN_GONE = cost(CANCELLED, HIDDEN, usd(0), HIDDEN)


@pytest.mark.parametrize(
    ("found", "verdict"),
    [
        ([KNOWN, cost(ORDERED, usd(0), usd(40), usd(40))], "passes"),
        ([KNOWN, FURTHER], "refused"),
        ([KNOWN, KNOWN], "passes"),
        ([KNOWN, KNOWN, cost(CANCELLED, usd(60), usd(0), usd(-60))], "passes"),
        ([KNOWN, KNOWN, cost(RESIZED, usd(60), usd(50), usd(-10))], "passes"),
        ([KNOWN, KNOWN, cost(RESIZED, usd(60), usd(61), usd(1))], "refused"),
        ([KNOWN, UNPRICED], "undecided"),
        ([UNSEEN, UNSEEN], "passes"),
        ([UNSEEN, UNSEEN_GONE], "passes"),
        ([UNSEEN, FURTHER], "undecided"),
        ([UNSEEN, cost(RESIZED, HIDDEN, HIDDEN, usd(-5))], "passes"),
        ([UNSEEN, FURTHER, FURTHER], "refused"),
        ([cost(ANEW, HIDDEN, usd(90), HIDDEN)], "passes"),
        ([cost(ANEW, HIDDEN, usd(110), HIDDEN)], "undecided"),
    ],
)
def test_a_hundred_a_month(found: list[Cost], verdict: str) -> None:
    refused = refusal(found, 100)
    assert (refused and refused.is_certain) == {"passes": None, "refused": True, "undecided": False}[verdict]
    if refused:
        assert "cloud.maxMonthlyCost allows 100" in refused.reason
        assert refused.is_certain or HIDDEN in refused.reason
