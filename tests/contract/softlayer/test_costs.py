"""A stack's cost in the sandbox: the estimate before a run matches the billing after it."""

from collections.abc import Collection
from decimal import Decimal
from typing import Any

import pytest

from galera_swarm.cli.status.costs import ask_costs
from providers.softlayer.client import Api, connect
from providers.softlayer.costs import Cost, Moves, costs, total
from providers.softlayer.credentials import Credentials
from providers.softlayer.guest_inputs import GuestInputs
from providers.topology import TopologyGuardProvider
from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import configured, guest_props, guests
from tests.contract.stock import API_KEY, USERNAME

SINGLE = {"flavor": None, "cpus": 2.0, "memory_mb": 4096.0}
CHANGES: list[tuple[dict[str, Any], dict[str, Any], str]] = [
    ({}, {"flavor": "B1_4X8X25"}, "resized"),
    ({}, {"disks": [25.0, 25.0, 100.0]}, "resized"),
    ({"nic_speed": 100.0}, {"nic_speed": 1000.0}, "resized"),
    (SINGLE, {"cpus": 4.0, "memory_mb": 8192.0}, "resized"),
    ({"hourly": False}, {"flavor": "B1_4X8X25"}, "resized"),
    ({"os_code": "CENTOS_9_64"}, {"flavor": "B1_2X4X25"}, ""),
]


def api(cloud: RunningCloud) -> Api:
    return connect(cloud.url, Credentials(username=USERNAME, api_key=API_KEY, timeout_seconds=5), "the price")


def declared(cloud: RunningCloud, *numbers: int, **more: Any) -> list[GuestInputs]:
    return [GuestInputs.from_props(guest_props(cloud, hostname=f"db-{number}", **more)) for number in numbers]


def costs_for(cloud: RunningCloud, wanted: list[GuestInputs], moves: Moves | None = None) -> list[Cost]:
    return costs(api(cloud), wanted, moves or Moves())


def month(found: list[Cost], part: str) -> Decimal:
    return total(getattr(cost, part) for cost in found).monthly


def there(*numbers: int, **more: Collection[str]) -> Moves:
    names = frozenset((f"db-{number}", "example.com") for number in numbers)
    return Moves(names=names, **{key: frozenset(value) for key, value in more.items()})


@pytest.mark.parametrize("hourly", [True, False])
def test_an_order_costs_what_was_estimated(cloud: RunningCloud, hourly: bool) -> None:
    wanted = declared(cloud, 1, 2, hourly=hourly)
    before = costs_for(cloud, wanted)
    assert [cost.action for cost in before] == ["ordered", "ordered"]
    assert month(before, "now") == 0 < month(before, "after") == month(before, "change")
    for guest in wanted:
        guests().create(guest.to_props())
    after = costs_for(cloud, wanted)
    assert [cost.action for cost in after] == ["", ""]
    assert month(after, "now") == month(before, "after")


@pytest.mark.parametrize(
    ("first", "change", "action"), CHANGES, ids=[str(change) for _, change, _ in CHANGES]
)
def test_a_resize_costs_what_was_estimated(
    cloud: RunningCloud, first: dict[str, Any], change: dict[str, Any], action: str
) -> None:
    provider, props = guests(), guest_props(cloud, **first)
    created = provider.create(props)
    wanted = [GuestInputs.from_props({**props, **change})]
    (before,) = costs_for(cloud, wanted, there(1, resized=["db-1"]))
    assert before.action == action
    provider.update(created.id, created.outs or {}, wanted[0].to_props())
    (after,) = costs_for(cloud, wanted, there(1))
    assert after.action == ""
    assert (
        month([after], "now")
        == month([before], "after")
        == month([before], "now") + month([before], "change")
    )


def test_a_drifted_size_is_no_change(cloud: RunningCloud) -> None:
    guests().create(guest_props(cloud))
    (cost,) = costs_for(cloud, declared(cloud, 1, flavor="B1_4X8X25"), there(1))
    assert cost.action == ""


def test_fewer_and_other_servers(cloud: RunningCloud) -> None:
    for guest in declared(cloud, 1, 2, 3):
        guests().create(guest.to_props())
    # Not this stack's: another mark, and another name under the same mark.
    guests().create(guest_props(cloud, hostname="db-4", mark="galera-swarm:another"))
    guests().create(guest_props(cloud, hostname="web-1"))
    found = costs_for(cloud, declared(cloud, 1, 2, hourly=False), there(1, 2, 3, 4, replaced=["db-2"]))
    assert [(cost.fqdn, cost.action) for cost in found] == [
        ("db-1.example.com", ""),
        ("db-2.example.com", "ordered again"),
        ("db-3.example.com", "cancelled"),
    ]
    assert month(found, "now") + month(found, "change") == month(found, "after")


def topology(*numbers: int, last: str = "B1_2X4X25") -> dict[str, Any]:
    """Return the guard's view of these servers, the last one perhaps of another flavor."""
    names = [f"db-{number}" for number in numbers]
    flavors = dict.fromkeys(names, "B1_2X4X25") | {names[-1]: last}
    servers = [
        {
            "name": name,
            "datacenter": "tor01",
            "identity": "a",
            "shape": {"domain": "example.com", "flavor": flavor, "disks": [25.0, 25.0]},
        }
        for name, flavor in flavors.items()
    ]
    return {"servers": servers, "managers": float(len(names)), "members": names}


