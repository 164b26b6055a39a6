"""A member's data volume fills up, under writes and during recovery. Nothing is lost, the member reports the
cause, and the cluster recovers by itself once there is space."""

import contextlib
from collections.abc import Iterator

import pymysql
import pytest

from tests.e2e.galera_service.members import Members, eventually
from tests.e2e.galera_service.small_disks import fill, make_room, small_disks
from tests.faults.storm.ledger import StormLedger
from tests.faults.storm.supervised import NUMBERS, Supervised

pytestmark = [pytest.mark.faults, pytest.mark.timeout(1800)]

HEALING_SECONDS = 240.0


@pytest.fixture
def small(members: Members) -> Iterator[Members]:
    with small_disks(members, NUMBERS):
        yield members


@pytest.fixture
def whole_cluster(small: Members, supervised: Supervised) -> StormLedger:
    """Return three Synced members on small volumes, started again whenever they end, and a ledger."""
    supervised.bootstrap(seconds=HEALING_SECONDS)
    ledger = StormLedger(small, NUMBERS)
    ledger.prepare()
    small.sql(1, "CREATE TABLE storm.ballast (n INT PRIMARY KEY, b LONGBLOB)")
    return ledger


def write_ballast(members: Members, n: int, rows: int) -> set[int]:
    """Writes rows too large for the free space in a table's file; returns those that were accepted."""
    taken = set()
    for number in range(rows):
        with contextlib.suppress(pymysql.Error):
            members.sql(n, f"INSERT INTO storm.ballast VALUES ({number}, REPEAT('x', 1000000))")
            taken.add(number)
    return taken


def lost_ballast(members: Members, n: int, taken: set[int]) -> set[int]:
    return taken - {row[0] for row in members.sql(n, "SELECT n FROM storm.ballast")}


def test_one_full_while_all_write(small: Members, supervised: Supervised, whole_cluster: StormLedger) -> None:
    with whole_cluster as ledger:
        ledger.await_rows(20, seconds=120)
        fill(small, 3)
        taken = write_ballast(small, 1, 30)
        assert len(taken) > 20, f"only {len(taken)} of 30 rows were taken while one of three volumes was full"
        supervised.await_log(3, "the data volume has only", HEALING_SECONDS)
        small.synced(1, 2, seconds=HEALING_SECONDS)
        ledger.await_rows(20, seconds=120)
        make_room(small, 3)
        small.synced(*NUMBERS, seconds=HEALING_SECONDS)
        ledger.await_rows(20, seconds=120)
    ledger.verify()
    assert [lost_ballast(small, n, taken) for n in NUMBERS] == [set()] * 3


def test_two_full_while_the_third_takes_writes(
    small: Members, supervised: Supervised, whole_cluster: StormLedger
) -> None:
    """Both fail to apply for the same reason: the one that holds what was acknowledged has to prevail."""
    with whole_cluster as ledger:
        ledger.await_rows(20, seconds=120)
        fill(small, 2, 3)
        taken = write_ballast(small, 1, 30)
        print(f"two of three volumes full: {len(taken)} of 30 rows acknowledged")
        assert taken
        make_room(small, 2, 3)
        small.synced(*NUMBERS, seconds=HEALING_SECONDS)
        ledger.await_rows(20, seconds=120)
    ledger.verify()
    assert [lost_ballast(small, n, taken) for n in NUMBERS] == [set()] * 3


def test_one_full_while_all_recover(
    small: Members, supervised: Supervised, whole_cluster: StormLedger
) -> None:
    with whole_cluster as ledger:
        ledger.await_rows(20, seconds=120)
        with supervised.held_down(*NUMBERS):
            small.kill(*NUMBERS)
            fill(small, 3)
        supervised.await_log(3, "the data volume has only", HEALING_SECONDS)
        make_room(small, 3)
        small.synced(*NUMBERS, seconds=HEALING_SECONDS)
        ledger.await_rows(20, seconds=120)
    ledger.verify()


def test_all_full_and_all_killed(small: Members, supervised: Supervised, whole_cluster: StormLedger) -> None:
    """They fill up together, since they apply the same writes. The view is still recorded."""
    uuid = small.uuid(1)
    with whole_cluster as ledger:
        ledger.await_rows(20, seconds=120)
    fill(small, *NUMBERS)
    small.kill(2)
    eventually(
        "one of them says what is wrong",
        lambda: supervised.logs.count("the data volume has only") > 0,
        HEALING_SECONDS,
    )
    with supervised.held_down(*NUMBERS):
        small.kill(*(n for n in NUMBERS if supervised.running(n)))
    make_room(small, *NUMBERS)
    small.synced(*NUMBERS, seconds=HEALING_SECONDS)
    with ledger:
        ledger.await_rows(20, seconds=120)
    ledger.verify()
    assert small.uuid(2) == uuid
