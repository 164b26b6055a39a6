"""The initial bootstrap, joining, and recovery from every kind of stop, in the real image."""

import threading
import time

import pytest

from galera_swarm.sandbox.nodes.image_sources import DATABASE_ON_UUTILS
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import NOTES, Ledger, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


def test_bootstrap_join_and_crash_of_all(lasting: Members) -> None:
    lasting.bootstrap(1, 2, 3)
    uuid = lasting.uuid(1)
    with Ledger(lasting, (1, 2, 3)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 100)
        lasting.kill(1, 2, 3)
    lasting.start(1, 2, 3)
    lasting.synced(1, 2, 3)
    assert {lasting.uuid(n) for n in (1, 2, 3)} == {uuid}
    ledger.verify(1, 2, 3)
    assert lasting.sql(2, "SELECT @@max_connections") == ((77,),)


def test_one_member_dies(lasting: Members) -> None:
    lasting.bootstrap(1, 2, 3)
    with Ledger(lasting, (1, 2, 3)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
        died = time.monotonic()
        lasting.kill(3)
        lasting.start(3)
        lasting.synced(1, 2, 3)
        known = len(ledger.acknowledged)
        eventually("rows are written again", lambda: len(ledger.acknowledged) > known)
    assert ledger.longest_gap(died) < 60
    ledger.verify(1, 2, 3)


def test_the_majority_dies_and_comes_back(lasting: Members) -> None:
    lasting.bootstrap(1, 2, 3)
    with Ledger(lasting, (1, 2, 3)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
        lasting.kill(2, 3)
    lasting.start(2, 3)
    lasting.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


def test_members_on_a_machine_that_is_far_too_slow(members: Members) -> None:
    """No answer comes within a second, but the members still reach each other."""
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
        members.kill(1, 2, 3)
    members.start(1, 2, 3)
    for n in (1, 2, 3):
        docker("update", "--cpus", "0.1", members.name(n))
    for n in (1, 2, 3):
        eventually(
            f"galera-{n} knows what to do",
            lambda n=n: ": decided after " in members.evidence(n),
            240,  # type: ignore[misc]
        )
    for n in (1, 2, 3):
        docker("update", "--cpus", "2", members.name(n))
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


@pytest.mark.parametrize("order", [(1, 2, 3), (3, 2, 1), (2, 3, 1)])
def test_stopped_gracefully_and_started_in_any_order(lasting: Members, order: tuple[int, ...]) -> None:
    lasting.bootstrap(1, 2, 3)
    uuid = lasting.uuid(1)
    for n in (1, 2, 3):
        with Ledger(lasting, tuple(range(n, 4))) as ledger:
            eventually("rows are written", lambda ledger=ledger: len(ledger.acknowledged) > 20)  # type: ignore[misc]
        lasting.stop(n)
    for n in order:
        lasting.start(n)
        if n != 3 and order.index(n) < order.index(3):
            lasting.parked(n, "galera-3")
    lasting.restart_on_failure(1, 2, 3)
    lasting.synced(1, 2, 3)
    assert lasting.uuid(1) == uuid
    ledger.verify(1, 2, 3)


def test_all_stopped_at_once(lasting: Members) -> None:
    lasting.bootstrap(1, 2, 3)
    with Ledger(lasting, (1, 2, 3)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
    stops = [threading.Thread(target=lasting.stop, args=(n,)) for n in (1, 2, 3)]
    for thread in stops:
        thread.start()
    for thread in stops:
        thread.join()
    lasting.start(1, 2, 3)
    lasting.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


def test_two_volumes_wiped_and_the_third_away(members: Members) -> None:
    members.bootstrap(1, 2, 3)
    members.kill(1, 2, 3)
    members.wipe(1)
    members.wipe(2)
    members.start(1, 2)
    members.parked(1, "no data")
    members.parked(2, "no data")
    members.start(3)
    members.synced(1, 2, 3)


def test_one_volume_wiped_after_a_crash_of_all(members: Members) -> None:
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2, 3)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
        members.kill(1, 2, 3)
    members.wipe(1)
    members.start(1, 2, 3)
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


@pytest.mark.timeout(1800)
def test_crashes_of_all_with_the_rust_coreutils(members: Members) -> None:
    members.image = DATABASE_ON_UUTILS.tag
    build_image(members.image)
    members.bootstrap(1, 2, 3)
    assert "uutils" in docker("exec", members.name(1), "date", "--version")
    uuid = members.uuid(1)
    for is_wiped in (False, True):
        with Ledger(members, (1, 2, 3)) as ledger:
            eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
            members.kill(1, 2, 3)
        if is_wiped:
            members.wipe(2)
        members.start(1, 2, 3)
        members.synced(1, 2, 3)
        assert {members.uuid(n) for n in (1, 2, 3)} == {uuid}
        ledger.verify(1, 2, 3)


def test_null_position_marked_safe(members: Members) -> None:
    """A member with a null UUID that claims to be safe gains nothing by it."""
    members.bootstrap(1, 2, 3)
    uuid = members.uuid(1)
    with Ledger(members, (1, 2, 3)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
        members.kill(1, 2, 3)
    null = "00000000-0000-0000-0000-000000000000"
    text = f"version: 2.1\\nuuid:    {null}\\nseqno:   -1\\nsafe_to_bootstrap: 1\\n"
    members.in_volume(1, f"printf '{text}' >/var/lib/mysql/grastate.dat")
    members.start(1, 2, 3)
    members.synced(1, 2, 3)
    assert members.uuid(1) == uuid
    ledger.verify(1, 2, 3)


def test_an_unreachable_member_blocks_the_others_until_it_is_declared_absent(members: Members) -> None:
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2)) as ledger:
        eventually("rows are written", lambda: len(ledger.acknowledged) > 50)
        members.kill(1, 2, 3)
    members.start(1, 2)
    members.parked(1, "galera-3 did not answer")
    members.parked(2, "galera-3 did not answer")
    members.start(1, 2, absent="galera-3")
    members.synced(1, 2)
    ledger.verify(1, 2)


def test_a_member_that_was_left_behind_does_not_mix_its_data_in(members: Members) -> None:
    """It was declared absent with rows that no other member has. Only an override discards them."""
    members.bootstrap(1, 2, 3)
    uuid = members.uuid(1)
    members.sql(3, "CREATE TABLE mysql.lonely (id INT PRIMARY KEY) ENGINE=InnoDB")
    members.stop(1)
    members.stop(2)
    members.synced(3, size=1)
    members.sql(3, "INSERT INTO mysql.lonely VALUES (3)")
    members.kill(3)
    members.start(1, 2, absent="galera-3")
    members.synced(1, 2)
    for row in range(10, 20):
        members.sql(1, f"INSERT INTO mysql.lonely VALUES ({row})")
    members.start(3)
    members.parked(3, "[v1 diverged]")
    assert members.uuid(1) == uuid
    members.inside(3, f"mkdir -p {NOTES}/operator && echo {uuid} >{NOTES}/operator/discard")
    members.synced(1, 2, 3)
    assert members.sql(3, "SELECT MIN(id) FROM mysql.lonely") == ((10,),)


def test_data_of_another_cluster_is_not_discarded(members: Members) -> None:
    members.bootstrap(1)
    members.kill(1)
    members.start(2, permit="permit-2")
    members.synced(2, size=1)
    other = members.uuid(2)
    members.start(1)
    members.parked(1, "[v1 other-cluster]", other)
    mine = members.inside(1, f"cut -d' ' -f1 {NOTES}/view")
    members.inside(1, f"mkdir -p {NOTES}/operator && echo {mine} >{NOTES}/operator/discard")
    members.synced(1, 2)
    assert members.uuid(1) == other


def test_a_joiner_killed_in_its_sst(members: Members) -> None:
    begin_a_slow_sst(members)
    members.kill(1, 2, 3)
    assert "SST succeeded" not in members.log(3), "it was killed too late"
    members.start(1, 2, 3)
    members.synced(1, 2, 3)
    assert members.sql(3, "SELECT COUNT(*) FROM big.t") == ((8,),)


def test_an_sst_fails_while_two_members_join(members: Members) -> None:
    """Galera aborts the joiner, which receives a new SST after its restart."""
    members.bootstrap(1)
    make_slow_donors(members, 1)
    members.start(2, 3)
    kill_backup = "pkill -KILL -f ' [-]-backup ' && echo killed"
    eventually("the donor's backup is killed", lambda: bool(members.inside(1, kill_backup, check=False)))
    docker("update", "--cpus", "2", members.name(1))
    members.synced(1, 2, 3)
    assert "[v1 server-exited]" in members.evidence(2) + members.evidence(3)
    assert {members.sql(n, "SELECT COUNT(*) FROM big.t") for n in (2, 3)} == {((8,),)}


def test_a_joiner_whose_donor_loses_its_power(members: Members) -> None:
    """The joiner gets no signal: its half of the connection stays open."""
    begin_a_slow_sst(members)
    for n in (1, 2):
        docker("network", "disconnect", members.prefix, members.name(n))
    members.kill(1, 2)
    assert "SST succeeded" not in members.log(3), "it was cut off too late"
    members.restart_on_failure(3)
    members.start(1, 2)
    members.synced(1, 2, 3)
    assert members.sql(3, "SELECT COUNT(*) FROM big.t") == ((8,),)


def begin_a_slow_sst(members: Members) -> None:
    """Start two members with data, and a third whose SST will last for some time."""
    members.bootstrap(1, 2)
    make_slow_donors(members, 1, 2)
    members.start(3)
    eventually("the SST has begun", lambda: "Requesting state transfer: success" in members.log(3))


def make_slow_donors(members: Members, *numbers: int) -> None:
    members.sql(1, "CREATE DATABASE big")
    members.sql(1, "CREATE TABLE big.t (id INT PRIMARY KEY AUTO_INCREMENT, x LONGBLOB) ENGINE=InnoDB")
    for _ in range(8):
        members.sql(1, "INSERT INTO big.t (x) VALUES (REPEAT('x', 12000000))")
    for n in numbers:
        docker("update", "--cpus", "0.2", members.name(n))  # the transfer lasts until it was seen
