"""The writer's or a reader's disk fills up under writes, with a load balancer and binary logs."""

import contextlib
import dataclasses
import time
from collections.abc import Iterator
from pathlib import Path

import pymysql
import pytest

from bench.results import Figure
from components.load_balancer.config import READER_PORT
from galera_swarm.settings.model.backup import Backup
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import Members, eventually
from tests.e2e.galera_service.small_disks import fill, make_room, small_disks
from tests.e2e.ledger import MEMBER_NAME, Endpoint, Ledger, ask
from tests.faults.storm.supervised import NUMBERS

pytestmark = [pytest.mark.faults, pytest.mark.timeout(900)]

#: For how long the disk stays full after the member's last commit.
FULL_SECONDS = 20.0


@pytest.fixture
def balancers(members: Members, tmp_path: Path) -> Iterator[Balancers]:
    (members.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    with small_disks(members, NUMBERS), contextlib.closing(Balancers(members, tmp_path)) as made:
        members.bootstrap(*NUMBERS)
        made.start(1)
        yield made


def stale_seconds(balancers: Balancers, n: int) -> float:
    """Return the seconds from the member's last commit to the last time that the reader port led to it."""
    members, readers = balancers.members, dataclasses.replace(balancers.endpoints[0], port=READER_PORT)
    position, moved, reached = "", time.monotonic(), 0.0
    while time.monotonic() - moved < FULL_SECONDS:
        if (seen := members.status(n).get("wsrep_last_committed", position)) != position:
            position, moved = seen, time.monotonic()
        with contextlib.suppress(pymysql.Error):
            if ask(readers, members.password, MEMBER_NAME, 3) == [(f"galera-{n}",)]:
                reached = time.monotonic()
        time.sleep(0.05)
    assert time.monotonic() - reached > 2, "it is still in the reader pool"
    return max(0.0, reached - moved)


@pytest.mark.parametrize(("role", "n"), [("the writer", 1), ("a reader", 3)])
def test_a_full_disk(balancers: Balancers, measured: list[Figure], role: str, n: int) -> None:
    members = balancers.members
    eventually("the first member takes the writes", lambda: balancers.writers() == {"galera-1"})
    with Ledger(balancers.endpoints, members.password, pings=True) as ledger:
        eventually("the first rows", lambda: len(ledger.acknowledged) > 100)
        fill(members, n)
        stale = stale_seconds(balancers, n)
        enough = len(ledger.acknowledged) + 100
        eventually("writes while the disk is full", lambda: len(ledger.acknowledged) > enough, 30)
        assert "[v1 disk-full]" in members.evidence(n)
        make_room(members, n)
        back = members.synced(*NUMBERS)
    for number in NUMBERS:
        assert ledger.lost_on(Endpoint(f"galera-{number}", members.address(number), 3306)) == set()
    step, rows = f"a full disk on {role}", f"{len(ledger.acknowledged)} rows, none lost"
    measured += [
        Figure(step=step, what="out of the reader pool", value=stale, target=5.0),
        Figure(step=step, what="no write acknowledged", value=ledger.longest_pause_seconds, target=10.0),
        Figure(step=step, what="space again: all Synced", value=back, note=rows),
    ]