def refused(
    cloud: RunningCloud,
    maximum: int,
    before: dict[str, Any] | None,
    after: dict[str, Any],
    *,
    preview: bool = False,
    **order: Any,
) -> str:
    """Return the guard's refusal of a change under a maximum; empty if it passes."""
    hosts = [server["name"] for server in after["servers"]]
    news = {
        **after,
        "orders": [guest_props(cloud, hostname=host, **order) for host in hosts],
        "budget": {"maximum": float(maximum), "preview": preview},
    }
    checked = configured(TopologyGuardProvider).check({**before, "attempt": "last"} if before else {}, news)
    assert not {"orders", "budget"} & set(checked.inputs)
    return " ".join(failure.reason for failure in checked.failures)


@pytest.fixture
def monthly(cloud: RunningCloud) -> Decimal:
    """Creates two servers, and returns the monthly cost of each."""
    for guest in declared(cloud, 1, 2):
        guests().create(guest.to_props())
    return month(costs_for(cloud, declared(cloud, 1)), "now")


@pytest.mark.parametrize("preview", [False, True])
def test_the_first_order_keeps_to_the_maximum(cloud: RunningCloud, preview: bool) -> None:
    price = int(month(costs_for(cloud, declared(cloud, 1)), "after"))
    message = refused(cloud, 2 * price - 1, None, topology(1, 2), preview=preview)
    assert f"cloud.maxMonthlyCost allows {2 * price - 1}; nothing was ordered" in message
    assert refused(cloud, 2 * price + 2, None, topology(1, 2), preview=preview) == ""
    assert cloud.orders()["orders"] == 0


def test_a_more_expensive_stack_is_refused_and_a_cheaper_one_is_not(
    cloud: RunningCloud, monthly: Decimal
) -> None:
    limit = int(2 * monthly) + 1
    assert refused(cloud, limit, topology(1, 2), topology(1, 2)) == ""
    assert "more than now" in refused(cloud, limit, topology(1, 2), topology(1, 2, 3))
    assert "more than now" in refused(cloud, limit, topology(1, 2, 3), topology(1, 2, 3)), "a killed run"
    # Even one server exceeds this maximum, but the stack gets cheaper.
    assert refused(cloud, 1, topology(1, 2), topology(1)) == ""
    assert refused(cloud, 1, topology(1, 2), topology(1, 2)) == ""


def test_a_larger_server_keeps_to_the_maximum(cloud: RunningCloud, monthly: Decimal) -> None:
    guests().create(guest_props(cloud, hostname="db-3"))
    before, after = topology(1, 2, 3), topology(1, 2, 3, last="B1_4X8X25")
    message = refused(cloud, int(3 * monthly) + 1, before, after, flavor="B1_4X8X25")
    assert "more than now" in message
    assert refused(cloud, int(5 * monthly), before, after, flavor="B1_4X8X25") == ""


def test_what_cannot_be_priced_is_not_ordered_and_fails_no_preview(
    cloud: RunningCloud, monthly: Decimal
) -> None:
    cloud.fault(method="verifyOrder", kind="fault", message="Price # 454616 does not exist.", times=0)
    limit = int(10 * monthly)
    assert refused(cloud, limit, topology(1, 2), topology(1, 2, 3), preview=True) == ""
    message = refused(cloud, limit, topology(1, 2), topology(1, 2, 3))
    assert "the price of db-3.example.com is not known" in message
    assert "Price # 454616 does not exist." in message
    assert refused(cloud, limit, topology(1, 2), topology(1, 2)) == "", "nothing is ordered"
    assert refused(cloud, limit, topology(1, 2), topology(1)) == ""


def test_an_account_that_does_not_answer_stops_only_orders(cloud: RunningCloud, monthly: Decimal) -> None:
    cloud.fault(method="getVirtualGuests", kind="fault", message="No.", times=0)
    limit = int(10 * monthly)
    assert "the servers' cost is unknown" in refused(cloud, limit, topology(1), topology(1, 2))
    assert refused(cloud, limit, topology(1), topology(1, 2), preview=True) == ""
    assert refused(cloud, limit, topology(1, 2), topology(1, 2)) == ""


def test_a_new_server_past_the_guard_is_not_ordered_under_a_maximum(cloud: RunningCloud) -> None:
    props = {**guest_props(cloud), "unjudged": True}
    (failure,) = guests(maxMonthlyCost=100).check({}, props).failures
    assert "cloud.maxMonthlyCost" in failure.reason
    assert guests().check({}, props).failures == []


@pytest.mark.parametrize("hourly", [True, False])
def test_current_costs_come_from_the_billing_items(cloud: RunningCloud, hourly: bool) -> None:
    made = [guests().create(guest.to_props()) for guest in declared(cloud, 1, 2, hourly=hourly)]
    guests().create(guest_props(cloud, hostname="db-3"))
    outputs = {"servers": [{"hostname": f"db-{n}", "id": float(guest.id)} for n, guest in enumerate(made, 1)]}
    section = {"endpoint": cloud.url, "username": USERNAME, "apiKey": API_KEY, "maxMonthlyCost": 500}
    now = ask_costs(section, outputs)
    assert now is not None
    prices = [cost.now for cost in costs_for(cloud, declared(cloud, 1, 2))]
    assert (list(now.prices), list(now.prices.values())) == (["db-1", "db-2"], prices)
    # An hour has begun, or the whole month is paid.
    first = [price.hourly if hourly else price.monthly for price in now.prices.values()]
    assert now.invoiced == sum(fee for fee in first if fee)
    assert (now.maximum, now.trouble) == (500, "")
    cloud.fault(method="getVirtualGuests", kind="fault", message="No.")
    assert "No." in (ask_costs(section, outputs) or now).trouble
