"""The cost lines of a preview."""

from typing import Any

import pytest
from SoftLayer import TransportError

from providers.softlayer import errors, offer
from providers.softlayer.costs import Moves
from providers.softlayer.guest_inputs import GuestInputs
from providers.softlayer.offer import lines
from tests.unit.providers.softlayer.fakes import FakeAccount, FakeClock, api_on, declared

PRICE = "0.05 USD per hour, 36.50 USD per month"
UNSEEN = "the API does not show it to this user, who may lack the permission to view the account summary"


def guests(*numbers: int) -> list[GuestInputs]:
    return [declared(hostname=f"db-{number}") for number in numbers or (1, 2, 3)]


def moves(*numbers: int, **more: Any) -> Moves:
    return Moves(names=frozenset((f"db-{number}", "example.com") for number in numbers), **more)


@pytest.fixture
def account() -> FakeAccount:
    return FakeAccount(FakeClock())


def add_running(
    account: FakeAccount, *numbers: int, mark: str = "galera-swarm:test", fee: str | None = ".05"
) -> None:
    """Servers that run by the hour; without a fee, the user may not see their billing items."""
    for number in numbers:
        account.add(
            f"db-{number}",
            "example.com",
            hourlyBillingFlag=True,
            provisionDate="2026-11-21T12:00:00+00:00",
            billingItem={"id": 1, "hourlyRecurringFee": fee, "recurringFee": "7"} if fee else [],
            tagReferences=[{"tag": {"name": mark}}],
        )


def test_each_server_and_the_sum(account: FakeAccount) -> None:
    assert lines(api_on(account), guests(), moves()) == [
        f"db-1.example.com would be ordered: {PRICE}",
        f"db-2.example.com would be ordered: {PRICE}",
        f"db-3.example.com would be ordered: {PRICE}",
        "the stack, before tax: 0.00 → 109.50 USD per month (+109.50)",
    ]
    assert account.calls["verifyOrder"] == 1, "servers of one kind are asked about once"
    assert account.calls["placeOrder"] == 0


def test_an_unchanged_stack_shows_its_current_cost(account: FakeAccount) -> None:
    add_running(account, 1, 2, 3)
    assert lines(api_on(account), guests(), moves(1, 2, 3), 200) == [
        "the stack, before tax: 109.50 USD per month, as before, cloud.maxMonthlyCost 200"
    ]
    assert account.calls["verifyOrder"] == 0


def test_what_is_replaced_goes_or_is_somebody_elses(account: FakeAccount) -> None:
    add_running(account, 1, 2, 4)
    add_running(account, 3, mark="another")
    assert lines(api_on(account), guests(), moves(1, 2, 4, replaced=frozenset({"db-2"}))) == [
        f"db-2.example.com would be ordered again: {PRICE}",
        f"db-3.example.com would be ordered: {PRICE}",
        "db-4.example.com would be cancelled: -0.05 USD per hour, -36.50 USD per month",
        "the stack, before tax: 109.50 → 109.50 USD per month (+0.00)",
    ]


def test_an_unavailable_price_is_reported_with_its_reason(account: FakeAccount) -> None:
    add_running(account, 1)
    account.fail["verifyOrder"] = [TransportError(500, "500 Server Error")]
    output = lines(api_on(account), [*guests(1), declared(hostname="db-2", cpus=16), *guests(3)], moves(1))
    assert output[:3] == [
        "db-2.example.com would be ordered: at an unknown price",
        f"db-3.example.com would be ordered: {PRICE}",
        "the stack without the unknown prices, before tax: 36.50 → 73.00 USD per month (+36.50)",
    ]
    assert output[3].startswith("the price of db-2.example.com is not known: ")
    assert "500 Server Error" in output[3]
    assert account.calls["verifyOrder"] == 2, "nothing is asked again"


def test_an_account_without_prices_says_so(account: FakeAccount, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        account, "_verifyOrder", lambda order: {**order, "prices": [{"id": 1}]}, raising=False
    )
    output = lines(api_on(account), guests(1), moves())
    assert output[-1].endswith("the API verifies its order and shows this user no price")


def test_a_user_without_access_to_billing_items_still_sees_the_difference(account: FakeAccount) -> None:
    add_running(account, 1, 2, fee=None)
    names = "db-1.example.com, db-2.example.com"
    assert lines(api_on(account), guests(1, 2), moves(1, 2)) == [
        f"the present price of {names} is not known: {UNSEEN}"
    ]
    output = lines(api_on(account), guests(), moves(1, 2), 500)
    assert output[1] == (
        "the stack without the unknown prices, before tax: 0.00 → 36.50 USD per month (+36.50),"
        " cloud.maxMonthlyCost 500"
    )
    assert output[2].startswith(
        "`up` would refuse this: cloud.maxMonthlyCost allows 500, and the new cost is unknown"
    )
    assert len(output) == 3


def test_a_server_being_provisioned_costs_what_was_ordered(account: FakeAccount) -> None:
    add_running(account, 1, fee=None)
    account.guests[100]["provisionDate"] = None
    assert lines(api_on(account), guests(1, 2), moves(), 100) == [
        f"db-2.example.com would be ordered: {PRICE}",
        "the stack, before tax: 36.50 → 73.00 USD per month (+36.50), cloud.maxMonthlyCost 100",
    ]


def test_an_account_that_does_not_answer_stops_nothing(
    account: FakeAccount, monkeypatch: pytest.MonkeyPatch
) -> None:
    account.fail["getVirtualGuests"] = [TransportError(0, "Connection reset by peer")]
    monkeypatch.setattr(offer, "connect", lambda *_: api_on(account))
    (line,) = offer.offer(guests(), moves(), maximum=None, username="u", api_key="k")
    assert line.startswith("the stack's cost is unknown: ")


def test_lines_raises_if_the_account_cannot_be_listed(account: FakeAccount) -> None:
    account.fail["getVirtualGuests"] = [TransportError(0, "Connection reset by peer")]
    with pytest.raises(errors.CloudError):
        lines(api_on(account), guests(), moves())
