"""Invoices grow with the time that guests exist, and each hour costs what was ordered for it."""

from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest

from galera_swarm.sandbox.api.catalogue import CLOUD_SERVER, PACKAGES
from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.ordering import OrderFaults, place
from galera_swarm.sandbox.api.records import stamp
from galera_swarm.sandbox.api.requests import UPGRADE_ORDER
from galera_swarm.sandbox.api.usage import Month, months
from galera_swarm.sandbox.api.views.invoices import invoices, pending_invoice
from tests.unit.sandbox.orders import order

HOURLY = Decimal(".106")
"""What the guest of `orders.order` costs."""
ORDERED = datetime(2026, 11, 29, 10, 30, tzinfo=UTC)


def at(monkeypatch: pytest.MonkeyPatch, moment: datetime) -> None:
    """Let it be this moment."""
    for module in ("usage", "views.invoices"):
        monkeypatch.setattr(f"galera_swarm.sandbox.api.{module}.now", lambda: moment)


def backdate(cloud: Cloud, moments: list[datetime]) -> None:
    """Let the account's orders have been placed at these moments."""
    for placed, moment in zip(cloud.store.orders(), moments, strict=True):
        placed.create_date = stamp(moment)
        cloud.store.put_order(placed)


def amounts(cloud: Cloud) -> list[tuple[str, str, Decimal]]:
    """Return the type, status and amount of each invoice."""
    return [
        (each["typeCode"], each["statusCode"], Decimal(each["invoiceTotalAmount"]))
        for each in invoices(cloud)
    ]


@pytest.mark.parametrize(
    ("passed", "hours"),
    [(timedelta(0), 1), (timedelta(minutes=59), 1), (timedelta(hours=1, seconds=1), 2), (timedelta(1), 24)],
)
def test_an_hour_that_has_begun_is_paid(
    cloud: Cloud, monkeypatch: pytest.MonkeyPatch, passed: timedelta, hours: int
) -> None:
    order(cloud, "db")
    backdate(cloud, [ORDERED])
    at(monkeypatch, ORDERED + passed)
    assert Decimal(pending_invoice(cloud)["invoiceTotalAmount"]) == HOURLY * hours


def test_each_month_has_an_invoice_and_the_last_one_is_open(
    cloud: Cloud, monkeypatch: pytest.MonkeyPatch
) -> None:
    order(cloud, "db")
    backdate(cloud, [ORDERED])
    at(monkeypatch, datetime(2027, 1, 1, 2, tzinfo=UTC))
    november = Month(year=2026, month=11)
    assert months(cloud) == [november, november.following, Month(year=2027, month=1)]
    assert amounts(cloud) == [
        ("NEW", "CLOSED", Decimal(0)),
        ("RECURRING", "CLOSED", HOURLY * 38),
        ("RECURRING", "CLOSED", HOURLY * 31 * 24),
        ("RECURRING", "OPEN", HOURLY * 2),
    ]


def test_what_is_billed_by_the_month_is_paid_with_the_order_and_then_each_month(
    cloud: Cloud, monkeypatch: pytest.MonkeyPatch
) -> None:
    order(cloud, "db", hourlyBillingFlag=False)
    backdate(cloud, [ORDERED])
    at(monkeypatch, datetime(2026, 12, 5, tzinfo=UTC))
    (first, second, third) = [amount for _, _, amount in amounts(cloud)]
    assert first == second == third > 0


def test_a_cancelled_guest_costs_nothing_more(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    order(cloud, "db")
    backdate(cloud, [ORDERED])
    (guest,) = cloud.store.guests()
    guest.cancel_date, guest.gone = stamp(ORDERED + timedelta(hours=3)), True
    cloud.store.put_guest(guest)
    at(monkeypatch, datetime(2026, 12, 5, tzinfo=UTC))
    assert [amount for _, _, amount in amounts(cloud)] == [0, HOURLY * 3, 0]


def test_an_upgrade_costs_from_its_own_order_on(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    order(cloud, "db")
    (guest,) = cloud.store.guests()
    cloud.transactions.stop(5)
    for transaction in cloud.store.unfinished():
        transaction.done = True
        cloud.store.put_transaction(transaction)
    upgrade = {"complexType": UPGRADE_ORDER, "virtualGuests": [{"id": guest.id}]}
    cores = PACKAGES[CLOUD_SERVER].cores(4, "CORE")
    assert cores is not None
    place(cloud, upgrade | {"prices": [{"id": cores.id}]}, OrderFaults())
    backdate(cloud, [ORDERED, ORDERED + timedelta(hours=2)])
    at(monkeypatch, ORDERED + timedelta(hours=5))
    assert Decimal(pending_invoice(cloud)["invoiceTotalAmount"]) == HOURLY * 5 + Decimal(".046") * 3
