"""Tests when a placement group stays in the account."""

from collections.abc import Mapping
from typing import Any

import pytest

from providers.softlayer.client import Api
from providers.softlayer.placement_group_provider import PlacementGroupProvider
from tests.unit.providers.softlayer.fakes import FakeAccount, FakeClock, api_on

RUNS = {"id": 7, "fullyQualifiedDomainName": "other.example.com", "billingItem": {"id": 1}}
BUSY = {**RUNS, "activeTransaction": {"transactionStatus": {"name": "REBOOT"}}}
LEAVES_LATER = {**RUNS, "billingItem": {"id": 1, "cancellationDate": "2026-12-01T00:00:00+00:00"}}


@pytest.mark.parametrize(
    "guest", [RUNS, BUSY, LEAVES_LATER], ids=["it runs", "it is busy", "it is cancelled for a later day"]
)
def test_a_group_stays_without_a_long_wait_for_a_guest_that_stays(
    guest: dict[str, Any], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    clock = FakeClock()
    account = FakeAccount(clock)
    group = account.add("group", "", guests=[guest])
    clock.on_sleep = lambda: group.update(guests=[{**guest, "activeTransaction": None}])

    def connect(_self: object, _props: Mapping[str, Any]) -> Api:
        return api_on(account)

    monkeypatch.setattr(PlacementGroupProvider, "connect", connect)
    PlacementGroupProvider().delete(str(group["id"]), {})
    assert "stays in the account, at no cost: other.example.com runs in it" in capsys.readouterr().err
    assert clock.now < 10
