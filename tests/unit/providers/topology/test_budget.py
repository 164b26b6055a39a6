"""The maximum cost when an order may go to a fallback datacenter."""

from typing import Any

import pytest

from providers.softlayer.costs import Moves
from providers.topology import budget
from tests.unit.providers.softlayer.fakes import FakeAccount, FakeClock, api_on, declared

SURCHARGES = {"sao01": ".2", "tor01": ".05"}


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> FakeAccount:
    """Return an account whose prices depend on the datacenter, and which verifies no order for `mon01`."""
    account = FakeAccount(FakeClock())

    def template(wanted: dict[str, Any]) -> dict[str, Any]:
        fee = SURCHARGES.get(wanted["datacenter"]["name"])
        return {"useHourlyPricing": True, "prices": [{"id": 1, "hourlyRecurringFee": fee}]}

    monkeypatch.setattr(account, "_generateOrderTemplate", template, raising=False)
    monkeypatch.setattr(budget, "connect", lambda *_: api_on(account))
    return account


@pytest.mark.parametrize(
    ("elsewhere", "is_there", "expected"),
    [
        (
            ("mon01", "sao01"),
            False,
            "in sao01, one of servers.fallbackDatacenters, the servers would cost 146.00",
        ),
        (("mon01",), False, None),
        ((), False, None),
        (("sao01",), True, None),
    ],
)
def test_an_order_may_go_where_it_costs_more(
    account: FakeAccount, elsewhere: tuple[str, ...], is_there: bool, expected: str | None
) -> None:
    if is_there:
        account.add("db-1", "example.com", tagReferences=[{"tag": {"name": "galera-swarm:test"}}])
    orders = [declared(fallback_datacenters=elsewhere).to_props()]
    cloud = {"username": "u", "apiKey": "k"}
    refused = budget.budget_refusal(cloud, {"maximum": 100, "preview": False}, orders, Moves())
    assert refused is None if expected is None else refused and refused.startswith(expected)
