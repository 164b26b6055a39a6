"""The price in a verified order."""

from decimal import Decimal
from typing import Any

import pytest

from providers.softlayer.price import Price, billed, price_of, quote
from tests.unit.providers.softlayer.fakes import FakeAccount, FakeClock, api_on, declared

PRICES = [{"hourlyRecurringFee": ".023", "recurringFee": "15.5"}, {"hourlyRecurringFee": ".03"}, {}]


@pytest.mark.parametrize(
    ("verified", "price"),
    [
        (
            {"useHourlyPricing": True, "prices": PRICES, "currencyShortName": "EUR"},
            Price(hourly=Decimal(".053"), monthly=Decimal("38.69"), currency="EUR"),
        ),
        ({"prices": PRICES}, Price(hourly=None, monthly=Decimal("15.5"), currency="USD")),
        (
            {"orderContainers": [{"useHourlyPricing": 1, "prices": PRICES}]},
            Price(hourly=Decimal(".053"), monthly=Decimal("38.69"), currency="USD"),
        ),
        (
            {"useHourlyPricing": True, "prices": PRICES, "preTaxRecurringHourly": ".1"},
            Price(hourly=Decimal(".1"), monthly=Decimal(73), currency="USD"),
        ),
        ({"prices": [{"recurringFee": "0"}]}, Price(hourly=None, monthly=Decimal(0), currency="USD")),
        ({"prices": [{"id": 1}], "preTaxRecurringMonthly": "0"}, None),
        ({}, None),
    ],
)
def test_price(verified: dict[str, Any], price: Price | None) -> None:
    assert price_of(verified) == price


@pytest.mark.parametrize(
    ("guest", "price"),
    [
        (
            {
                "hourlyBillingFlag": True,
                "billingItem": {
                    "hourlyRecurringFee": ".024",
                    "recurringFee": ".048",
                    "activeChildren": [{"hourlyRecurringFee": ".076"}, {"hourlyRecurringFee": None}],
                },
            },
            Price(hourly=Decimal(".1"), monthly=Decimal(73)),
        ),
        (
            {"billingItem": {"recurringFee": "15", "activeChildren": [{"recurringFee": "5.5"}]}},
            Price(hourly=None, monthly=Decimal("20.5")),
        ),
        ({"billingItem": []}, None),
        ({"billingItem": {"id": 1}, "hourlyBillingFlag": True}, None),
        ({}, None),
    ],
)
def test_what_runs_is_billed(guest: dict[str, Any], price: Price | None) -> None:
    assert billed(guest) == price


def test_a_quote_buys_nothing() -> None:
    account = FakeAccount(FakeClock())
    quote(api_on(account), declared())
    assert account.calls["verifyOrder"] == 1
    assert account.calls["placeOrder"] == 0
