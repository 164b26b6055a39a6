"""Edge cases of the cloud: slow responses, a single failure, and unusual refusals."""

from typing import Any

import pytest
from SoftLayer import SoftLayerAPIError

from providers.softlayer.costs import Moves
from providers.softlayer.errors import CloudError
from providers.softlayer.free_objects import remove_when_free
from providers.softlayer.roll_call import GuestCache
from providers.topology import budget
from tests.unit.providers.softlayer.fakes import REFUSALS, FakeAccount, FakeClock, api_on, declared

FEES = {"sao01": ".2", "tor01": ".05"}
CLOUD = {"username": "u", "apiKey": "k"}


@pytest.mark.parametrize("seconds", [3, 12])
def test_a_refresh_lists_all_servers_once_however_long_that_takes(seconds: int) -> None:
    account = FakeAccount(FakeClock())
    ids = [account.add(f"db-{number}", "example.com")["id"] for number in range(30)]
    listed = account._getVirtualGuests

    def slowly(**options: Any) -> Any:
        account.clock.now += seconds
        return listed(**options)

    account._getVirtualGuests = slowly
    roll, api = GuestCache("galera-swarm:test"), api_on(account)
    for guest_id in ids:
        roll.read(api, guest_id)
    assert account.calls["getVirtualGuests"] == 1


def judged(account: FakeAccount, maximum: int, monkeypatch: pytest.MonkeyPatch) -> str | None:
    """Return the guard's refusal, if any, of one order with a fallback datacenter."""
    monkeypatch.setattr(budget, "connect", lambda *_: api_on(account))
    order = declared(fallback_datacenters=("sao01",)).to_props()
    return budget.budget_refusal(CLOUD, {"maximum": maximum, "preview": False}, [order], Moves())


@pytest.mark.parametrize("fault", ["429", "500", "lost before commit"])
def test_one_fault_does_not_let_an_expensive_datacenter_pass(
    fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    account, requests = FakeAccount(FakeClock()), [0]
    account._generateOrderTemplate = lambda wanted: {
        "useHourlyPricing": True,
        "prices": [{"id": 1, "hourlyRecurringFee": FEES[wanted["datacenter"]["name"]]}],
    }
    verified = account._verifyOrder

    def verify(order: Any) -> Any:
        requests[0] += 1
        if requests[0] == 2:
            raise REFUSALS[fault]
        return verified(order)

    account._verifyOrder = verify
    assert "in sao01, one of servers.fallbackDatacenters" in str(judged(account, 100, monkeypatch))


def test_a_full_datacenter_is_priced_by_the_one_that_takes_its_place(monkeypatch: pytest.MonkeyPatch) -> None:
    account = FakeAccount(FakeClock())
    template = account._generateOrderTemplate

    def made(wanted: Any) -> Any:
        if wanted["datacenter"]["name"] == "tor01":
            raise REFUSALS["capacity"]
        return template(wanted)

    account._generateOrderTemplate = made
    assert judged(account, 1000, monkeypatch) is None


def test_a_blocked_removal_is_reported_with_the_clouds_message() -> None:
    account, message = FakeAccount(FakeClock()), "Security group 7 is named by a rule of security group 9."

    def call(_service: str, method: str, *_: Any, **__: Any) -> Any:
        if method == "getObject":
            return {"id": 7}
        kind = "SoftLayer_Exception_Public"
        raise SoftLayerAPIError(kind, message)

    account.call = call
    with pytest.raises(CloudError, match="named by a rule of security group 9"):
        remove_when_free(api_on(account), "Network_SecurityGroup", 7, "id", lambda _: True)
