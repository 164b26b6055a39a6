"""The soak's sellers find nothing today, and do find the wrong results of 0.7.0."""

from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace

import pytest

from components.load_balancer.config import READER_PORT
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.default_cluster import NUMBERS, default_cluster
from tests.e2e.galera_service.members import docker, eventually
from tests.faults.soak.bookings import Bookings

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Balancers]:
    with default_cluster(is_release=request.param == "0.7.0", has_tls=False) as made:
        yield made


@pytest.mark.parametrize(
    ("cluster", "signal"), [("today", "TERM"), ("today", "KILL"), ("0.7.0", "TERM")], indirect=["cluster"]
)
def test_the_next_writer_meets_a_backlog(cluster: Balancers, signal: str) -> None:
    """The fault of 0.7.0 needs a handover: after a kill, its sellers found nothing."""
    members, is_release = cluster.members, bool(cluster.files)
    members.await_lifelines(*NUMBERS)
    former = int(cluster.agreed().removeprefix("galera-"))
    bookings = Bookings(
        cluster.endpoints, [replace(cluster.endpoints[0], port=READER_PORT)], members.password
    )

    with bookings.running():
        eventually("ten sales", lambda: len(bookings.sellers) >= 10)
        with bookings.failing_writer() if signal == "KILL" else nullcontext():
            docker("kill", f"--signal={signal}", members.name(former))
            eventually("a sale by the next writer", lambda: bool(bookings.changes))
        enough = len(bookings.sellers) + 10
        eventually("ten more sales", lambda: len(bookings.sellers) >= enough)
    eventually("the former writer's end", lambda: not members.running(former))

    print(*bookings.findings.values(), sep="\n")
    assert bookings.changes == [(bookings.writer, True)]
    assert "writer" in bookings.findings if is_release else not bookings.findings
