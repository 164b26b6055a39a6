"""Tests which offers an upgrade orders, out of a list in which the same size stands several times."""

from typing import Any

import pytest

from providers.softlayer.upgrade import upgrade
from tests.unit.providers.softlayer.fakes import FakeAccount, FakeClock, api_on, declared

_SECOND = {"id": 82, "categoryCode": "guest_disk1"}


def offered(number: int, description: str, group: int | None = None) -> dict[str, Any]:
    """Return a second disk of 100 GB."""
    item = {"capacity": "100", "description": description, "units": "GB"}
    return {"id": number, "locationGroupId": group, "categories": [_SECOND], "item": item}


OFFERS = [
    offered(1, "100 GB (LOCAL)"),
    offered(2, "100 GB (SAN)", group=509),
    offered(3, "100 GB (SAN)"),
    offered(4, "100 GB (LOCAL)", group=509),
]


class FakeUpgrades(FakeAccount):
    """An account whose guest gets what is ordered for it at once."""

    def __init__(self, clock: FakeClock) -> None:
        super().__init__(clock)
        self.placed: list[dict[str, Any]] = []

    def _getUpgradeItemPrices(self, _current: bool, **_: Any) -> list[dict[str, Any]]:  # noqa: N802
        return OFFERS

    def _getActivePresets(self, **_: Any) -> list[dict[str, Any]]:  # noqa: N802
        return [{"id": 400, "keyName": "B1_2X8X25"}, {"id": 402, "keyName": "BL2_2X8X100"}]

    def _placeOrder(self, order: dict[str, Any]) -> dict[str, Any]:  # noqa: N802
        self.placed.append(order)
        blocks = self.guests[100]["blockDevices"]
        blocks.append({"device": "2", "diskImage": {"capacity": 100}})
        return {}


@pytest.mark.parametrize(
    ("size", "price", "preset"),
    [
        ({}, 3, None),
        ({"local_disk": True}, 1, None),
        ({"cpus": None, "memory_mb": None, "flavor": "B1_2X8X25"}, 3, 400),
        ({"cpus": None, "memory_mb": None, "flavor": "BL2_2X8X100"}, 1, 402),
    ],
)
def test_a_disk_is_ordered_of_the_kind_that_the_guest_has(
    size: dict[str, Any], price: int, preset: int | None
) -> None:
    account = FakeUpgrades(FakeClock())
    wanted = declared(disks=(25, 100), **size)
    guest = account.add("db-1", "example.com", blockDevices=[{"device": "0", "diskImage": {"capacity": 25}}])
    upgrade(api_on(account), guest, wanted, ["disks"])
    (order,) = account.placed
    assert [entry["id"] for entry in order["prices"]] == [price]
    assert order.get("presetId") == preset
