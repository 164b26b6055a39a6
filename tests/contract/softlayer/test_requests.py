"""Tests how many requests the program sends: the cloud counts them, whatever the number of servers."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import guest_props, guests

SERVERS = 6


def request_counts(cloud: RunningCloud) -> Counter[str]:
    """Return the requests since the last time, by method."""
    counts = Counter(
        {name.split("::")[1]: count for name, count in cloud.control("GET", "calls")["counts"].items()}
    )
    cloud.control("DELETE", "calls")
    return counts


def test_few_requests_for_each_server_and_one_for_a_refresh(cloud: RunningCloud) -> None:
    provider = guests(timeoutSeconds=60)

    def order(number: int) -> tuple[str, dict[str, Any]]:
        created = provider.create(guest_props(cloud, hostname=f"db-{number}"))
        return created.id, created.outs

    with ThreadPoolExecutor(4) as pool:
        made = list(pool.map(order, range(SERVERS)))
        ordering = request_counts(cloud)
        assert ordering["placeOrder"] == SERVERS
        assert ordering.total() <= 12 * SERVERS, ordering

        same = list(
            pool.map(
                lambda pair: provider.diff(*pair, guest_props(cloud, hostname=pair[1]["hostname"])), made
            )
        )
        assert [diff.changes for diff in same] == [False] * SERVERS
        assert request_counts(cloud).total() == 0, "an `up` that changes no server asks nothing of the cloud"

        read = list(pool.map(lambda pair: provider.read(*pair), made))
        assert [result.id for result in read] == [guest_id for guest_id, _ in made]
        assert request_counts(cloud) == {"getVirtualGuests": 1}
