"""The provider stays below the cloud's rate limit, and waits where others have used it up."""

import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from providers.softlayer.client import connect
from providers.softlayer.credentials import Credentials
from providers.softlayer.guest_provider import VirtualGuestProvider
from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import assert_one_order_one_guest, configured, guest_props


def fired(cloud: RunningCloud) -> int:
    """Return how often the cloud refused."""
    return sum(int(script["fired"]) for script in cloud.control("GET", "faults"))


def test_processes_side_by_side_stay_below_the_limit(cloud: RunningCloud) -> None:
    """Each of them alone would be below it; together they would ask 80 times at once."""
    cloud.fault(kind="rate-limit", per_second=50, times=0)
    credentials = Credentials(username=cloud.username, api_key=cloud.api_key)

    def process(number: int) -> None:
        api = connect(cloud.url, credentials, f"process {number}")
        for _ in range(15):
            api.call_once("asking", "Account", "getCurrentUser", mask="mask[id]")

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(process, range(4)))
    assert fired(cloud) == 0
    assert cloud.call_count("Account", "getCurrentUser") == 60


def test_a_lower_limit_is_reported_once_and_obeyed(
    cloud: RunningCloud, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    # The cloud counts the first nine calls as simultaneous, so that a slow machine also reaches the limit.
    frozen = iter([time.monotonic()] * 9)
    monkeypatch.setattr(
        "galera_swarm.sandbox.api.faults.time",
        SimpleNamespace(monotonic=lambda: next(frozen, time.monotonic())),
    )
    cloud.fault(kind="rate-limit", per_second=8, times=0)
    created = configured(VirtualGuestProvider).create(guest_props(cloud))
    assert_one_order_one_guest(cloud)
    assert created.outs["tagged"] is True
    notices = [line for line in capfd.readouterr().err.splitlines() if "is rate-limiting" in line]
    assert len(notices) == 1
    assert "Rate limit of 8 requests for every 1 second(s) exceeded" in notices[0]
    assert fired(cloud) == 1
